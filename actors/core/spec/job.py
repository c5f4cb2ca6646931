"""Parse and validate a job spec into a `JobSpec`.

Rules of this file:
1. One pass reads the keys. Then come the checks that involve several keys, each of which runs only
   if those keys are valid by themselves.
2. Nothing is parsed twice: a `JobSpec` holds milliseconds, bytes and resolved keys.

Invariants of every resulting `JobSpec`:
- `encode(spec)` is at most `SPEC_BYTES`, not counting the job's input and shared code, and decodes
  to an equal spec.
- A command has an argv of at least one item. The argv and the environment are within their limits.
- The input satisfies the input schema, and both schemas are usable.
- `needed` is between 1 and `tasks`.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from itertools import chain
from typing import Any, Final

import msgspec

from actors.core.python.own_keys import NO_GROUP, has_map_label, is_group_input
from actors.core.spec.cache import check_cache, check_node_paths
from actors.core.spec.concurrency import check_rates
from actors.core.spec.date_formats import MALFORMED_DATE, date_problems, date_warnings
from actors.core.spec.docker_commands import docker_warnings
from actors.core.spec.document import read_document
from actors.core.spec.entry_parameters import parameter_warnings
from actors.core.spec.event_warnings import trigger_warnings
from actors.core.spec.files import check_files
from actors.core.spec.foreign_keys import JOB_HINTS, PROGRAM_HINTS
from actors.core.spec.form import ALSO, AS_WRITTEN, COMMON, UNREAD_ENV_FILE, SecretName
from actors.core.spec.gpu_warnings import gpu_variable_warnings
from actors.core.spec.ignored_codes import ignored_codes, refuse_certain, unknown_codes
from actors.core.spec.interactive import check_interactive
from actors.core.spec.job_types import JOB_TYPES, JobType
from actors.core.spec.job_types.job_type import Values
from actors.core.spec.json_schema import schema_problems, value_problems
from actors.core.spec.kinds import read_fields
from actors.core.spec.poll import check_poll
from actors.core.spec.pools import pool_warnings, take_pool
from actors.core.spec.problems import (
    Path,
    Place,
    Problems,
    TooManyProblemsError,
    nowhere,
    placed_warnings,
    shown,
)
from actors.core.spec.serve import check_server
from actors.core.spec.stream import BATCH_RETRY, can_read_stdin, lacks_start, with_name
from actors.core.spec.template import fill
from actors.core.spec.unexpanded_values import unexpanded_values
from actors.core.spec.unfilled_templates import may_have_templates, unfilled_in_job
from actors.core.spec.upload_folders import upload_warnings
from actors.core.text.workspace_refusals import (
    NOT_IN_DEFINITIONS,
    OTHER_TYPE,
    fresh_folder_remedy,
    workspace_remedy,
)
from actors.errors import InvalidSpec, TooLarge
from actors.limits import CODE_BYTES, DURATION_MS, ENV_BYTES, SPEC_BYTES
from actors.model.codec import encode
from actors.model.gpu import GpuRequest
from actors.model.labels import COPY_OF, without_original
from actors.model.notice import Notice, Refusal
from actors.model.resources import Resources
from actors.model.spec import SAVE_GRACE_MS, Concurrency, JobSpec, NodeLost, Trigger
from actors.model.spec_kind import in_long_form
from actors.model.spec_warning import SpecWarning

_KEYS: Final = {type_: COMMON | own.form for type_, own in JOB_TYPES.items()}
_ALL: Final = {key: field for keys in _KEYS.values() for key, field in keys.items()}
# A spec that has volumes and lacks its type is most likely that of a container.
_ALL["volumes"] = _KEYS["container"]["volumes"]
_OWNERS: Final = {
    key: " and ".join(", ".join(t for t in _KEYS if key in _KEYS[t]).rsplit(", ", 1))
    for key in _ALL
}
_ELSEWHERE: Final = {
    type_: JOB_HINTS
    | {k: f"{k} belongs to type {_OWNERS[k]}, not {type_}" for k in _ALL.keys() - keys.keys()}
    | {"workspace": f"{OTHER_TYPE}; {workspace_remedy({'type': type_})}"}
    | JOB_TYPES[type_].hints
    for type_, keys in _KEYS.items()
}
_NOT_OF_BATCHES: Final = {
    "input": "the records are its input; use environment instead",
    "input_schema": "the records are its input",
    "tasks": "it always has one task; raise the stream's concurrency or add partitions",
    "idempotency": "each batch is a separate job",
}
WITHOUT_ATTEMPTS: Final = "retry_without_attempts"
_AT_ONCE: Final = Trigger()
_ADD_SHELL: Final = "for a command line, write `shell: python train.py`"
_LIST_IN_CMD: Final = "expected a program, got a list; write `cmd: python` and `args: [train.py]`"
_LINE_IN_CMD: Final = Notice(
    "line_in_cmd",
    "`cmd` takes only a program, so the job will look for a program with this whole name",
    "give its arguments in `args`, or the whole line as `shell`",
)


def parse_job(
    source: bytes,
    *,
    now_ms: int,
    filename: str = "",
    warnings: list[SpecWarning] | None = None,
    shares_code: bool = False,
    may_be_copy: bool = False,
) -> JobSpec:
    """Read a job spec from YAML or JSON text. A filename that ends in `.json` means JSON.

    Settings that are valid but probably mistakes are appended to `warnings`. Raises InvalidSpec
    with all problems and their positions, or TooLarge. `shares_code` says that the code of a
    function will be stored outside its spec. With `may_be_copy`, a printed spec keeps the label
    that names its job, and the caller must remove it. That caller also decides whether to refuse
    the certain mistakes of a job that runs once.
    """
    written, reading = read_document(source, filename, AS_WRITTEN)
    job = in_long_form(written)
    spec = _accept(job, reading.problems, reading.place, now_ms, may_be_copy=may_be_copy)
    check_size(_without_shared_code(spec) if shares_code and not spec.trigger.defines else spec)
    if warnings is not None:
        found = job_mistakes(job, has_templates=may_have_templates(source))
        warnings += placed_warnings(found, reading.place, spec.ignore)
        if spec.trigger.defines or not (may_be_copy or COPY_OF in (job.get("labels") or ())):
            refuse_certain(warnings)
    return spec


def job_from_mapping(obj: dict[str, Any], *, now_ms: int, is_stored: bool = False) -> JobSpec:
    """Read a job spec from a mapping, such as a decoded JSON body.

    With `is_stored`, the spec has been accepted before, so checks that older versions lacked are
    skipped. Raises InvalidSpec with all problems (at line and column 0), or TooLarge.
    """
    spec = _accept(in_long_form(obj), Problems(), nowhere, now_ms, is_stored=is_stored)
    check_size(spec)
    return spec


def template_from_mapping(obj: dict[str, Any], *, is_stored: bool) -> JobSpec:
    """Like `job_from_mapping`, for a deployed function, whose calls bring their own input."""
    spec = _accept(obj, Problems(), nowhere, 0, is_stored=is_stored, is_template=True)
    check_size(_without_shared_code(spec))
    return spec


def _without_shared_code(spec: JobSpec) -> JobSpec:
    code = spec.shareable_code
    if code and len(json.dumps(code)) <= CODE_BYTES:  # in the form that a fork server gets
        return msgspec.structs.replace(spec, backend=spec.backend | {"code": ""})
    return spec


def with_other_input(spec: JobSpec, text: bytes) -> JobSpec | None:
    """Return a job's spec with this JSON as its input, or None if `parse_job` must judge it.

    The spec's keys must have no templates.
    """
    try:
        document = read_document(b'{"input":%s}' % text, "input.json", AS_WRITTEN)
        value, problems = document.value["input"], document.reading.problems
        value = COMMON["input"].kind.read(value, ("input",), problems)
    except (InvalidSpec, TooLarge, TooManyProblemsError):
        return None
    if problems or (spec.input_schema is not None and value_problems(spec.input_schema, value)):
        return None
    if any(date_problems(spec.input_schema, value)):
        return None
    if is_group_input(spec.type, spec.backend, value) and not has_map_label(spec.labels):
        return None
    return msgspec.structs.replace(spec, input=value)


def _accept(
    value: Any,
    problems: Problems,
    place: Place,
    now_ms: int,
    *,
    is_stored: bool = False,
    is_template: bool = False,
    may_be_copy: bool = False,
) -> JobSpec:
    spec = None
    try:
        if type(value) is dict:
            spec = read_job(
                value,
                problems,
                now_ms,
                is_stored=is_stored,
                is_template=is_template,
                stands_alone=not is_template,
            )
        else:
            problems.add((), f"expected a mapping with name and type, got {shown(value)}")
    except TooManyProblemsError:
        spec = None  # those that were found are enough
    problems.raise_if_any(place, "job")
    assert spec is not None, "without a problem there is a spec"
    if COPY_OF in spec.labels and not may_be_copy:
        return msgspec.structs.replace(spec, labels=without_original(spec.labels))
    return spec


def check_size(spec: JobSpec) -> None:
    """Raise TooLarge for a spec that doesn't fit into a record."""
    size, whose, fitting = len(encode(spec)), "the spec with its input", "files that the job reads"
    if size > SPEC_BYTES and not spec.trigger.defines:
        size, whose = len(encode(msgspec.structs.replace(spec, input=None))), "the spec"
        fitting = "the job's input, or in files that the job reads"
    if size > SPEC_BYTES:
        remedy = f"Put large data in {fitting}."
        if spec.type == "js" and len(encode(spec.backend)) > size // 2:
            remedy = "Store the code with `jobctl module put FILE`, and give only its `module`."
        raise TooLarge(
            f"{whose} is {size} bytes; the limit is {SPEC_BYTES} (SPEC_BYTES)", remedy=remedy
        )


def job_mistakes(obj: Values, *, has_templates: bool = True) -> Iterator[tuple[Path, Notice]]:
    """Yield the mistakes of a valid job that stands alone, unlike a step."""
    events = trigger_warnings(obj.get("trigger"), ("trigger",))
    return chain(job_warnings(obj), events, unfilled_in_job(obj) if has_templates else ())


def job_warnings(obj: Values) -> Iterator[tuple[Path, Notice]]:
    """Yield settings that are valid but probably mistakes, such as `retry` without attempts."""
    is_server = isinstance(obj.get("trigger"), dict) and obj["trigger"].get("serve") is not None
    for key in () if is_server else ("retry", "on_failure"):  # it sets a server's backoff
        if isinstance(obj.get(key), dict) and obj[key].get("max_attempts") is None:
            yield (key,), _without_attempts("max_attempts")
    if obj.get("retry_for") and not (obj.get("retry") or obj.get("on_failure")):
        yield ("retry_for",), _without_attempts("retry.max_attempts")
    if _has_line_in_cmd(obj):
        yield ("cmd",), _LINE_IN_CMD
    yield from gpu_variable_warnings(obj)
    yield from pool_warnings(obj)
    yield from unexpanded_values(obj)
    yield from upload_warnings(obj)
    yield from docker_warnings(obj)
    yield from date_warnings(obj.get("input_schema"), obj.get("input"), ("input",))
    yield from parameter_warnings(obj)
    yield from unknown_codes(obj)


def _has_line_in_cmd(obj: Values) -> bool:
    """Return whether `cmd` has several words, of which the first is no path and no template."""
    cmd = obj.get("cmd")
    first, *others = (cmd.split() if isinstance(cmd, str) else ()) or [""]
    return bool(others) and not obj.get("args") and "/" not in first and "${" not in first


def _without_attempts(key: str) -> Notice:
    return Refusal(WITHOUT_ATTEMPTS, "the job won't be retried", f"set {key}")


def read_job(
    obj: Values,
    problems: Problems,
    now_ms: int,
    *,
    is_stored: bool = False,
    is_template: bool = False,
    stands_alone: bool = False,
) -> JobSpec | None:
    """Read a spec from a mapping. If it is invalid, add to `problems` and return None.

    A spec `stands_alone` unless it is a part of another spec, such as a step.
    """
    if obj.get("workspace") is not None and not stands_alone:
        problems.add(("workspace",), f"{NOT_IN_DEFINITIONS}; {fresh_folder_remedy(obj)}")
    values = _read_values(obj, problems, now_ms, is_stored=is_stored, is_template=is_template)
    return None if problems else JobSpec(**values)


def readable_part(step: Values) -> JobSpec:
    """Return a step's job without its input, and without the values that a run has to fill in.

    The result says what the job needs, but can't run. Raises TooManyProblemsError.
    """
    job = {key: item for key, item in step.items() if key not in ("input", "input_schema")}
    values = _read_values(job | {"name": "step"}, Problems(), 0, is_stored=True)
    values["backend"] = {key: _readable(item) for key, item in values["backend"].items()}
    return JobSpec(**{key: _readable(item) for key, item in values.items()})


def _readable(value: Any) -> Any:
    return type(value)(filter(None, value)) if type(value) in (list, tuple) else value


def _read_values(
    obj: Values, problems: Problems, now_ms: int, *, is_stored: bool, is_template: bool = False
) -> Values:
    type_ = obj.get("type")
    type_ = ALSO.get(type_, type_) if type(type_) is str else ""
    if type_ not in JOB_TYPES:
        type_ = ""  # of another type nothing is known: any key may be right
    if type_ == "command" and type(obj.get("cmd")) is list:
        problems.add(("cmd",), _LIST_IN_CMD)
    hints = _ELSEWHERE.get(type_, JOB_HINTS)
    values = read_fields(_KEYS.get(type_, _ALL), obj, (), problems, hints)
    if obj.get("name") is None:
        problems.add(("name",), "name is missing")
    if obj.get("type") is None and obj.keys().isdisjoint(PROGRAM_HINTS):
        problems.add(("type",), f"type is missing; {_ADD_SHELL}")
    if type_:
        take_pool(obj, values, type_, problems)
        _take_own(obj, values, JOB_TYPES[type_], problems)
        check_files(values, JOB_TYPES[type_], problems)
        check_server(obj, values, JOB_TYPES[type_], problems)
        check_interactive(obj, values, problems)
        if "poll" in values:
            check_poll(values, problems)
        if "cache" in values:
            check_cache(values, problems)
            if not is_stored:
                check_node_paths(obj, values, problems)
    if not is_stored:
        _check_delays(obj, values, problems)
        _check_schemas(values, problems)
    values["has_input"] = "input" in obj
    awaits_input = is_template or values.get("trigger", _AT_ONCE).is_given_input
    if not awaits_input:  # or else each input is checked when it comes
        _check_input(obj, values, problems)
        _check_group(obj, values, problems)
    if not is_stored and MALFORMED_DATE not in ignored_codes(obj):
        dates = date_problems(obj.get("input_schema"), obj.get("input"), may_have_templates=True)
        _add_found(list(dates), "input", problems)
    check_rates(values, problems)
    if problems.clean("input"):
        _leave_keys(values) if awaits_input else _take_keys(values, problems)
    _take_fan_out(values, problems)
    _check_trigger(values, problems, now_ms)
    _take_stream(obj, values, problems)
    _take_environment(values, problems)
    _take_resources(values, problems)
    if values.get("checkpoint") is not None:
        values.setdefault("kill_grace_ms", SAVE_GRACE_MS)
    values.setdefault("node_lost", NodeLost.default(idempotent=bool(values.get("idempotent"))))
    return values


def _check_delays(obj: Values, values: Values, problems: Problems) -> None:
    """Reject a `delay` above `max_delay`. If only one is given, the other's default adapts."""
    retry = values.get("retry")
    if retry is not None and retry.delay_ms > retry.max_delay_ms:
        given = [key for key, item in obj["retry"].items() if "delay" in key and item is not None]
        problems.add(("retry", given[-1]), f"{' and '.join(given)} contradict each other")


def _take_own(obj: Values, values: Values, job_type: JobType[Any, Any], problems: Problems) -> None:
    """Check the keys of the job's type, and move those that its executor reads to `backend`."""
    if all(obj.get(key) is None for key in job_type.needs):
        problems.add(job_type.needs[:1], f"{' or '.join(job_type.needs)} is missing")
    own = {key: values.pop(key) for key in job_type.keys.__struct_fields__ if key in values}
    values["backend"] = {k: list(item) if type(item) is tuple else item for k, item in own.items()}
    if job_type.normalize is not None:
        job_type.normalize(obj, values, problems)


def _take_environment(values: Values, problems: Problems) -> None:
    """Separate the secrets from the plain variables, and check the environment's size."""
    if values.pop("env_file", None):
        problems.add(("env_file",), UNREAD_ENV_FILE)
    if "environment" not in values or not problems.clean("environment"):
        return
    given = values["environment"]
    values["secrets"] = {k: item.name for k, item in given.items() if type(item) is SecretName}
    values["environment"] = {k: item for k, item in given.items() if type(item) is str}
    size = sum([len(name) + len(item.encode()) + 2 for name, item in values["environment"].items()])
    if size > ENV_BYTES:
        problems.add(
            ("environment",),
            f"the environment is {size} bytes; a whole spec can have {SPEC_BYTES} (SPEC_BYTES)",
        )


def _take_resources(values: Values, problems: Problems) -> None:
    """Move the GPU request out of `resources` into its own field."""
    given = values.get("resources")
    if given is None:
        return
    gpu = given.pop("gpu", None)
    values["resources"] = Resources(**given)
    if type(gpu) is int:
        values["gpu"] = GpuRequest(gpu)
    elif gpu is not None:
        for key in ("compute", "driver"):
            gpu[key] = tuple([int(part) for part in gpu.get(key, "").split(".") if part])
        gpu.setdefault("mode", "shared" if "memory_bytes" in gpu else "exclusive")
        if gpu["mode"] == "shared" and "memory_bytes" not in gpu:
            problems.add(
                ("resources", "gpu", "memory"),
                "memory is missing; a shared GPU is divided by memory",
            )
        values["gpu"] = GpuRequest(**gpu)


def _check_schemas(values: Values, problems: Problems) -> None:
    for key in ("input_schema", "output_schema"):
        if key in values and problems.clean(key):
            _add_found(schema_problems(values[key]), key, problems)


def _check_input(obj: Values, values: Values, problems: Problems) -> None:
    """Check the input against its schema."""
    if "input_schema" in values and problems.clean("input", "input_schema"):
        if not values["has_input"]:
            problems.add(("input",), "input is missing, but input_schema requires it")
            return
        _add_found(value_problems(values["input_schema"], obj["input"]), "input", problems)


def _check_group(obj: Values, values: Values, problems: Problems) -> None:
    is_group = is_group_input(values.get("type", ""), obj, obj.get("input"))
    if is_group and not has_map_label(values.get("labels") or {}):
        problems.add(("input",), NO_GROUP)


def _add_found(found: list[tuple[Path, str]], key: str, problems: Problems) -> None:
    """Add a schema's complaints below `key`, joining those that have the same path."""
    messages: dict[Path, str] = {}
    for path, message in dict.fromkeys(found):
        messages[path] = f"{messages[path]}; {message}" if path in messages else message
    for path, message in messages.items():
        problems.add((key, *path), message)


def _take_keys(values: Values, problems: Problems) -> None:
    """Fill in the templates of the concurrency and idempotency keys from the input.

    A schedule or a trigger keeps the templates, and fills them in for each job that it starts.
    """
    data, defines = values.get("input"), values.get("trigger", _AT_ONCE).defines
    seen: set[tuple[str, int]] = set()
    entries = []
    for i, entry in enumerate(values.get("concurrency", ())):
        if entry is None:  # has a problem of its own
            continue
        path: Path = ("concurrency", i, "key")
        filled = fill(entry["key"], data, path, problems)
        entry["key"] = entry["key"] if defines else filled
        limit = Concurrency(**entry)
        if (limit.key, limit.per_ms) in seen:
            problems.add(path, f"the key {shown(limit.key)} appears twice")
        seen.add((limit.key, limit.per_ms))
        entries.append(limit)
    values["concurrency"] = tuple(entries)
    if idempotency := values.pop("idempotency", None):
        path = ("idempotency", "key")
        filled = fill(idempotency["key"], data, path, problems)
        values["idempotency_key"] = idempotency["key"] if defines else filled
        if "ttl_ms" in idempotency:
            values["idempotency_ttl_ms"] = idempotency["ttl_ms"]


def _leave_keys(values: Values) -> None:
    """Keep the templates in the keys, because each event or request brings its own input."""
    entries = [entry for entry in values.get("concurrency", ()) if entry is not None]
    values["concurrency"] = tuple([Concurrency(**entry) for entry in entries])
    if idempotency := values.pop("idempotency", None):
        values["idempotency_key"] = idempotency["key"]
        if "ttl_ms" in idempotency:
            values["idempotency_ttl_ms"] = idempotency["ttl_ms"]


def _take_fan_out(values: Values, problems: Problems) -> None:
    """Convert `80%` to a count, rounded up, and check that it doesn't exceed `tasks`."""
    needed = values.get("min_success")
    if needed is None or not problems.clean("tasks", "min_success"):
        return
    tasks = values.get("tasks", 1)
    if type(needed) is str:
        needed = -(-tasks * int(needed[:-1]) // 100)
    if needed > tasks:
        problems.add(("min_success",), f"exceeds the number of tasks ({tasks})")
    values["min_success"] = needed


def _check_trigger(values: Values, problems: Problems, now_ms: int) -> None:
    trigger = values.get("trigger", _AT_ONCE)
    if not problems.clean("trigger"):
        return
    wait_ms = trigger.delay_ms or 0 if trigger.at_ms is None else trigger.at_ms - now_ms
    if wait_ms > DURATION_MS:
        problems.add(("trigger", "at"), "more than ten years in the future")


def _take_stream(obj: Values, values: Values, problems: Problems) -> None:
    """Apply the defaults for a stream trigger's jobs, and reject the keys that they can't have."""
    trigger = values.get("trigger", _AT_ONCE)
    if trigger.stream is None or not problems.clean("trigger", "name"):
        return
    source = with_name(trigger.stream, values["name"], ("trigger", "stream"), problems)
    implied = ["start_from"] if lacks_start(obj["trigger"]["stream"]) else []
    is_in_pool = bool(getattr(values.get("placement"), "pool", None))
    can_read = can_read_stdin(values.get("type", ""), obj, is_in_pool=is_in_pool)
    if can_read and "stdin" not in values and not values.get("interactive"):
        values["stdin"] = "input"
        implied.append("stdin")
    values["trigger"] = Trigger(stream=source, implied=tuple(implied))
    values.setdefault("retry", BATCH_RETRY)
    if not values.setdefault("idempotent", True):
        problems.add(
            ("idempotent",), "a batch may run twice, because records are delivered at least once"
        )
    for key, why in _NOT_OF_BATCHES.items():
        if obj.get(key) is not None:
            problems.add((key,), f"a job with a stream trigger does not support {key}: {why}")
