"""The keys of a pipeline, and the keys that a step has in addition to those of a job spec."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

from actors.core.spec.form import ALSO, COMMON
from actors.core.spec.job_types import JOB_TYPES
from actors.core.spec.job_types.job_type import JobType
from actors.core.spec.kinds import (
    BOOLEAN,
    JSON,
    NAME,
    Field,
    Kind,
    choice,
    durations,
    either,
    integer,
    list_of,
    map_of,
    properties,
    read_fields,
    record,
    text,
)
from actors.core.spec.problems import Path, Problems
from actors.core.spec.schedule import SCHEDULE, read_recurrence
from actors.core.spec.trigger import TRIGGER
from actors.limits import EXPRESSION_BYTES, MAP_ITEMS
from actors.model.pipeline import Gate, RunLimit
from actors.model.recurrence import Recurrence

SECTIONS: Final = ("jobs", "finally")
STEP_NAME: Final = text(
    r"[a-z0-9][a-z0-9_-]{0,62}", "a step name of up to 63 characters from a-z, 0-9, `_`, `-`"
)
_EXPRESSION: Final = text(r"(?s:.*\S.*)", "an expression", lines=True, most=EXPRESSION_BYTES)
_SCHEMA: Final = map_of(text(lines=True), JSON)._replace(
    schema={"title": "JSON Schema of an object", "type": "object"}
)
_STEPS: Final = map_of(text(lines=True), JSON)
_DATA_PATH: Final = text(
    r"\$(\.[A-Za-z0-9_-]+|\[[0-9]{1,9}\])*", "a path such as $.rows or $.rows[0].id"
)
_SOURCE: Final = {
    "job": Field("job", STEP_NAME, "the step whose output to use"),
    "path": Field("path", _DATA_PATH, "the part of the output to use", "$"),
}


def _sources() -> Kind:
    """One source, or a mapping of the input's names to sources."""
    one = record(_SOURCE, dict, ("job",))
    many = map_of(
        text(
            r"[A-Za-z_][A-Za-z0-9_-]{0,62}", "the key of the input under which the value is passed"
        ),
        one,
    )

    def read(value: Any, path: Path, problems: Problems) -> dict[str, Any] | None:
        if isinstance(value, dict) and (not value or type(value.get("job", {})) is str):
            found = one.read(value, path, problems)
            return None if found is None else {"": found}
        return many.read(value, path, problems)  # type: ignore[no-any-return]

    return Kind({"anyOf": [one.schema, many.schema]}, read)


def _needs() -> Kind:
    many = list_of(STEP_NAME)

    def read_many(value: Any, path: Path, problems: Problems) -> tuple[str, ...] | None:
        names: tuple[str | None, ...] = many.read(value, path, problems) or ()
        return tuple([name for name in names if name is not None]) if None not in names else None

    def read_one(value: Any, path: Path, problems: Problems) -> tuple[str, ...] | None:
        name = STEP_NAME.read(value, path, problems)
        return None if name is None else (name,)

    one = Kind(STEP_NAME.schema, read_one)
    return either("a list of steps", {list: Kind(many.schema, read_many), str: one})


_MAP: Final = {
    "over": Field(
        "over",
        either("a list, or a template whose value is a list", {list: JSON, str: text(lines=True)}),
        "the items",
    ),
    "parallelism": Field(
        "parallelism",
        integer(0, MAP_ITEMS),
        "maximum number of items that run at once; 0 means no limit",
        "0",
    ),
    "min_success": Field(
        "min_success",
        either(
            "a count or a percentage such as 80%",
            {
                int: integer(0, MAP_ITEMS),
                str: text(r"([1-9][0-9]?|100)%", "a percentage such as 80%"),
            },
        ),
        "how many items must succeed",
        "all",
    ),
}
_GATE: Final = {
    **durations("timeout", "timeout_ms", "how long to wait"),
    "on_timeout": Field(
        "on_timeout",
        choice("approve", "reject"),
        "what happens if nobody decides in time",
        "reject",
    ),
    "description": Field(
        "description", text(lines=True), "what the person who approves needs to know", "none"
    ),
}
_LIMIT: Final = {
    "max": Field("max", integer(1, 10_000), "maximum number of runs at once, across the cluster"),
    "key": Field("key", text(lines=True), "the limit applies to each key; `${inputs.NAME}`", '""'),
    "shared": Field(
        "shared", BOOLEAN, "also count the runs of other pipelines that share this key", "false"
    ),
    "on_limit": Field(
        "on_limit",
        choice("queue", "cancel_running", "cancel_new", "fail"),
        "what happens to a new run when the limit is reached",
        "queue",
    ),
}


def _schedule() -> Kind:
    """A cron expression, a list of them, or a mapping of a schedule's keys."""
    inputs = Field("inputs", map_of(text(lines=True), JSON), "the inputs of scheduled runs", "{}")

    def read(value: Any, path: Path, problems: Problems) -> Recurrence | None:
        if isinstance(value, dict):
            value = dict(value)
            read_fields({"inputs": inputs}, {"inputs": value.pop("inputs", None)}, path, problems)
        return read_recurrence(value, path, problems)

    line = {"type": "string"}
    mapping = {
        "type": "object",
        "properties": properties(SCHEDULE | {"inputs": inputs}),
        "additionalProperties": False,
    }
    schema = {"anyOf": [line, {"type": "array", "items": line}, mapping]}
    return Kind(schema, read)


PIPELINE: Final[dict[str, Field]] = {
    "name": Field("name", NAME, "the name by which you trigger the pipeline"),
    "description": COMMON["description"],
    "schedule": Field(
        "schedule",
        _schedule(),
        "a schedule that starts runs automatically",
        "runs start only when triggered",
    ),
    "trigger": Field(
        "trigger", TRIGGER, "a schedule, a single point in time, events or a webhook", "none"
    ),
    "labels": Field(
        "labels", COMMON["labels"].kind, "labels of the pipeline, which its runs inherit", "{}"
    ),
    "inputs": Field("inputs", _SCHEMA, "the inputs of a run, with defaults", "nothing"),
    "files": COMMON["files"]._replace(
        doc="files for every step that has a working directory of its own, before the step's own"
    ),
    "defaults": Field(
        "defaults",
        map_of(text(lines=True), JSON),
        "job keys for every step; a step's own key wins, and mappings merge",
        "{}",
    ),
    "jobs": Field("jobs", _STEPS, "the steps, by name"),
    "finally": Field("finally", _STEPS, "steps that run at the end, even after a failure", "{}"),
    "outputs": Field("outputs", map_of(text(lines=True), JSON), "the outputs of a run", "{}"),
    "concurrency": Field(
        "concurrency",
        record(_LIMIT, RunLimit, ("max",), {"per": "a rate limit counts jobs; set it on a step"}),
        "limits how many runs are active at once",
        "any",
    ),
    **durations("timeout", "timeout_ms", "time limit of a run, not counting `finally`"),
    **durations(
        "warn_after", "warn_after_ms", "the pipeline is unhealthy while a run takes longer"
    ),
    "notify": COMMON["notify"]._replace(
        doc="whether your alerts report the end of each run, and each gate at which it waits"
    ),
    "ignore": COMMON["ignore"]._replace(
        doc="the codes of the warnings that you no longer want to see, for all steps too"
    ),
}
STEP: Final[dict[str, Field]] = {
    "needs": Field("needs", _needs(), "steps that must succeed first", "[]"),
    "depends": Field(
        "depends", _EXPRESSION, "a condition on the states of other steps, instead of `needs`"
    ),
    "if": Field(
        "condition", _EXPRESSION, "a condition on data; if it is false, the step is skipped"
    ),
    "input_from": Field(
        "input_from", _sources(), "outputs of other steps to pass as this step's input"
    ),
    "map": Field("map", record(_MAP, dict, ("over",)), "run the step once for each item of a list"),
    "continue_on_failure": Field(
        "continue_on_failure", BOOLEAN, "treat a failure of this step as a warning", "false"
    ),
    "pipeline": Field("pipeline", NAME, "run this pipeline instead of a job"),
    "gate": Field(
        "gate",
        record(_GATE, Gate),
        "wait for an approval, or limit the wait for the step's `trigger`",
    ),
}


def steps_as_written(pipeline: dict[str, Any]) -> Iterator[tuple[str, str, dict[str, Any]]]:
    """Yield the section, the name and the keys of each step that is a mapping."""
    for section in SECTIONS:
        steps = pipeline.get(section)
        for name, step in steps.items() if type(steps) is dict else ():
            if type(step) is dict:
                yield section, name, step


def only_waits(step: dict[str, Any]) -> bool:
    """Return whether a written step is a gate, or has a trigger and nothing to run."""
    given = {key for key, value in step.items() if value is not None}
    if not step.get("trigger"):
        return "gate" in given
    return given <= (STEP.keys() - {"pipeline"}) | {"trigger", "description", "notify", "ignore"}


def job_type_of(written: Any) -> JobType[Any, Any] | None:
    """Return the job type that the `type` of a step names, if any."""
    return JOB_TYPES.get(ALSO.get(str(written), str(written)))


def _keys_of_job_types() -> dict[str, Any]:
    """Return the schemas of all job types' keys. Types may give a key different meanings."""
    meanings: dict[str, list[dict[str, Any]]] = {}
    for own in JOB_TYPES.values():
        for key, schema in properties(own.form).items():
            if schema not in meanings.setdefault(key, []):
                meanings[key].append(schema)
    return {key: each[0] if len(each) == 1 else {"anyOf": each} for key, each in meanings.items()}


def pipeline_schema() -> dict[str, Any]:
    """Return the JSON Schema of what a user writes; what needs several keys is not said there."""
    common = properties(COMMON)
    del common["idempotency"]  # of what is submitted
    job = common | _keys_of_job_types()
    step = {
        "type": "object",
        "properties": job | properties(STEP),
        "additionalProperties": False,
    }
    steps = {"type": "object", "propertyNames": STEP_NAME.schema, "additionalProperties": step}
    keys = properties(PIPELINE)
    keys["defaults"] |= step | {"properties": job}
    for name in ("jobs", "finally"):
        keys[name] = {**keys[name], **steps}
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "JobD pipeline",
        "type": "object",
        "required": ["name", "jobs"],
        "properties": keys,
        "additionalProperties": False,
    }
