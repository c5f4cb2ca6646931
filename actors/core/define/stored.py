"""Read a stored definition by its key. A pipeline and its own schedule or trigger are one."""

from __future__ import annotations

from typing import Final

from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.hook import HookRecord
from actors.model.schedule import Schedule
from actors.model.trigger import TriggerRecord

OF_PIPELINE: Final = "of the pipeline"  # in the spec of a trigger that is part of its pipeline
Starter = Schedule | TriggerRecord
Counting = Schedule | TriggerRecord | HookRecord  # each run rewrites these records


def definition_of(view: View, key: str) -> str:
    """Return the key of the definition to which a record belongs, or "" if there is no record."""
    entry = view.get(key)
    if entry is None:
        return ""
    record = entry.record
    if isinstance(record, Schedule) and record.target.kind == "pipeline":
        return keys.pipeline(keys.last(key))
    if isinstance(record, TriggerRecord) and OF_PIPELINE in record.spec:
        return keys.pipeline(keys.last(key))
    return key


def is_defined(view: View, key: str) -> bool:
    """Return whether a key has a definition of its own, and not just a part of a pipeline."""
    return definition_of(view, key) == key


def starters_of(view: View, key: str) -> dict[str, Starter]:
    """Return the schedule and the trigger of a definition, as far as it has them."""
    found: dict[str, Starter] = {}
    for part in (keys.schedule(keys.last(key)), keys.trigger(keys.last(key))):
        entry = view.get(part)
        if entry and isinstance(entry.record, Starter) and definition_of(view, part) == key:
            found[part] = entry.record
    return found


def is_paused(view: View, key: str) -> bool:
    """Return whether a definition is paused."""
    return any(starter.paused for starter in starters_of(view, key).values())


def is_unedited_since(entry: Entry[object], revision: int) -> bool:
    """Return whether only runs and pauses are known to have changed a record after a revision."""
    if not isinstance(entry.record, Counting):
        return False
    return 0 < entry.record.defined_after < revision <= entry.revision
