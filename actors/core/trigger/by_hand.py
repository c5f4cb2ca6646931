"""Start a trigger's job or run on request, instead of for an event."""

from __future__ import annotations

from typing import Any

from msgspec.structs import replace

from actors.core.dag import NotBegun
from actors.core.dag.narrow import seated
from actors.core.job.origin.input import input_problems
from actors.core.store.txn import Txn, at, with_checks
from actors.core.store.view import View
from actors.core.trigger.definition import find_trigger
from actors.core.trigger.start import Adaptation, Refused, start
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.cause import Cause
from actors.model.spec import JobSpec
from actors.model.target import Target
from actors.model.trigger import TriggerRecord


def fire_trigger(
    view: View,
    name: str,
    *,
    new_id: str,
    now_ms: int,
    principal: str,
    given_input: Any,
    override: Adaptation,
    cause: Cause | None,
    trace: str,
    caller: str = "",
) -> Txn | Refused:
    """Return the transaction that starts a trigger's target now. Raises NotFound, Conflict.

    The work acts as `principal`. `cause` is the job that made the request, or None for a person.
    """
    key, entry = keys.trigger(name), find_trigger(view, name)
    record = entry.record
    if record.target is None or record.serve is not None:
        raise Conflict(
            f"the trigger {name} has no job that can run by itself", remedy="Send it a request."
        )
    if record.is_manual and record.paused:
        raise Conflict(
            f"the saved job {name} is paused", remedy=f"Run `jobctl resume {name}` first."
        )
    template = view.get(keys.template(name)) if record.target.kind == "job" else None
    if given_input is None and template and template.record.input_schema is not None:
        given_input = template.record.input if template.record.has_input else {}  # so it is checked

    def for_person(spec: JobSpec) -> JobSpec:
        """Only a manual job's idempotency key is meant for people, not for repeated events."""
        return override(spec if record.is_manual else replace(spec, idempotency_key=None))

    made = start(
        view,
        record.target,
        new_id=new_id,
        cause=cause or Cause("request", key),
        given_input=given_input,
        now_ms=now_ms,
        principal=principal,
        trace=trace,
        caller=caller,
        override=for_person,
    )
    return made if isinstance(made, Refused) else with_checks(made, (at(key, entry.revision),))


def fire_for_narrow_token(
    view: View, name: str, *, new_id: str, principal: str, own_input: Any, **request: Any
) -> Txn | Refused:
    """Like `fire_trigger`, under the rules for a narrow token's pipeline runs (`dag/narrow.py`).

    `own_input` is the part of the job's input that the token has sent.
    """
    owner = find_saved_job(view, name).principal
    txn = fire_trigger(view, name, new_id=new_id, principal=owner, caller=principal, **request)
    if isinstance(txn, Refused):
        return _without_saved_input(view, name, txn, own_input, request["given_input"])
    with_seat = seated(view, txn, principal, new_id)
    return Refused(*with_seat) if isinstance(with_seat, NotBegun) else with_seat


def _without_saved_input(view: View, name: str, refused: Refused, own: Any, whole: Any) -> Refused:
    """A schema's message quotes the input, so keep it only if the token's own part causes it."""
    if refused.reason != "input" or (template := view.get(keys.template(name))) is None:
        return refused
    saved = template.record
    of_whole = input_problems(saved, saved.input if whole is None else whole)
    if refused.detail in set(of_whole) - set(input_problems(saved, {} if own is None else own)):
        return Refused("input", "together with the saved input, this input doesn't fit the schema")
    return refused


def saved_job(view: View, name: str) -> TriggerRecord | None:
    """Return the trigger of a job with `trigger: manual`, which the grant `job/NAME` can start."""
    entry = view.get(keys.trigger(name))
    if entry is None or not entry.record.is_manual or entry.record.target != Target("job", name):
        return None
    return entry.record


def find_saved_job(view: View, name: str) -> TriggerRecord:
    """Like `saved_job`. Raises NotFound, which says nothing about other definitions."""
    if (record := saved_job(view, name)) is None:
        raise NotFound(
            f"there is no saved job {name}",
            remedy="The grant job/NAME starts only a job with `trigger: manual`.",
        )
    return record
