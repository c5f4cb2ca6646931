"""Find the subject whose health a definition has (`actors/core/health`)."""

from __future__ import annotations

from actors.core.store.view import View
from actors.model import keys
from actors.model.hook import HookRecord
from actors.model.schedule import Schedule
from actors.model.trigger import TriggerRecord


def subject_of(view: View, key: str) -> str:
    """Return a definition's subject. A pipeline shares its health with whatever starts it.

    Once the pipeline has been deleted, a trigger or a hook has its own.
    """
    entry = view.get(key)
    if entry is not None and isinstance(entry.record, Schedule | TriggerRecord | HookRecord):
        target = entry.record.target
        if (
            target is not None
            and target.kind == "pipeline"
            and view.get(keys.pipeline(target.name))
        ):
            return keys.pipeline(target.name)
    return key
