"""Cancel the calls that a cancelled or timed-out attempt has submitted and was waiting for.

Rules:
- Only the attempt's node knows those waits, so its slot cancels the calls, before it records the
  attempt's end. The next attempt thus never meets them in the queue.
- An attempt that is interrupted or lost cancels nothing.
- A durable function's children stay until it finishes (`owner.py`), for its next attempt.
"""

from __future__ import annotations

from itertools import islice
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.job.cancel import cancel
from actors.core.job.finish import Ending
from actors.core.job.stop_reasons import TOTAL_TIMEOUT
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.model import keys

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
    text = f"job {keys.attempt_parts(attempt)[0]}, which waited for it, was stopped"
    entries = ((job_id, view.get(keys.job(job_id))) for job_id in awaited.jobs)
    own = (
        (job_id, entry.record.state == "running")
        for job_id, entry in entries
        if entry and entry.record.submitter == attempt and not entry.record.parent
    )
    queued_first = sorted(own, key=lambda each: each[1])  # or they would get the freed slots
    cancels = (cancel(view, job_id, text, now_ms) for job_id, _ in queued_first)
    if not (txns := list(islice(filter(None, cancels), _PER_TXN))):
        return None
    return Txn(
        checks=tuple(check for txn in txns for check in txn.checks),
        ops=tuple(op for txn in txns for op in txn.ops),
        events=tuple(event for txn in txns for event in txn.events),
        now_ms=now_ms,
    )


def naming_awaited(ending: Ending, awaited: Awaited) -> Ending:
    """Return the ending of a timeout with the awaited call as its cause, instead of a guess."""
    if not awaited.text or ending.reason not in _TIMEOUTS:
        return ending
    detail = f"{ending.reason} while it waited for {awaited.text}"
    return replace(ending, detail=detail, names_call=True)
