"""Count the hours in which each node was up, because only those use up a default age.

The hours are in the store, so they outlast restarts, and every node arrives at the same dates.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterable
from typing import Final

from actors import limits
from actors.core.job.work import put
from actors.core.records.retention_policy import Age, policy_of, stays_when_overdue
from actors.core.store.txn import Txn, as_read
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Job, Task
from actors.model.job_files import ArtifactRecord
from actors.model.keeping import Uptime

HOUR_MS: Final = 3_600_000


def _up_since_ms(view: View, node: str, since_ms: int) -> int:
    """Return for how long a node has at least been up since a time, up to the longest default."""
    entry = view.get(keys.uptime(node))
    ends = entry.record.hours if entry is not None else ()
    return max(0, len(ends) - bisect_right(ends, since_ms) - 1) * HOUR_MS


def postponed_ms(view: View, nodes: Iterable[str], since_ms: int, due_ms: int, now_ms: int) -> int:
    """Return when one of these nodes will have been up for the time from `since_ms` to `due_ms`."""
    age_ms = min(due_ms - since_ms, limits.FINISHED_KEEP_S * 1000)
    left_ms = min((age_ms - _up_since_ms(view, each, since_ms) for each in nodes), default=0)
    if left_ms <= 0:
        return due_ms
    return max(due_ms, now_ms + max(1, left_ms - 2 * HOUR_MS))  # the first and the current hour


def away_ms(view: View, record: ArtifactRecord, nodes: Iterable[str], now_ms: int) -> int:
    """Return for how long some nodes have been away with artifacts that are still promised."""
    since_ms = record.created_ms + record.away_ms
    up_ms = max((_up_since_ms(view, node, since_ms) for node in nodes), default=0)
    if up_ms >= limits.ARTIFACT_KEEP_S * 1000:
        return record.away_ms
    return record.away_ms + max(0, now_ms - since_ms - up_ms - 2 * HOUR_MS)


def promised_ms(view: View, record: Job | Task, ended_ms: int, age: Age, now_ms: int) -> int:
    """Return when an age of the policy ends for costly work, which the node in `record` ran."""
    policy = policy_of(view)
    due_ms: int = ended_ms + getattr(policy, age)
    if not stays_when_overdue(policy, age, ended_ms):
        return due_ms
    return postponed_ms(view, [each.node for each in record.last[-1:]], ended_ms, due_ms, now_ms)


def add_hours(view: View, node: str, hours: int, now_ms: int) -> Txn:
    """Return the transaction that records the hours of a node that have just ended."""
    key, most = keys.uptime(node), limits.FINISHED_KEEP_S * 1000 // HOUR_MS + 1
    earlier = entry.record.hours if (entry := view.get(key)) is not None else ()
    new = (now_ms - back * HOUR_MS for back in range(min(hours, most)))
    ends = sorted([*(min(each, now_ms) for each in earlier), *new])  # the clock may have been ahead
    return Txn((as_read(view, key),), (put(key, Uptime(tuple(ends[-most:]))),), now_ms=now_ms)
