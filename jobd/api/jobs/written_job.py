"""Convert a parsed job spec back to the form that a user would write."""

from __future__ import annotations

from typing import Any, Final

from msgspec.structs import asdict, replace

from actors.core.spec.quantity import UNIT_MS
from actors.core.spec.shebang import script_in, written_script
from actors.core.spec.stream import can_read_stdin
from actors.core.text.sizes import UNIT_BYTES, exact_text
from actors.model.job_files import Artifacts
from actors.model.spec import SAVE_GRACE_MS, JobSpec, NodeLost, Trigger
from jobd.api.base.stamp import stamp
from jobd.api.view_builders.jobs import normal_form

_MOMENTS: Final = ("at", "anchor", "not_before", "not_after")
_UNITS: Final = {"ms": UNIT_MS, "bytes": UNIT_BYTES}
_VERBATIM: Final = (
    "build",
    "environment",
    "filter",
    "input",
    "input_schema",
    "labels",
    "modules",
    "output_schema",
)
_FOLDED_IN: Final = (
    "app_call",
    "argv",
    "backend",
    "batch",
    "gpu",
    "has_input",
    "idempotency_key",
    "idempotency_ttl_ms",
    "secrets",
    "server",
)


def written_job(spec: JobSpec) -> dict[str, Any]:
    """Return a mapping that reads as the spec of a job or a schedule, with few defaults."""
    if (call := spec.app_call) is not None and not call.version:  # it hasn't been filled in
        spec = replace(spec, backend={"deployed": f"{call.app}/{call.function}"})
    fields = {"name": spec.name, "type": spec.type, **_program(spec), **normal_form(spec)}
    if "umask" in fields:
        fields["umask"] = f"{spec.umask:03o}"
    if spec.has_input:
        fields["input"] = spec.input
    if spec.secrets:
        secrets = {variable: {"secret": name} for variable, name in spec.secrets.items()}
        fields["environment"] = spec.environment | secrets
    if spec.idempotency_key is not None:
        fields["idempotency"] = {"key": spec.idempotency_key, "ttl_ms": spec.idempotency_ttl_ms}
    if spec.idempotent or spec.node_lost != NodeLost():
        fields["node_lost"] = asdict(spec.node_lost)
    if spec.checkpoint is not None:  # it changes the default
        fields["kill_grace_ms"] = spec.kill_grace_ms
        if spec.kill_grace_ms == SAVE_GRACE_MS:
            del fields["kill_grace_ms"]
    if spec.trigger.stream is not None:  # its jobs are retried by default
        fields.setdefault("retry", {"max_attempts": spec.retry.max_attempts})
        if "stdin" in spec.trigger.implied:
            del fields["stdin"]
        elif can_read_stdin(spec.type, spec.backend, is_in_pool=bool(spec.placement.pool)):
            fields["stdin"] = spec.stdin
    if spec.concurrency:
        fields["concurrency"] = list(map(_with_units, fields["concurrency"]))
    if spec.files:
        fields["files"] = _files(spec)
    if spec.artifacts is not None:
        fields["artifacts"] = _artifacts(spec.artifacts)
    if resources := _resources(spec):
        fields["resources"] = resources
    if trigger := _trigger(spec.trigger):
        fields["trigger"] = trigger
    return _with_units({key: value for key, value in fields.items() if key not in _FOLDED_IN})


def _program(spec: JobSpec) -> dict[str, Any]:
    if script := written_script(spec.argv):
        return {"shell": script} | spec.backend
    if spec.argv:
        cmd, *args = spec.argv
        return ({"cmd": cmd, "args": args} if args else {"cmd": cmd}) | spec.backend
    own = dict(spec.backend)
    entrypoint = own.pop("entrypoint", None) or ()
    if entrypoint and (
        script := script_in((*entrypoint, *own.get("command", ())), keeps_shell=True)
    ):
        return own | {"command": script}
    return spec.backend


def _files(spec: JobSpec) -> list[dict[str, Any]]:
    """Return the entries of `files`, without the sets that the node has added."""
    return [
        normal_form(replace(each, set="") if each.job or each.dataset else each)
        for each in spec.files
    ]


def _artifacts(artifacts: Artifacts) -> dict[str, Any]:
    paths: list[str | dict[str, Any]] = []
    for path in artifacts.paths:
        uploads = [normal_form(each) for each in artifacts.uploads if each.path == path]
        paths.extend(uploads if uploads else [path])
    return normal_form(replace(artifacts, uploads=())) | {"paths": paths}


def _resources(spec: JobSpec) -> dict[str, Any]:
    fields = normal_form(spec.resources)
    if "cpu_milli" in fields:
        fields["cpu"] = fields.pop("cpu_milli") / 1000
    if spec.gpu is not None:
        gpu: dict[str, Any] = {"count": spec.gpu.count} | normal_form(spec.gpu)
        fields["gpu"] = gpu
        gpu["mode"] = spec.gpu.mode
        if spec.gpu.mode == ("shared" if "memory_bytes" in gpu else "exclusive"):
            del gpu["mode"]  # so that it follows a change of `memory`
        for version in gpu.keys() & {"compute", "driver"}:
            gpu[version] = ".".join(map(str, gpu[version]))
    return fields


def _trigger(trigger: Trigger) -> dict[str, Any] | str:
    if trigger.manual:
        return "manual"
    recurrence = trigger.recurrence
    if recurrence is None:
        return _source(trigger) or normal_form(trigger)
    fields = normal_form(recurrence)
    if len(recurrence.cron) == 1:
        fields["cron"] = recurrence.cron[0]
    if "catchup" in fields or recurrence.starting_deadline_ms:  # their defaults affect each other
        fields["catchup"] = asdict(recurrence.catchup)
    return fields


def _source(trigger: Trigger) -> dict[str, Any]:
    """Return the written form of a source whose stored form differs."""
    if events := trigger.events:
        beside = _given(filter=dict(events.where), inherit_date=events.inherit_date)
        return {"event": list(events.types), **beside}
    if hook := trigger.webhook:
        auth = _given(scheme=hook.scheme, secret=list(hook.secrets))
        rest = _given(wait_ms=hook.wait_ms, filter=dict(hook.where))
        return {"webhook": {"path": hook.path, "auth": auth, **rest}}
    if stream := trigger.stream:
        if "start_from" in trigger.implied:
            return {"stream": normal_form(stream)}
        start = stream.start_from
        places = {"time": stamp(start.time_ms), "offsets": {str(k): n for k, n in start.offsets}}
        return {"stream": normal_form(stream) | {"start_from": places.get(start.at, start.at)}}
    return {}


def _given(**fields: Any) -> dict[str, Any]:
    return {key: value for key, value in fields.items() if value}


def _with_units(fields: dict[str, Any]) -> dict[str, Any]:
    """Turn `timeout_ms: 60000` into `timeout: 1m`, at any depth."""
    written: dict[str, Any] = {}
    for key, value in fields.items():
        name, _, suffix = key.rpartition("_")
        if suffix in _UNITS:
            written[name] = stamp(value) if name in _MOMENTS else exact_text(value, _UNITS[suffix])
        elif isinstance(value, dict) and key not in _VERBATIM:
            written[key] = _with_units(value)
        else:
            written[key] = value
    return written
