"""Cancel the calls that a cancelled or timed-out attempt has submitted and was waiting for.

Rules:
- Only the attempt's node knows those waits, so its slot cancels the calls, before it records the
  attempt's end. The next attempt thus never meets them in the queue.
- A function that is being stopped waits a moment for each call that it holds, so those count too.
- An attempt that is interrupted or lost cancels nothing.
- A durable function's children stay until it finishes (`owner.py`), for its next attempt.
"""

from __future__ import annotations

from collections.abc import Iterator
from itertools import islice
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.job.finish import Ending
from actors.core.job.stopping.cancel import cancel
from actors.core.job.stopping.stop_reasons import TOTAL_TIMEOUT
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.core.text.taken_calls import taken_along, why_taken_along
from actors.model import keys
from actors.model.job import Job

_TIMEOUTS: Final = ("timeout", "idle_timeout", TOTAL_TIMEOUT)
_PER_TXN: Final = 64


class Awaited(NamedTuple):
    """The ids of the jobs for which an attempt waited, and words for the first and its delay."""

    jobs: tuple[str, ...] = ()
    text: str = ""


def abandons_calls(ending: Ending) -> bool:
    """Return whether an attempt was cancelled or has timed out."""
    return ending.outcome == "cancelled" or (
        ending.outcome == "failed" and ending.reason in _TIMEOUTS
    )


def cancel_awaited(view: View, attempt: str, awaited: Awaited, now_ms: int) -> Txn | None:
    """Return the next transaction that cancels an attempt's own calls, or None if none is left."""
    text = why_taken_along(keys.attempt_parts(attempt)[0])
    own = _own_calls(view, attempt, awaited)
    # The queued calls go first, or they would get the freed slots.
    queued_first = sorted(own, key=lambda each: each[1].state == "running")
    cancels = (cancel(view, job_id, text, now_ms) for job_id, _ in queued_first)
    if not (txns := list(islice(filter(None, cancels), _PER_TXN))):
        return None
    return Txn(
        checks=tuple(check for txn in txns for check in txn.checks),
        ops=tuple(op for txn in txns for op in txn.ops),
        events=tuple(event for txn in txns for event in txn.events),
        now_ms=now_ms,
    )


def _own_calls(view: View, attempt: str, awaited: Awaited) -> Iterator[tuple[str, Job]]:
    for job_id in awaited.jobs:
        entry = view.get(keys.job(job_id))
        if entry and entry.record.submitter == attempt and not entry.record.parent:
            yield job_id, entry.record


def naming_calls(view: View, attempt: str, awaited: Awaited, ending: Ending) -> Ending:
    """Name the cancelled calls in an ending. A timeout's cause is its awaited call, not a guess."""
    parts, parent_id = [], keys.attempt_parts(attempt)[0]
    if awaited.text and ending.reason in _TIMEOUTS:
        parts.append(f"{ending.reason} while it waited for {awaited.text}")
    calls, why = _own_calls(view, attempt, awaited), why_taken_along(parent_id)
    if names := [call.name for _, call in calls if why in call.cancel_reason]:
        parent = view.get(keys.job(parent_id))
        is_function = parent is not None and parent.record.type == "python"
        parts.append(taken_along(names, can_detach=is_function))
    return replace(ending, detail="; ".join(parts), names_call=True) if parts else ending
