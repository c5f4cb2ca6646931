"""Decide when the artifacts of jobs expire, and delete their records.

Rules:
X1  A record doesn't expire while its job's parent, its run or a rerun that reuses it is unfinished.
    The runs that enclose a sub-run count as its runs too.
X2  Nor does it expire while such a run is in the store as a failure, unless its spec set `keep`.
X3  The deletion checks the revision of the record's run, which the start of a rerun changes. So
    either the deletion conflicts, or the rerun sees that the record is gone and repeats the step.
"""

from __future__ import annotations

from actors.core.dag.reuses import Reuses
from actors.core.job.artifact_records import delete_artifacts, expires_ms, has_open_parent, runs_of
from actors.core.records.retention_policy import same_policy
from actors.core.store.txn import Txn, at, with_checks
from actors.core.store.view import View
from actors.model import keys
from actors.model.job_files import ArtifactRecord
from actors.model.keys import Key
from actors.model.run import RUN_SUCCEEDED, RUN_TERMINAL


def expiry_of(view: View, key: Key[ArtifactRecord], reuses: Reuses) -> int | None:
    """Return when a record expires, or None if it is gone or can't expire yet."""
    entry = view.get(key)
    if entry is None or has_open_parent(view, key):
        return None
    for run_id in runs_of(view, key):
        done = RUN_TERMINAL if entry.noun.has_own_keep else RUN_SUCCEEDED
        runs = (view.get(keys.run(each)) for each in (run_id, *reuses.reruns_of(run_id)))
        if any(run is not None and run.noun.state not in done for run in runs):
            return None
    return expires_ms(view, entry.noun)


def expire(
    view: View, key: Key[ArtifactRecord], reuses: Reuses, as_of: int, now_ms: int
) -> Txn | None:
    """Return the transaction that deletes an expired record. `reuses` is of revision `as_of`."""
    due_ms = expiry_of(view, key, reuses)
    if due_ms is None or due_ms > now_ms:
        return None
    is_known = all(run.revision <= as_of for run in runs_of(view, key).values())
    return deletion(view, key, now_ms) if is_known else None


def deletion(view: View, key: Key[ArtifactRecord], now_ms: int) -> Txn | None:
    """Return the transaction that deletes a record, unless a rerun or a new policy comes first."""
    runs = runs_of(view, key).items()
    checks = [same_policy(view), *(at(keys.run(id_), run.revision) for id_, run in runs)]  # X3
    txn = delete_artifacts(view, [key], now_ms)
    return txn and with_checks(txn, checks)
