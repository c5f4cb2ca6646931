"""The cancels and the GPU pause that a node has accepted without a quorum.

Rules:
X1  A node that is cut off stops its own attempts for a game, a pause or a cancel. It starts none.
X2  A decision is on the node's disk before it is confirmed, and stays there until the node's view
    shows that it is recorded or void.
X3  A cancel names attempts. It cancels their job only while one of them is the latest attempt of an
    unfinished job, under `at(job)` and `at(task)`. A recorded result or a later attempt voids it.
X4  Until a cancel is recorded or void, the node neither finishes its attempt nor claims work.
    Otherwise the kill would count as a failure, or the node itself would restart the job.
X5  A local pause never shortens a recorded pause, and a local resume ends only a local pause.
X6  A node that restarts while it is cut off has no session, and its view may be old. It sends
    its job supervisors only kills, and only for attempts that they list as unfinished.
"""

from __future__ import annotations

import msgspec

from actors.core.cluster.gpu_pause import paused_until_ms
from actors.core.cluster.node_state import pause_gpus
from actors.core.job.stopping.cancel import cancel
from actors.core.job.stopping.interrupted import may_start_again
from actors.core.job.work import load
from actors.core.store.txn import Txn, at, with_checks
from actors.core.store.view import View
from actors.model import keys


class LocalStops(msgspec.Struct, frozen=True):
    """A node's unrecorded decisions. `cancels` has the user's text for each attempt."""

    cancels: dict[str, str] = {}
    paused_until_ms: int = 0

    def pause_end_ms(self, view: View, node: str, now_ms: int) -> int:
        """Return when both the recorded and the local pause are over, or 0 if they are."""
        local_ms = self.paused_until_ms if self.paused_until_ms > now_ms else 0
        return max(local_ms, paused_until_ms(view, node, now_ms))

    def pause_evicts(self, view: View, node: str, now_ms: int) -> bool:
        """Return whether a pause stops the running jobs now, as a local pause always does."""
        entry = view.get(keys.node(node))
        if self.paused_until_ms > now_ms or entry is None or not entry.record.pause_lets_finish:
            return True
        return not _has_job_at_stake(view, node)


def _has_job_at_stake(view: View, node: str) -> bool:
    """Return whether a job that allows no second start holds one of a node's GPUs."""
    for key, entry in view.scan(keys.ATTEMPTS):
        if entry.record.node != node or not entry.record.gpus:
            continue
        spec = view.get(keys.spec(keys.attempt_parts(key)[0]))
        if spec is not None and not may_start_again(spec.record):
            return True
    return False


def own_attempts(view: View, node: str, job_id: str) -> list[str]:
    """Return the attempts of a job that a node can stop. A pool may have a new holder by now."""
    attempts = view.scan(keys.attempts_of(job_id))
    return [key for key, entry in attempts if entry.record.node == node and not entry.record.pool]


def record_cancel(view: View, attempt: str, text: str, now_ms: int) -> Txn | None:
    """Return the transaction that records a local cancel, or None if it is recorded or void."""
    job_id, index, n = keys.attempt_parts(attempt)
    work = load(view, job_id, index)
    if work is None or work.record.n != n:
        return None
    txn = cancel(view, job_id, text, now_ms)
    if txn is None:
        return None
    return with_checks(txn, tuple(each for each in work.checks() if each not in txn.checks))


def record_pause(view: View, node: str, until_ms: int, now_ms: int) -> Txn | None:
    """Return the transaction that records a local pause, or None if the pause is over.

    If the view already has a longer pause, the transaction only checks that this is still true.
    """
    entry = view.get(keys.node(node))
    if entry is None or until_ms <= now_ms:
        return None
    until_ms = max(until_ms, entry.record.gpus_paused_until_ms)
    unchanged = Txn((at(keys.node(node), entry.revision),), (), now_ms=now_ms)
    return pause_gpus(view, node, until_ms=until_ms, now_ms=now_ms) or unchanged
