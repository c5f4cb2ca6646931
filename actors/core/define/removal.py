"""Delete a definition with everything that belongs to it. Work that it has started continues."""

from __future__ import annotations

from actors.core.define.pipelines import remove_pipeline
from actors.core.define.projects import forget_project
from actors.core.job.files.file_sets import remove_template
from actors.core.schedule import delete_schedule
from actors.core.store.txn import Txn, merged
from actors.core.store.view import View
from actors.core.trigger.definition import cancel_unstarted, remove_hook, remove_trigger
from actors.model import keys


def remove_definition(view: View, key: str, now_ms: int) -> Txn:
    """Return the transaction that deletes a definition, but no registration. Raises NotFound."""
    return merged(now_ms, _remove_records(view, key, now_ms), forget_project(view, key))


def _remove_records(view: View, key: str, now_ms: int) -> Txn:
    kind, name = keys.kind(key), keys.last(key)
    if kind == "schedule":
        template = Txn((), remove_template(view, name))
        return merged(now_ms, Txn(*delete_schedule(view, name)), template)
    if kind == "trigger":
        server_job = cancel_unstarted(view, name, now_ms)
        return merged(now_ms, Txn(*remove_trigger(view, name)), server_job)
    if kind == "pipeline":
        return remove_pipeline(view, name, now_ms)
    return merged(now_ms, Txn(*remove_hook(view, name)))
