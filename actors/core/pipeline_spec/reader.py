"""Parse and validate a pipeline spec into a `PipelineSpec`.

Rules of this file:
1. As in a job spec, one pass finds all problems, each with its position. Checks that need the whole
   graph (cycles, the types of edges) run once every step is valid by itself.
2. A step's job is read as `POST /jobs` would read it, without the values that only a run knows. The
   job is stored as it was written; a run fills in its templates and reads it again.
3. A doubt that can't be proved before the pipeline runs is a warning, never an error.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from itertools import chain, islice
from typing import Any, Final, NamedTuple

from actors.core.dag.expression import parse_expression
from actors.core.dag.graph import Mention, cycle, mentions, refs_of
from actors.core.dag.path import Path as DataPath
from actors.core.dag.path import read_path
from actors.core.dag.step_references import step_references
from actors.core.dag.sub_run_policy import POLICY_KEYS, policy_as_job
from actors.core.dag.template import (
    Ref,
    misnamed,
    refs_in,
)
from actors.core.dag.trigger import NotBegun, inputs_of
from actors.core.pipeline_spec.defaults import (
    ignored_defaults,
    with_defaults,
    with_long_steps,
    written_at,
)
from actors.core.pipeline_spec.edges import edge_problems
from actors.core.pipeline_spec.files import SharedFiles
from actors.core.pipeline_spec.form import PIPELINE, STEP, STEP_NAME, only_waits
from actors.core.pipeline_spec.ignoring import placed_in_pipeline
from actors.core.pipeline_spec.inserted_code import templates_in_scripts, text_in_code
from actors.core.pipeline_spec.step_triggers import StepTriggers, foreign_keys
from actors.core.pipeline_spec.unfilled import unfilled_problems, without_holes
from actors.core.pipeline_spec.unsatisfiable import constant_comparisons, missing_input
from actors.core.pipeline_spec.wrong_values import wrong_values
from actors.core.spec.cache import UNTRACKED
from actors.core.spec.date_formats import MALFORMED_DATE
from actors.core.spec.document import Document, read_document
from actors.core.spec.event_warnings import trigger_warnings
from actors.core.spec.foreign_keys import PIPELINE_HINTS, PROGRAM_HINTS
from actors.core.spec.form import AS_WRITTEN, PROGRAM_KEYS
from actors.core.spec.ignored_codes import ignored_codes, refuse_certain, unknown_codes
from actors.core.spec.job import WITHOUT_ATTEMPTS, job_warnings
from actors.core.spec.json_schema import schema_problems
from actors.core.spec.kinds import read_fields
from actors.core.spec.problems import (
    Path,
    Place,
    Problems,
    TooManyProblemsError,
    format_path,
    nowhere,
    shown,
)
from actors.core.spec.reading import loses_zero
from actors.core.spec.unfilled_templates import unfilled_in_schedule, unfilled_in_step
from actors.core.supervisor.volume import is_relative, volumes_of
from actors.core.text.spelling import did_you_mean
from actors.limits import MAP_ITEMS, PIPELINE_STEPS, SPEC_PROBLEMS
from actors.model.json_path import MISSING, follow
from actors.model.notice import Notice
from actors.model.pipeline import InputFrom, MapOver, PipelineSpec, StepSpec, scheduled_inputs
from actors.model.recurrence import Recurrence
from actors.model.spec import Trigger
from actors.model.spec_warning import SpecWarning
from actors.model.trigger import WebhookSource

Values = dict[str, Any]

_SHOWN_STEPS: Final = 8
_NO_WORK: Final = "a step needs shell, cmd, type, pipeline or gate; for example, `shell: date`"
_OWN_STEP: Final = "put the gate into a step of its own, and name that step in `needs`"
# `${input.x}` is their own: the job's input, JavaScript's
_OWN: Final = ("concurrency", "code", "modules")
_PAST_TIME: Final = Notice(
    "past_time", "this time is in the past, so it will not start a run", "give a later time"
)


class Named(NamedTuple):
    """A pipeline or a secret that a step names, and where."""

    path: str
    line: int
    column: int
    name: str


class ReadPipeline(NamedTuple):
    """A pipeline as it was read, and warnings about what could not be checked."""

    spec: PipelineSpec
    warnings: tuple[SpecWarning, ...]
    recurrence: Recurrence | None = None  # of its `schedule`
    source: Trigger | None = None  # of its `trigger`: events or a webhook
    # whether there are such, only the store knows
    children: tuple[Named, ...] = ()
    secrets: tuple[Named, ...] = ()
    webhooks: tuple[WebhookSource, ...] = ()  # that its steps wait for


def parse_pipeline(source: bytes, *, now_ms: int, filename: str = "") -> ReadPipeline:
    """Read a pipeline from YAML or JSON text; a `.json` filename means JSON.

    Raises InvalidSpec with all problems, each with line and column, and TooLarge.
    """
    value, reading = read_pipeline_document(source, filename)
    return _accept(value, reading.problems, reading.place, now_ms)


def read_pipeline_document(source: bytes, filename: str) -> Document:
    """Read a pipeline's text into plain values. Raises InvalidSpec, TooLarge."""
    document = read_document(source, filename, AS_WRITTEN, depth=2)
    for path, text in document.reading.written.items():
        _keep_text(document.value, path, text)
    return document


def pipeline_from_mapping(obj: Values, *, now_ms: int) -> ReadPipeline:
    """Read a pipeline from a mapping. Raises InvalidSpec (line and column 0), TooLarge."""
    return _accept(obj, Problems(), nowhere, now_ms)


def _accept(value: Any, problems: Problems, place: Place, now_ms: int) -> ReadPipeline:
    spec = None
    shared = SharedFiles(value if type(value) is dict else {})
    reader = _Reader(value, problems, now_ms)
    try:
        if type(value) is dict:
            spec = reader.read(shared)
        else:
            problems.add((), f"expected a mapping with name and jobs, got {shown(value)}")
    except TooManyProblemsError:
        spec = None  # those that were found are enough
    problems.relocate(lambda path: written_at(value, shared.written_at(path)))
    problems.raise_if_any(place, "pipeline")
    assert spec is not None, "without a problem there is a spec"
    listed = tuple(placed_in_pipeline(value, reader.warnings, place, shared.written_at))
    refuse_certain(listed)
    children, secrets = (
        tuple([Named(format_path(path), *place(path), name) for path, name in named])
        for named in (reader.children(spec.steps), reader.secrets(spec.steps))
    )
    webhooks = tuple(reader.triggers.webhooks.values())
    return ReadPipeline(spec, listed, reader.recurrence, reader.source, children, secrets, webhooks)


class _Reader:
    """Reads one mapping."""

    def __init__(self, obj: Values, problems: Problems, now_ms: int) -> None:
        self._obj = obj
        self._problems = problems
        self.warnings: list[tuple[Path, Notice]] = []
        self._now_ms = now_ms
        self._where: dict[str, Path] = {}  # step → its place
        self.recurrence: Recurrence | None = None
        self.source: Trigger | None = None
        self.triggers = StepTriggers(problems, follow(obj, ("trigger",)), now_ms)

    def read(self, shared: SharedFiles) -> PipelineSpec | None:
        """Return the spec, None when something is wrong."""
        problems = self._problems
        obj = shared.added_to(with_defaults(with_long_steps(self._obj), problems), problems)
        values = read_fields(PIPELINE, obj, (), problems, PIPELINE_HINTS)
        for key in ("name", "jobs"):
            if obj.get(key) is None:
                problems.add((key,), f"{key} is missing")
        self.recurrence = values.pop("schedule", None)
        if self.recurrence is not None:
            values["schedule"] = obj["schedule"]
        if (trigger := values.pop("trigger", None)) is not None and not trigger.manual:
            values["trigger"] = obj["trigger"]
            self._take_trigger(trigger)
        written = values.pop("jobs", {}) or {}, values.pop("finally", {}) or {}
        count = sum(map(len, written))
        if count > PIPELINE_STEPS:
            problems.add(
                ("jobs",),
                f"the pipeline has {count} steps; the limit is {PIPELINE_STEPS} (PIPELINE_STEPS)",
            )
            return None
        if not written[0] and problems.clean("jobs"):
            problems.add(("jobs",), "a pipeline needs at least one step")
        steps = [*self._steps("jobs", written[0]), *self._steps("finally", written[1])]
        self._check_inputs(values.get("inputs"))
        self._take_scheduled_inputs(values)
        self._check_names(steps, values)
        if problems:
            return None
        self._check_cycle(steps)
        if any(follow(step.job, ("retry", "max_attempts")) is not MISSING for step in steps):
            self.warnings = [each for each in self.warnings if not self._is_spare_default(*each)]
        for path, message in text_in_code(steps, values.get("inputs"), ignored_codes(obj)):
            problems.add(path, message)
        unsatisfiable = self._unsatisfiable(steps, values.get("inputs") or {})
        self._warn((), chain(unsatisfiable, ignored_defaults(self._obj), unknown_codes(obj)))
        for path, finding in edge_problems(steps, self._where):
            if isinstance(finding, Notice):
                self.warnings.append((path, finding))
            else:
                problems.add(path, finding)
        for path, message in shared.problems(steps, self._where):
            problems.add(path, message)
        values.pop("files", None)  # an empty list
        spec = PipelineSpec(steps=tuple(steps), **values)
        for path, message in wrong_values(spec, self._own_inputs()):
            problems.add(path, message)
        return None if problems else spec

    def _is_spare_default(self, path: Path, notice: Notice) -> bool:
        """Return whether a step that isn't retried has only inherited settings for retries."""
        return notice.code == WITHOUT_ATTEMPTS and written_at(self._obj, path)[0] == "defaults"

    def _own_inputs(self) -> Values | None:
        """Return the inputs of the runs that the pipeline starts by itself, if it starts any."""
        if self.source is not None:
            return {"event" if self.source.events else "webhook": {}}
        return scheduled_inputs(self._obj.get("schedule")) if self.recurrence else None

    def _warn(self, path: Path, found: Iterable[tuple[Path, Notice]]) -> None:
        """Add the warnings of the part at a path."""
        first = islice(found, SPEC_PROBLEMS)
        self.warnings += [((*path, *where), notice) for where, notice in first]

    def _unsatisfiable(
        self, steps: list[StepSpec], inputs: Values
    ) -> Iterator[tuple[Path, Notice]]:
        """Yield warnings about the triggers and conditions that no run can satisfy."""
        yield from trigger_warnings(self._obj.get("trigger"), ("trigger",))
        needs_defaults = self.recurrence and not scheduled_inputs(self._obj.get("schedule"))
        if needs_defaults and (notice := missing_input(inputs)):
            yield ("schedule" if self._obj.get("schedule") else "trigger",), notice
        if self.source is not None:
            given = "event" if self.source.events else "webhook"
            if notice := missing_input(inputs, given):
                yield ("trigger",), notice
        for step in steps:
            if step.condition:
                for notice in constant_comparisons(parse_expression(step.condition), inputs):
                    yield (*self._where[step.name], "if"), notice

    def children(self, steps: Iterable[StepSpec]) -> Iterator[tuple[Path, str]]:
        """Yield where steps name the pipelines that they run."""
        for step in steps:
            if step.pipeline:
                yield (*self._where[step.name], "pipeline"), step.pipeline

    def secrets(self, steps: Iterable[StepSpec]) -> Iterator[tuple[Path, str]]:
        """Yield where steps name the secrets of their environments, files and webhooks."""
        for step in steps:
            webhook = self.triggers.webhooks.get(follow(step.trigger, ("webhook", "path")))
            for name in webhook.secrets if webhook else ():
                yield (*self._where[step.name], "trigger", "webhook", "auth"), name
            for path, kind, name in step_references(step):
                if kind == "secret":
                    yield (*self._where[step.name], *path), name

    def _take_trigger(self, trigger: Trigger) -> None:
        """Take what starts runs by itself; one moment is a schedule, too, that fires once."""
        recurrence = trigger.recurrence
        if trigger.stream is not None:
            self._problems.add(
                ("trigger", "stream"), "a stream trigger can start jobs, but not pipelines"
            )
        if trigger.serve is not None:
            self._problems.add(("trigger", "serve"), "only a job can be a server, not a pipeline")
        if trigger.delay_ms is not None:
            recurrence = Recurrence(delay_ms=max(1, trigger.delay_ms), overlap="allow")
        elif trigger.at_ms is not None:
            recurrence = Recurrence(at_ms=trigger.at_ms, overlap="allow")
            if trigger.at_ms <= self._now_ms:
                self.warnings.append((("trigger", "at"), _PAST_TIME))
        if recurrence is None:
            self.source = trigger if trigger.events or trigger.webhook else None
        elif self.recurrence is not None:
            self._problems.add(("trigger",), "this duplicates schedule; use only one of them")
        else:
            self.recurrence = recurrence

    # -- steps

    def _steps(self, key: str, written: Values) -> Iterator[StepSpec]:
        for name, step in written.items():
            path: Path = (key, name)
            if STEP_NAME.read(name, path, self._problems) is None:
                continue
            if name in self._where:
                self._problems.add(path, f"a step named {name} is already defined under jobs")
                continue
            if type(step) is not dict:
                self._problems.add(path, f"expected a mapping, got {shown(step)}")
                self._problems.add_example(path, f"{name}: {{shell: date}}")
                continue
            self._where[name] = path
            yield self._step(name, step, path, is_final=key == "finally")

    def _step(self, name: str, step: Values, path: Path, *, is_final: bool) -> StepSpec:
        problems = self._problems
        own = {key: item for key, item in step.items() if key in STEP}
        job = {key: item for key, item in step.items() if key not in STEP and item is not None}
        if type(own.get("depends")) is list:
            problems.add((*path, "depends"), "depends is a condition; list the steps in `needs`")
            del own["depends"]
        values = read_fields(STEP, own, path, problems)
        if "needs" in values:  # the problems of the others are told
            values["needs"] = tuple([need for need in values["needs"] if need is not None])
        sources = values.pop("input_from", None) or {}
        values["input_from"] = tuple(
            InputFrom(key, source["job"], _data_path(source.get("path", "$")))
            for key, source in sources.items()
            if source is not None
        )
        if "map" in values:
            values["map"] = _map_over(values["map"], (*path, "map"), problems)
        elif own.get("map") is not None:
            values["map"] = MapOver([])  # its problem is told: `item` has a meaning all the same
        if sources and "input" in job:
            problems.add(
                (*path, "input"), "input and input_from both set the input; use only one of them"
            )
        if values.get("needs") and values.get("depends"):
            problems.add(
                (*path, "depends"),
                "needs and depends both set the dependencies; use only one of them",
            )
        spec = StepSpec(name=name, job=job, is_final=is_final, **values)
        self._check_work(spec, path)
        return spec

    def _check_work(self, step: StepSpec, path: Path) -> None:
        """Check what a step does: one of a job, a pipeline and a gate."""
        problems, job = self._problems, step.job
        if "trigger" in job:
            self._warn((), list(self.triggers.check(step, path)))
        is_gate = only_waits(job | {"gate": step.gate, "pipeline": step.pipeline or None})
        if is_gate or step.pipeline:
            kind = "gate" if is_gate else "pipeline"
            allowed = ("trigger", "input", *POLICY_KEYS) if step.pipeline else ("trigger",)
            if is_gate and step.pipeline:
                problems.add((*path, "gate"), "a step is a gate or a pipeline, not both")
            for key in job:
                if key in ("description", "ignore") or (key, kind) == ("notify", "gate"):
                    PIPELINE[key].kind.read(job[key], (*path, key), problems)
                elif key == "artifacts" and step.pipeline:
                    hint = f"list them in the steps of {step.pipeline}"
                    problems.add((*path, key), f"a pipeline passes on all its artifacts; {hint}")
                elif key not in allowed:
                    cause = f"{key} applies only to jobs, but this step is a {kind}"
                    is_beside_job = is_gate and (key in PROGRAM_KEYS or key == "type")
                    problems.add((*path, key), f"{cause}; {_OWN_STEP}" if is_beside_job else cause)
            if is_gate and (step.map is not None or step.input_from):
                key = "map" if step.map is not None else "input_from"
                problems.add((*path, key), f"a gate can't have {key}")
            if step.pipeline:
                policy = policy_as_job(job)
                problems.take(unfilled_problems(policy, self._now_ms), path)
                self._warn(path, job_warnings(policy))
            self._warn(path, unknown_codes(job))
            return
        if not job.keys() & {"type", "image", *PROGRAM_HINTS}:  # those get a closer hint
            problems.add((*path, "type"), _NO_WORK)
        self._check_job(step, path)

    def _check_job(self, step: StepSpec, path: Path) -> None:
        """Read the job as POST /jobs would, without what only a run knows (rule 2)."""
        known = {"name": step.name, **step.job}
        dynamic = step.input_from or step.map is not None or any(refs_in(known.get("input")))
        if dynamic or step.trigger:
            known.pop("input", None)
            schema = known.get("input_schema")
            if isinstance(schema, dict):
                known.pop("input_schema")
                for where, message in schema_problems(schema):
                    self._problems.add((*path, "input_schema", *where), message)
        if "concurrency" in known:
            known["concurrency"] = without_holes(known["concurrency"])
        if known.pop("idempotency", None) is not None:
            self._problems.add(
                (*path, "idempotency"),
                "idempotency applies only to submitted jobs; a run starts each step only once",
            )
        if step.trigger or any(foreign_keys(step)):
            known.pop("trigger")
        with_codes = known
        lifted = [code for code in ignored_codes(self._obj) if code in (MALFORMED_DATE, UNTRACKED)]
        if lifted and type(known.get("ignore", [])) is list:
            with_codes = known | {"ignore": [*known.get("ignore", ()), *lifted]}
        self._problems.take(unfilled_problems(with_codes, self._now_ms), path)
        for check in (job_warnings, _relative_volumes, unfilled_in_step):
            self._warn(path, check(known))
        for where, message in templates_in_scripts(step):
            self._problems.add((*path, *where), message)

    # -- names

    def _check_names(self, steps: list[StepSpec], values: Values) -> None:
        final = {step.name for step in steps if step.is_final}
        for step in steps:
            where = self._where[step.name]
            for mention in mentions(step):
                problem = mention.problem or self._wrong_step(step, mention, final)
                if problem:
                    self._problems.add((*where, *mention.path), problem)
            asked = refs_in(step.gate.description if step.gate else "", ("gate", "description"))
            for path, message in _unknown_inputs(chain(refs_of(step), asked), values.get("inputs")):
                self._problems.add((*where, *path), message)
            for path, message in misnamed({k: v for k, v in step.job.items() if k not in _OWN}):
                self._problems.add((*where, *path), message)
        whole = {key: values[key] for key in ("outputs", "concurrency") if key in values}
        if "concurrency" in whole:
            whole["concurrency"] = {"key": whole["concurrency"].key}
        for path, message in (
            *_unknown_inputs(refs_in(whole), values.get("inputs")),
            *misnamed(whole),
        ):
            self._problems.add(path, message)
        for path, ref in refs_in(values.get("outputs", {})):
            if isinstance(ref, str):
                self._problems.add(("outputs", *path), ref)
            elif ref.root == "steps" and ref.name not in self._where:
                self._problems.add(("outputs", *path), self._unknown(ref.name))
            elif ref.root in ("item", "map"):
                self._problems.add(
                    ("outputs", *path), f"{ref} is only available in steps with `map`"
                )
        limit = values.get("concurrency")
        if limit is not None and limit.shared and not limit.key:
            self._problems.add(("concurrency", "key"), "key is missing; a shared limit needs a key")
        for _, ref in refs_in(limit.key if limit is not None else ""):
            if isinstance(ref, str) or ref.root != "inputs":
                self._problems.add(
                    ("concurrency", "key"), "only ${inputs.NAME} is known before a run begins"
                )

    def _wrong_step(self, step: StepSpec, mention: Mention, final: set[str]) -> str:
        if mention.step == step.name:
            return f"{step.name} names itself"
        if mention.step not in self._where:
            return self._unknown(mention.step)
        if mention.step in final and not step.is_final:
            return (
                f"{mention.step} is a step in finally, so it starts only after this step has "
                "finished"
            )
        return ""

    def _unknown(self, name: str) -> str:
        return f"there is no step {shown(name)}{did_you_mean(name, self._where)}"

    def _check_inputs(self, schema: Any) -> None:
        if not isinstance(schema, dict) or not self._problems.clean("inputs"):
            return
        for path, message in schema_problems(schema):
            self._problems.add(("inputs", *path), message)
        if not schema.keys() & {"properties", "$ref", "additionalProperties", "patternProperties"}:
            self._problems.add(
                ("inputs",),
                "inputs must be a JSON Schema for an object, with the input names under properties",
            )

    def _take_scheduled_inputs(self, values: Values) -> None:
        """Check a schedule's inputs. If the pipeline declares none, they become its defaults."""
        given = scheduled_inputs(self._obj.get("schedule"))
        if not given or not self._problems.clean("inputs"):
            return
        self._warn(("schedule", "inputs"), unfilled_in_schedule(given))
        declared = {"properties": {name: {"default": item} for name, item in given.items()}}
        inputs, ignore = values.setdefault("inputs", declared), tuple(ignored_codes(self._obj))
        spec = PipelineSpec(name="", steps=(), inputs=inputs, ignore=ignore)
        if isinstance(found := inputs_of(spec, given), NotBegun):
            self._problems.add(("schedule", "inputs"), found.detail)

    def _check_cycle(self, steps: list[StepSpec]) -> None:
        ahead = {
            step.name: {mention.step for mention in mentions(step) if mention.step}
            for step in steps
        }
        found = cycle(ahead)
        if found:
            names = found if len(found) <= _SHOWN_STEPS else [*found[:_SHOWN_STEPS], "…", found[0]]
            self._problems.add(self._where[found[0]], f"a cycle: {' → '.join(names)}")


def _keep_text(pipeline: Any, path: Path, text: str) -> None:
    """Leave a value of an input as it was written, where that input is text."""
    match path:
        case ("inputs", "properties", str(name), "default" | "const" | "enum", *_):
            holder = pipeline["inputs"]["properties"][name]
            kind = holder.get("type")
            if kind == "string" or (kind is None and loses_zero(text)):
                for step in path[3:-1]:
                    holder = holder[step]
                holder[path[-1]] = text
        case ("schedule", "inputs", str(name)):
            kind = follow(pipeline, ("inputs", "properties", name, "type"))
            if kind == "string" or (kind is MISSING and loses_zero(text)):
                pipeline["schedule"]["inputs"][name] = text


def _data_path(text: str) -> DataPath:
    path = read_path(text.removeprefix("$"))
    assert path is not None, "the form lets only paths through"
    return path


def _map_over(values: Values, path: Path, problems: Problems) -> MapOver:
    least, over = values.get("min_success", -1), values["over"]
    if isinstance(over, str) and not _is_hole(over):
        problems.add((*path, "over"), "expected a list, or one template such as ${steps.a.output}")
    percent = int(least[:-1]) if isinstance(least, str) else 0
    count = -1 if isinstance(least, str) else least
    if isinstance(over, list) and len(over) > MAP_ITEMS:
        problems.add(
            (*path, "over"), f"the list has {len(over)} items; the limit is {MAP_ITEMS} (MAP_ITEMS)"
        )
    if isinstance(over, list) and count > len(over):
        problems.add((*path, "min_success"), f"exceeds the number of items ({len(over)})")
    return MapOver(over, values.get("parallelism", 0), count, percent)


def _is_hole(text: str) -> bool:
    found = list(refs_in(text))
    return len(found) == 1 and text.startswith("${") and text.find("}") == len(text) - 1


def _relative_volumes(job: Values) -> Iterator[tuple[Path, Notice]]:
    """Yield the volumes that no node finds, and why: a step may run on any."""
    for i, volume in enumerate(volumes_of(job)):
        source = volume.get("source")
        if isinstance(source, str) and "${" not in source and source and is_relative(source):
            text = f"{source} is a relative path, which a node can't resolve"
            yield ("volumes", i), Notice("relative_volume", text, "use an absolute path")


def _unknown_inputs(
    refs: Iterable[tuple[Path, Ref | str]], schema: Any
) -> Iterator[tuple[Path, str]]:
    """Yield where an input is named that the pipeline doesn't have."""
    known = schema.get("properties", {}) if isinstance(schema, dict) else {}
    if isinstance(schema, dict) and schema.get("additionalProperties", not known):
        return
    if not isinstance(known, dict):  # its problem is told
        return
    for path, ref in refs:
        if isinstance(ref, Ref) and ref.root == "inputs" and ref.path:
            name = str(ref.path[0])
            if name not in known:
                declare = f"; declare it with `inputs: {{properties: {{{name}: {{}}}}}}`"
                remedy = did_you_mean(name, known) or declare
                yield path, f"the pipeline has no input {shown(name)}{remedy}"
