"""Start a job from a template, or a pipeline run, for a schedule, an event, a webhook or a hook.

Rules of this file:
- The caller merges the transaction with its own checks and ops, so the job or run and the record of
  having started it are committed together.
- The transaction checks `at(template)`, so it starts the template in the caller's view, never part
  of a later definition.
- If the target can't start, the result is `Refused` with a reason. The caller records it and
  continues, so it never hangs. Only a lack of space for the input or the key raises `Busy`.
- A chain of causes is at most `CAUSE_DEPTH` long, which ends any loop that a user creates.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, NamedTuple

import msgspec

from actors import limits
from actors.core.dag import NotBegun, stop, trigger
from actors.core.job import KeyUse, accept, cancel
from actors.core.job.origin.input import with_input
from actors.core.job.stopping.end_causes import sentence
from actors.core.job.waiting.rates import lack_of_permits
from actors.core.python.own_keys import hidden_from_schema
from actors.core.records.content import lack_of_space
from actors.core.security.sign_ins import continues
from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.errors import Busy, InvalidInput, TooLarge
from actors.model import keys
from actors.model.cause import Cause
from actors.model.idempotency import hash_key
from actors.model.job import TERMINAL
from actors.model.run import RUN_TERMINAL
from actors.model.run_changes import RunChanges
from actors.model.spec import JobSpec
from actors.model.target import Target

Adaptation = Callable[[JobSpec], JobSpec]


def unchanged(spec: JobSpec) -> JobSpec:
    """The adaptation that changes nothing."""
    return spec


class Refused(NamedTuple):
    """Nothing starts. `reason`: `cause_depth`, `no_template`, `input`, `duplicate`, `busy`.

    Of a pipeline: `pipeline` (there is none), `inputs`, `busy` (there are too many runs).
    """

    reason: str
    detail: str


def start(
    view: View,
    target: Target,
    *,
    new_id: str,
    cause: Cause,
    given_input: Any = None,
    now_ms: int,
    principal: str,
    trace: str = "",
    date: str = "",
    caller: str = "",
    override: Adaptation = unchanged,
    adapt: Adaptation = unchanged,
) -> Txn | Refused:
    """Return the transaction that starts a target, or why it can't start.

    `given_input` is its input; None leaves the template's own. `new_id` is the id of the job or run
    to be, `principal` the token that answers for it, `trace` the traceparent that it goes on.
    `date` replaces its own date. `override` changes a job's template before it gets its input, and
    `adapt` its spec at the end. Raises Busy while the store has no room for it.
    """
    if refused := too_deep(cause):
        return refused
    origin: dict[str, Any] = {
        "cause": cause,
        "principal": principal,
        "trace": trace,
        "date": date,
        "caller": caller,
    }
    if target.kind == "pipeline":
        name = target.name
        begun = trigger(view, name, run_id=new_id, inputs=given_input, now_ms=now_ms, **origin)
        return Refused(begun.reason, begun.detail) if isinstance(begun, NotBegun) else begun
    key = keys.template(target.name)
    if (template := view.get(key)) is None:
        return Refused("no_template", f"there is no {key}")
    overridden = _with_record(override(template.record), cause, given_input)
    is_checked = overridden.type == "python" and overridden.input_schema is not None
    if is_checked and (hidden := hidden_from_schema(given_input, overridden.input)):
        return Refused("input", hidden)
    try:
        spec = with_input(overridden, given_input)
    except InvalidInput as error:
        return Refused("input", error.message)
    uses = _own_key(spec)
    if known := _made_before(view, uses, now_ms):
        user = known if _may_see(view, caller, known) else "another job"
        return Refused("duplicate", f"the idempotency key was already used by {user}")
    if busy := _lack_of_room(view, spec):
        raise busy
    try:
        txn = accept(
            view, adapt(spec), new_id, now_ms=now_ms, body_hash="", idempotency=uses, **origin
        )
    except TooLarge as error:
        return Refused("input", error.message)
    return msgspec.structs.replace(txn, checks=(*txn.checks, at(key, template.revision)))


def _with_record(spec: JobSpec, cause: Cause, given_input: Any) -> JobSpec:
    """Give a scheduled job its record of changes."""
    if spec.changes is None and cause.kind in ("schedule", "backfill"):
        changes = RunChanges(whole_input=given_input is not None)
        return msgspec.structs.replace(spec, changes=changes)
    return spec


def shortage(view: View, target: Target) -> str:
    """Return the lack of space for which a target's events may have to wait, or ""."""
    template = view.get(keys.template(target.name)) if target.kind == "job" else None
    if template is not None and (busy := _lack_of_room(view, template.record)):
        return f"{busy.message}; {busy.remedy}"
    if template is not None and (busy := lack_of_permits(view, template.record)):
        return f"{busy.message}. {busy.remedy}"
    if busy := lack_of_space(view):
        return f"{busy.message}, so a large event holds up all later events. {busy.remedy}"
    return ""


def too_deep(cause: Cause) -> Refused | None:
    """Return why nothing starts for a cause whose chain is too long."""
    if cause.depth <= limits.CAUSE_DEPTH:
        return None
    detail = (
        f"the chain of causes is longer than CAUSE_DEPTH ({limits.CAUSE_DEPTH}), which suggests a "
        "loop"
    )
    return Refused("cause_depth", detail)


def is_open(view: View, target: Target, started: str) -> bool:
    """Return whether the job or run that a target started has not ended."""
    if target.kind == "pipeline":
        run = view.get(keys.run(started))
        return run is not None and run.record.state not in RUN_TERMINAL
    entry = view.get(keys.job(started))
    return entry is not None and entry.record.state not in TERMINAL


def end(view: View, target: Target, started: str, now_ms: int) -> Txn | None:
    """Return what asks for the end of a job or run that a target started, None when it has."""
    if target.kind == "pipeline":
        return stop(view, started, sentence("next_run"), now_ms, cause="next_run")
    return cancel(view, started, sentence("next_run"), now_ms, cause="next_run")


def _own_key(spec: JobSpec) -> list[KeyUse]:
    if spec.idempotency_key is None:
        return []
    return [KeyUse("spec", hash_key(spec.idempotency_key), spec.idempotency_ttl_ms)]


def _made_before(view: View, uses: list[KeyUse], now_ms: int) -> str:
    """Return what one of these keys has made and still stands for, "" for nothing."""
    for use in uses:
        held = view.get(keys.idempotency(use.owner, use.key_hash))
        if held is not None and held.record.expires_ms > now_ms:
            return held.record.made
    return ""


def _may_see(view: View, caller: str, job_id: str) -> bool:
    """A narrow token, the `caller`, learns only of its own jobs."""
    job = view.get(keys.job(job_id))
    return not caller or (job is not None and continues(view, caller, job.record.caller))


def _lack_of_room(view: View, spec: JobSpec) -> Busy | None:
    """Return the error for a job whose key the store has no room for."""
    most = limits.TRIGGERED_IDEMPOTENCY_KEYS
    if spec.idempotency_key is None or view.count("idempotency/spec/") < most:
        return None
    return Busy(
        f"specs have {most} idempotency keys in use (TRIGGERED_IDEMPOTENCY_KEYS)",
        remedy="wait for older keys to expire, and give keys a shorter `ttl`",
    )
