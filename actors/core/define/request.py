"""A request to define a name: the spec, and the owner that asks for it."""

from __future__ import annotations

from typing import NamedTuple

from actors.core.consumer.definition import Starts
from actors.core.job.usual_node.part import Part
from actors.core.pipeline_spec import ReadPipeline
from actors.core.places.parts import step_part
from actors.core.spec.hook import HookSpec
from actors.core.spec.trigger_document import TriggerSpec
from actors.model import keys
from actors.model.origin import Origin
from actors.model.project import Claim
from actors.model.saved_place import NO_SAVER, Saver
from actors.model.spec import JobSpec


class Files(NamedTuple):
    """The files of `jobctl apply`. Specs from stdin have no file, and may have no set."""

    set: str
    file: str
    adopts: bool = False  # whether the files take the name over from any person or other set


class App(NamedTuple):
    """A deployed Python app."""

    name: str


class Script(NamedTuple):
    """A JavaScript job that registers a function."""

    starts_over: bool = False  # whether the trigger skips the events before this registration


Owner = Files | App | Script | None  # None is a person or a program that calls the API


class DefineRequest(NamedTuple):
    """A definition as it was asked for. A `JobSpec` defines a schedule."""

    name: str
    spec: JobSpec | TriggerSpec | ReadPipeline | HookSpec
    principal: str
    owner: Owner = None
    may_replace: tuple[str, ...] = ()  # the keys of the definitions that the owner gives up
    starts: Starts | None = None  # where the new consumer group of a stream trigger starts
    saver: Saver = NO_SAVER
    # A job has these two in its spec, so only a pipeline needs them.
    text: bytes = b""
    origin: Origin | None = None
    claim: Claim | None = None  # only jobctl has a project
    is_submitted: bool = False  # as a new job, so its sender may not know that the name is taken
    is_confined: bool = False  # its sender lacks the scope `host`

    @classmethod
    def of_job(cls, spec: JobSpec, principal: str, owner: Owner = None) -> DefineRequest:
        """Return the request for the schedule or the trigger that a job's spec defines."""
        defined = spec if spec.trigger.recurrence is not None else TriggerSpec.of_job(spec)
        return cls(spec.name, defined, principal, owner, is_confined=spec.confined)

    @property
    def key(self) -> str:
        """The key of the definition's main record, which is also its id in the API."""
        if isinstance(self.spec, JobSpec):
            return keys.schedule(self.name)
        if isinstance(self.spec, TriggerSpec):
            return keys.trigger(self.name)
        if isinstance(self.spec, ReadPipeline):
            return keys.pipeline(self.name)
        return keys.hook(self.name)

    @property
    def adopts(self) -> bool:
        """Whether the request takes the name over from any other project."""
        is_by_files = isinstance(self.owner, Files) and self.owner.adopts
        return is_by_files or (self.claim is not None and self.claim.adopts)

    @property
    def job(self) -> JobSpec | None:
        """The spec of the jobs that the definition starts by itself, if any."""
        if isinstance(self.spec, TriggerSpec):
            return self.spec.template
        if isinstance(self.spec, HookSpec):
            return self.spec.job
        return self.spec if isinstance(self.spec, JobSpec) else None

    @property
    def parts(self) -> list[Part]:
        """The job or the steps, whose scripts may name their machine."""
        if isinstance(self.spec, ReadPipeline):
            return [step_part(step) for step in self.spec.spec.steps if step.has_work]
        is_server = isinstance(self.spec, TriggerSpec) and self.spec.serve is not None
        return [Part(self.job, is_server=is_server)] if self.job else []

    @property
    def secrets(self) -> tuple[str, ...]:
        """The secrets that a trigger or a hook uses itself, apart from those of its jobs."""
        spec = self.spec
        if isinstance(spec, TriggerSpec) and spec.webhook:
            return spec.webhook.secrets
        if isinstance(spec, HookSpec) and spec.sends:
            return (*spec.sends.secrets, *spec.sends.told_secrets)
        if isinstance(spec, HookSpec) and spec.alert:
            return spec.alert.to
        return ()

    @property
    def pipeline(self) -> str:
        """The pipeline that a trigger or a hook starts, or ""."""
        spec = self.spec
        if isinstance(spec, TriggerSpec) and spec.target and spec.target.kind == "pipeline":
            return spec.target.name
        return spec.pipeline if isinstance(spec, HookSpec) else ""
