"""Enforce rate limits with permits that outlive their attempts, which gives a sliding window.

Rules:
- Every claim takes a permit, including the claim of a retry, a requeue or a task. The attempt
  doesn't own this permit, so finishing, deleting or evicting its job doesn't free it.
- The job controller sets the permit's expiry when it sees the committed claim. So neither a slow
  commit nor the claimant's clock can shorten the window.
- The controller deletes the permit when it expires. Both steps check `at(permit)`, because the next
  claim reuses the key.

Each start costs two more commits, which lengthen each window a little, so very short windows don't
reach their full rate. A token bucket needs only one record, but all claims would conflict on it,
and a burst followed by its refill exceeds the limit within one window.
"""

from __future__ import annotations

from msgspec.structs import replace

from actors import limits
from actors.core.job.waiting import permits
from actors.core.job.work import put
from actors.core.store.txn import Txn, at
from actors.core.store.view import Entry, View
from actors.errors import Busy
from actors.model import keys
from actors.model.job import Permit
from actors.model.spec import Concurrency, JobSpec


def due_at(permit: Permit) -> int | None:
    """Return when the controller must act on a permit. For a new permit, that is at once."""
    return permit.expires_ms if permit.per_ms else None


def due(key: str, entry: Entry[Permit], now_ms: int) -> Txn | None:
    """Return the transaction that sets a permit's expiry or deletes the permit."""
    permit, checks = entry.record, (at(key, entry.revision),)
    if not permit.per_ms or now_ms < permit.expires_ms:
        return None
    if permit.expires_ms:
        return Txn(checks, ((key, None),), now_ms=now_ms)
    dated = replace(permit, expires_ms=now_ms + permit.per_ms)
    return Txn(checks, (put(key, dated),), now_ms=now_ms)


def next_start_ms(view: View, full: Concurrency) -> int | None:
    """Return when a full rate limit allows another start, or None if that isn't known yet."""
    expiries = [permit.expires_ms for permit in permits.holders(view, full)]
    return sorted(expiries, key=lambda time_ms: (not time_ms, time_ms))[-full.max] or None


def lack_of_permits(view: View, spec: JobSpec) -> Busy | None:
    """Return the error for a new job with a rate limit, if the store holds too many permits."""
    if spec.batch or spec.server:
        return None  # their triggers have fixed keys, so `max` bounds their permits
    if spec.has_rate_limit and view.count(keys.PERMITS) >= limits.RATE_PERMITS:
        return Busy(
            f"rate limits are already counting {limits.RATE_PERMITS} starts (RATE_PERMITS)",
            remedy="Wait for their windows to pass. Use fewer distinct keys, or a shorter `per`.",
        )
    return None
