"""Time buckets of job ids, which keep an id from being accepted again after eviction.

Rules:
- An id belongs to a 10-second ("fine") bucket and a one-hour bucket. The time in the id determines
  both, not the time of acceptance.
- Accepting a job checks that neither bucket is closed, and jobs are evicted only from closed
  buckets. So a late duplicate of a submission conflicts, even if the job's record is gone.
- The current bucket is never closed.
- The transaction that writes an hour's key also deletes that hour's fine keys, so a closed bucket
  never appears open at any revision.
- Hour keys are kept for `CLOSED_HOURS_KEEP_S`. The API never gives a new job an id that old.
"""

from __future__ import annotations

from functools import lru_cache
from itertools import islice
from typing import Final

from actors import limits
from actors.core.store.state import State
from actors.core.store.txn import Txn, absent, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.ids import id_time_ms, make_id

FINE_MS: Final = 10_000
HOUR_MS: Final = 3_600_000
_RECENT: Final = 8  # keys of buckets: each accept names the present ones


def buckets_of(job_id: str) -> tuple[str, str]:
    """Return the keys of an id's two buckets, fine then hour."""
    minted = id_time_ms(job_id)
    return _fine(minted // FINE_MS), _hour(minted // HOUR_MS)


def is_closed(view: View, job_id: str) -> bool:
    """Return whether an id's bucket is closed: a door mints no such id, an eviction needs it."""
    return any(view.get(bucket) is not None for bucket in buckets_of(job_id))


def open_from_ms(view: View, time_ms: int) -> int:
    """Return the first moment from this one on that an id may be minted at.

    That is now, but for a clock that was set back into times which are closed already.
    """
    while True:
        if view.get(_hour(time_ms // HOUR_MS)) is not None:
            time_ms = (time_ms // HOUR_MS + 1) * HOUR_MS
        elif view.get(_fine(time_ms // FINE_MS)) is not None:
            time_ms = (time_ms // FINE_MS + 1) * FINE_MS
        else:
            return time_ms


def evicted_before_ms(state: State, now_ms: int, began_ms: int) -> int:
    """Return a time that is later than every evicted id, or 0 if there is no sign of an eviction.

    Old buckets are forgotten, which matters if the store `began_ms` that long ago.
    """
    forgotten_ms = now_ms - limits.CLOSED_HOURS_KEEP_S * 1000
    ends_ms = [forgotten_ms if began_ms < forgotten_ms else 0]
    for kind, length_ms in (("s", FINE_MS), ("h", HOUR_MS)):
        for key, _ in islice(state.newest(keys.closed(kind)), 1):
            ends_ms.append((_parse(key)[1] + 1) * length_ms)
    return max(ends_ms)


def mint(view: View, now_ms: int, random80: int) -> str:
    """Return a new id in a bucket that is open."""
    return make_id(open_from_ms(view, now_ms), random80)


def is_over(job_id: str, now_ms: int) -> bool:
    """Return whether an id's fine bucket is past and may be closed."""
    return now_ms // FINE_MS > id_time_ms(job_id) // FINE_MS


def close(job_ids: list[str], now_ms: int) -> Txn:
    """Close the fine buckets of these ids; each is past and open in the caller's view."""
    assert all(is_over(job_id, now_ms) for job_id in job_ids), "a running bucket stays open"
    fine = sorted({buckets_of(job_id)[0] for job_id in job_ids})
    return Txn(
        checks=tuple(absent(key) for key in fine),
        ops=tuple((key, encode(True)) for key in fine),
        now_ms=now_ms,
    )


def due_at(key: str) -> int:
    """When a `closed/` key is due: a fine one to go into its hour, an hour's key to be dropped."""
    kind, number = _parse(key)
    if kind == "s":
        hour_end = (number * FINE_MS // HOUR_MS + 1) * HOUR_MS
        return hour_end + limits.TERMINAL_KEEP_S * 1000
    return (number + 1) * HOUR_MS + limits.CLOSED_HOURS_KEEP_S * 1000


def compact(view: View, key: str, now_ms: int) -> Txn | None:
    """Put a fine key's hour key and delete the hour's fine keys, or drop an old hour's key."""
    entry = view.get(key)
    if entry is None or now_ms < due_at(key):
        return None
    kind, number = _parse(key)
    if kind == "h":
        return Txn(checks=(at(key, entry.revision),), ops=((key, None),), now_ms=now_ms)
    hour = number * FINE_MS // HOUR_MS
    first = hour * HOUR_MS // FINE_MS
    fine = [_fine(n) for n in range(first, first + HOUR_MS // FINE_MS)]
    hour_key, gone = _hour(hour), tuple((k, None) for k in fine if view.get(k) is not None)
    if view.get(hour_key) is not None:  # a fine key that was put beside its hour's key
        return Txn(checks=(at(key, entry.revision),), ops=gone, now_ms=now_ms)
    return Txn(checks=(absent(hour_key),), ops=((hour_key, encode(True)), *gone), now_ms=now_ms)


@lru_cache(_RECENT)
def _fine(number: int) -> str:
    return keys.closed(f"s{number:012d}")


@lru_cache(_RECENT)
def _hour(number: int) -> str:
    return keys.closed(f"h{number:08d}")


def _parse(key: str) -> tuple[str, int]:
    bucket = keys.last(key)
    return bucket[0], int(bucket[1:])
