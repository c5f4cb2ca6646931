"""Store and delete the classes and schedules of an app. Their label says which app owns them."""

from __future__ import annotations

from collections.abc import Iterator

from msgspec.structs import replace

from actors.core.job import cancel
from actors.core.job.files import put_template, remove_template
from actors.core.job_schedule import schedule_job
from actors.core.python.app_name import APP
from actors.core.registration import unregistered
from actors.core.schedule import delete_schedule
from actors.core.server.status import find_server
from actors.core.store.txn import Txn, as_read, merged
from actors.core.store.view import View
from actors.core.trigger.definition import define_trigger, no_schedule, remove_trigger
from actors.errors import Conflict
from actors.model import keys
from actors.model.spec import JobSpec, Trigger
from actors.model.target import Target
from actors.model.trigger import TriggerRecord


def store(view: View, app: str, spec: JobSpec, principal: str, now_ms: int) -> Txn:
    """Return the transaction that stores a class or a schedule. Raises Conflict, Busy, NotFound."""
    name, spec = spec.name, replace(spec, labels=spec.labels | {APP: app})
    if (old := view.get(keys.template(name))) and old.record.labels.get(APP) != app:
        raise Conflict(
            f"{name} exists, but doesn't belong to the app {app}",
            remedy="Delete it, or choose another name.",
        )
    if spec.trigger.recurrence is not None:
        return schedule_job(view, spec, principal, now_ms)
    record = TriggerRecord(
        principal=principal,
        created_ms=now_ms,
        updated_ms=now_ms,
        target=Target("job", name),
        serve=spec.trigger.serve,
    )
    free = unregistered(view, name), no_schedule(view, name), as_read(view, keys.template(name))
    template = put_template(view, name, replace(spec, trigger=Trigger()))
    trigger, old_server = Txn(*define_trigger(view, name, record)), find_server(view, name)
    is_same = old_server is not None and old_server.source == record.serve and not template.ops
    stop = None if is_same else _stop(view, name, now_ms)
    return merged(now_ms, Txn(free, ()), trigger, Txn(*template), stop)


def owned(view: View, app: str) -> Iterator[str]:
    """Yield the names of an app's classes and schedules."""
    for key, template in view.scan(keys.template(f"{app}-")):
        name = keys.last(key)
        is_defined = view.get(keys.schedule(name)) or find_server(view, name)
        if is_defined and template.record.labels.get(APP) == app:
            yield name


def remove(view: View, name: str, now_ms: int) -> Txn:
    """Return the transaction that deletes one of the `owned` definitions."""
    if view.get(keys.schedule(name)):
        template = Txn((), remove_template(view, name))
        return merged(now_ms, Txn(*delete_schedule(view, name)), template)
    return merged(now_ms, Txn(*remove_trigger(view, name)), _stop(view, name, now_ms))


def _stop(view: View, name: str, now_ms: int) -> Txn | None:
    """By itself, an outdated server would go on until its traffic pauses."""
    if (server := find_server(view, name)) is None or server.work is None:
        return None
    return cancel(view, server.work.job_id, "the class was deployed again, or deleted", now_ms)
