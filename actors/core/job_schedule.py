"""Store a job spec with a recurring trigger as a schedule, and as the template of its jobs."""

from __future__ import annotations

from msgspec.structs import replace

from actors.core.job.files import put_template
from actors.core.registration import unregistered
from actors.core.schedule import define_schedule
from actors.core.store.txn import Txn, absent, as_read
from actors.core.store.view import View
from actors.errors import Conflict
from actors.model import keys
from actors.model.spec import JobSpec, Trigger
from actors.model.target import Target


def schedule_job(view: View, spec: JobSpec, principal: str, now_ms: int) -> Txn:
    """Return the transaction, which has no ops if nothing changes. Raises Conflict, Busy."""
    name, recurrence = spec.name, spec.trigger.recurrence
    assert recurrence is not None, "the spec has a recurring trigger"
    free = unregistered(view, name), absent(keys.trigger(name)), as_read(view, keys.template(name))
    held, put = put_template(view, name, replace(spec, trigger=Trigger()))
    checks, ops, events = define_schedule(
        view,
        name,
        recurrence,
        Target("job", name),
        now_ms=now_ms,
        principal=principal,
        takes_over=bool(put),
    )
    if view.get(keys.trigger(name)) is not None:
        raise Conflict(
            f"{name} is a trigger", remedy="delete it first, or choose another name for the job"
        )
    return Txn((*checks, *held, *free), (*ops, *put), events, now_ms=now_ms)
