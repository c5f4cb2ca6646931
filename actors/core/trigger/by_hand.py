"""Start a trigger's job or run for a person, who answers for it instead of the trigger's token."""

from __future__ import annotations

from typing import Any

from msgspec.structs import replace

from actors.core.store.txn import Txn, at, with_checks
from actors.core.store.view import View
from actors.core.trigger.definition import find_trigger
from actors.core.trigger.start import Adaptation, Refused, start
from actors.errors import Conflict
from actors.model import keys
from actors.model.cause import Cause
from actors.model.spec import JobSpec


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
) -> Txn | Refused:
    """Return the transaction that starts a trigger's target now. Raises NotFound, Conflict.

    `cause` is the job that made the request, or None for a person.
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
        override=for_person,
    )
    return made if isinstance(made, Refused) else with_checks(made, (at(key, entry.revision),))
