"""Note the events that leave no job or run behind, in the record of their trigger or hook.

The transaction that gives an event up also counts it, so health counts each exactly once.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final, TypeVar

from msgspec.structs import replace

from actors import limits
from actors.core.store.view import View
from actors.core.trigger.health_subject import subject_of
from actors.model.health import FailedEvent, FailedEvents, HealthFinding, shortened
from actors.model.hook import HookRecord
from actors.model.trigger import TriggerRecord

_Record = TypeVar("_Record", bound=TriggerRecord | HookRecord)
_DETAIL_CHARS: Final = 200  # so that a full list fits into a record beside its spec


def refusal_finding(refusal: str, at_ms: int) -> HealthFinding | None:
    """Return the finding for a refused event, or None if it merely repeats an idempotency key."""
    if refusal.startswith("duplicate"):
        return None
    return HealthFinding("missed", at_ms, f"an event could not start a run ({refusal})")


def with_failed_events(
    view: View, key: str, record: _Record, events: Sequence[FailedEvent]
) -> _Record:
    """Return a record with further failed events."""
    if not events:
        return record
    subject, before = subject_of(view, key), record.failed_events
    if before is None or before.subject != subject:
        before = FailedEvents(subject, events[0].finding.at_ms)
    added = (replace(each, finding=shortened(each.finding, _DETAIL_CHARS)) for each in events)
    newest = (*before.newest, *added)[-limits.HEALTH_FAILED_RUNS :]
    after = replace(before, count=before.count + len(events), newest=newest)
    return replace(record, failed_events=after)
