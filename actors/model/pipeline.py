"""A pipeline's normalized definition, and the records that refer to it.

A definition is stored in chunks under its digest and never changes, so a run keeps the definition
that it started with even if the pipeline is updated. Fields are only ever appended.
"""

from __future__ import annotations

from typing import Any, Literal

import msgspec

from actors.model.origin import Origin


class Gate(msgspec.Struct, frozen=True, array_like=True):
    """A step's wait for approval or for its trigger. A `timeout_ms` of 0 waits forever."""

    timeout_ms: int = 0
    on_timeout: Literal["approve", "reject"] = "reject"
    description: str = ""


class MapOver(msgspec.Struct, frozen=True, array_like=True):
    """Runs a step once for each item of `over`, which is a list or a template that yields one."""

    over: Any
    parallelism: int = 0  # 0: all at once
    min_success: int = -1  # how many must succeed; -1: all
    min_percent: int = 0  # the same as a share; 0: `min_success` says it


class InputFrom(msgspec.Struct, frozen=True, array_like=True):
    """A part of an earlier step's output that becomes (a part of) the input."""

    name: str  # the input's key that it becomes; "": the whole input
    job: str
    path: tuple[str | int, ...] = ()


class StepSpec(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """One node of the graph: a job, a run of another pipeline, or a gate."""

    name: str
    job: dict[str, Any] = {}  # a job spec as it was written, its templates not filled in
    pipeline: str = ""
    gate: Gate | None = None
    needs: tuple[str, ...] = ()
    depends: str = ""
    condition: str = ""  # `if`
    input_from: tuple[InputFrom, ...] = ()
    map: MapOver | None = None
    continue_on_failure: bool = False
    is_final: bool = False  # one of `finally`

    @property
    def path(self) -> tuple[str, str]:
        """Where the step is in its pipeline's spec."""
        return "finally" if self.is_final else "jobs", self.name

    @property
    def has_work(self) -> bool:
        """Whether the step runs a job or a pipeline. Otherwise it only waits."""
        return bool(self.pipeline) or "type" in self.job

    @property
    def trigger(self) -> Any:
        """The trigger that the step waits for, as written. A job waits for one time by itself."""
        written = self.job.get("trigger")
        names = written if isinstance(written, dict) else [written]
        is_once = not any(name in ("manual", "cron", "event", "webhook") for name in names)
        return None if is_once and "type" in self.job and self.gate is None else written

    @property
    def needs_approval(self) -> bool:
        """Whether the step waits for a person."""
        return self.trigger == "manual" or (self.gate is not None and not self.trigger)


class RunLimit(msgspec.Struct, frozen=True, array_like=True):
    """At most `max` runs with the same key are active. `key` may contain templates of inputs."""

    max: int
    key: str = ""
    on_limit: Literal["queue", "cancel_running", "cancel_new", "fail"] = "queue"
    shared: bool = False  # with the other pipelines that share this key


class PipelineSpec(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """A pipeline's steps, inputs, outputs and settings."""

    name: str
    steps: tuple[StepSpec, ...]
    inputs: dict[str, Any] | None = None  # JSON Schema of an object
    outputs: dict[str, Any] = {}  # templates
    labels: dict[str, str] = {}
    concurrency: RunLimit | None = None
    timeout_ms: int = 0
    schedule: Any = None  # as it was written; what it means is in schedule/<name>
    trigger: Any = None  # likewise, in trigger/<name> or schedule/<name>
    warn_after_ms: int = 0
    description: str = ""
    notify: bool = False
    ignore: tuple[str, ...] = ()  # the codes of the notices to hide, for its steps too
    added: tuple[str, ...] = ()  # as in a job's spec
    confined: bool = False  # likewise


def scheduled_inputs(schedule: Any) -> dict[str, Any]:
    """Return the `inputs` of a pipeline's `schedule` as it was written."""
    inputs = schedule.get("inputs") if isinstance(schedule, dict) else None
    return inputs if isinstance(inputs, dict) else {}


class Pipeline(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """pipeline/<name>: points to the pipeline's current definition."""

    definition: str  # its digest
    steps: int
    updated_ms: int
    principal: str = ""
    labels: dict[str, str] = {}
    warnings: tuple[str, ...] = ()
    created_ms: int = 0  # 0: before this was written down
    source: str = ""  # the YAML text that it was read from, if that is kept
    description: str = ""  # a copy, so that a list needn't decode every definition


class Definition(msgspec.Struct, frozen=True, array_like=True):
    """definition/<digest>: the header of a definition's chunks. Each new reference rewrites it."""

    name: str
    chunks: int
    size_bytes: int
    is_packed: bool = False  # its chunks are compressed
    has_newer_steps: bool = False  # unused, but stored by early releases
    needs_schema_6: bool = False  # likewise
    schema: int = 1  # the version that its steps need
    origin: Origin | None = None  # which the jobs of its steps get
