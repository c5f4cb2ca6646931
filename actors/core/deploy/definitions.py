"""Store and delete the classes and schedules of an app. Their label says which app owns them."""

from __future__ import annotations

from collections.abc import Iterator

from msgspec.structs import replace

from actors.core.define.define import define
from actors.core.define.removal import remove_definition
from actors.core.define.request import App, DefineRequest
from actors.core.job import cancel
from actors.core.python.app_name import APP
from actors.core.server.status import find_server
from actors.core.store.txn import Txn, merged
from actors.core.store.view import View
from actors.model import keys
from actors.model.saved_place import Saver
from actors.model.spec import JobSpec


def store(view: View, app: str, spec: JobSpec, principal: str, now_ms: int, saver: Saver) -> Txn:
    """Return the transaction that stores a class or a schedule. Raises Conflict, Busy, NotFound."""
    name, spec = spec.name, replace(spec, labels=spec.labels | {APP: app})
    request = DefineRequest.of_job(spec, principal, App(app))._replace(saver=saver)
    txn = define(view, request, now_ms).txn
    server = find_server(view, name)
    has_same_job = keys.template(name) not in dict(txn.ops)
    if server is not None and server.source == spec.trigger.serve and has_same_job:
        return txn
    return _with_stop(view, name, txn)


def owned(view: View, app: str) -> Iterator[str]:
    """Yield the names of an app's classes and schedules."""
    for key, template in view.scan(keys.template(f"{app}-")):
        name = keys.last(key)
        is_defined = view.get(keys.schedule(name)) or find_server(view, name)
        if is_defined and template.record.labels.get(APP) == app:
            yield name


def key_of(view: View, name: str) -> str:
    """Return the key of one of the `owned` definitions."""
    return keys.schedule(name) if view.get(keys.schedule(name)) else keys.trigger(name)


def remove(view: View, name: str, now_ms: int) -> Txn:
    """Return the transaction that deletes one of the `owned` definitions."""
    return _with_stop(view, name, remove_definition(view, key_of(view, name), now_ms))


def _with_stop(view: View, name: str, txn: Txn) -> Txn:
    """By itself, an outdated server would go on until its traffic pauses."""
    if (server := find_server(view, name)) is None or server.work is None:
        return txn
    job_id = server.work.job_id
    if keys.job(job_id) in dict(txn.ops):  # it hadn't started, and is cancelled with its trigger
        return txn
    stop = cancel(view, job_id, "the class was deployed again, or deleted", txn.now_ms)
    return merged(txn.now_ms, txn, stop)
