"""Remember the jobs and runs whose failure `jobctl` has shown.

A finished job's own record never changes, so one record has the ids of the latest of these.
"""

from __future__ import annotations

from actors import limits
from actors.core.store.txn import Txn, absent, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.health import SeenJobs


def is_seen(view: View, key: str) -> bool:
    """Return whether the job or run with this key has been marked."""
    entry = view.get(keys.SEEN_JOBS)
    return entry is not None and keys.last(key) in entry.record.ids


def mark_seen(view: View, key: str, now_ms: int) -> Txn | None:
    """Return the transaction that marks work, or None if it is marked."""
    if is_seen(view, key):
        return None
    entry = view.get(keys.SEEN_JOBS)
    ids = (*(entry.record.ids if entry else ()), keys.last(key))[-limits.ATTENTION_JOBS :]
    check = at(keys.SEEN_JOBS, entry.revision) if entry else absent(keys.SEEN_JOBS)
    return Txn((check,), ((keys.SEEN_JOBS, encode(SeenJobs(ids))),), now_ms=now_ms)
