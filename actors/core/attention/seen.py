"""Remember the jobs whose failure `jobctl run` has shown.

A finished job's own record never changes, so one record has the ids of the latest of these jobs.
"""

from __future__ import annotations

from actors import limits
from actors.core.store.level import level_of
from actors.core.store.txn import Txn, absent, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.health import SEEN_SCHEMA, SeenJobs


def is_seen(view: View, key: str) -> bool:
    """Return whether the job with this key has been marked."""
    entry = view.get(keys.SEEN_JOBS)
    return entry is not None and keys.last(key) in entry.record.ids


def mark_seen(view: View, job_id: str, now_ms: int) -> Txn | None:
    """Return the transaction that marks a job, or None if it is marked or a node is too old."""
    if level_of(view) < SEEN_SCHEMA or is_seen(view, keys.job(job_id)):
        return None
    key, entry = keys.SEEN_JOBS, view.get(keys.SEEN_JOBS)
    ids = (*(entry.record.ids if entry else ()), job_id)[-limits.ATTENTION_JOBS :]
    check = at(key, entry.revision) if entry else absent(key)
    return Txn((check,), ((key, encode(SeenJobs(ids))),), now_ms=now_ms)
