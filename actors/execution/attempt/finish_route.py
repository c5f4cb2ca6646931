"""Address a slot's finish to the actors that decide what follows it, so that one commit does all.

A single node extends every finish. A cluster extends only the finish of a step
(`actors/core/hand_over.py`).
"""

from __future__ import annotations

from collections.abc import Callable, Hashable

from actors import addresses
from actors.core import hand_over, job
from actors.core.cluster.node_state import is_alone
from actors.core.cluster.peers import Peers
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.model import keys
from actors.model.spec import JobSpec
from actors.runtime import Ask
from actors.runtime.messages.address import at_node
from actors.store.replica_messages import ExtendTxn, HandOver, SubmitTxn


def alone(txn: Txn, tag: Hashable) -> Ask:
    """Return the request that submits a transaction to which nobody can add anything."""
    return Ask(addresses.REPLICA, SubmitTxn(txn), tag, timeout_s=None)


class FinishRoute:
    """`session` returns the revision with which this process has opened its session, or 0."""

    def __init__(self, view: View, peers: Peers, session: Callable[[], int]) -> None:
        self._view = view
        self._peers = peers
        self._session = session

    def ask(self, txn: Txn, attempt: str, spec: JobSpec, ending: job.Ending, tag: Hashable) -> Ask:
        """Return the request for the first try of a finish."""
        view, job_id = self._view, keys.attempt_parts(attempt)[0]
        frees = attempt if job.frees_room_early(spec, ending) else ""
        if is_alone(view):
            entry = view.get(keys.job(job_id))
            run = entry.record.run if entry is not None and not spec.fanned_out else ""
            to = addresses.pipeline_run(run) if run else addresses.SCHEDULER
            return Ask(to, ExtendTxn(txn, frees=frees), tag, timeout_s=None)
        run = hand_over.ended_step_of(view, job_id, txn)
        owner = hand_over.receiver_for(view, self._peers, run) if run else ""
        node, session = self._peers.node, self._session()
        if not owner or not session:
            return alone(txn, tag)
        to = addresses.pipeline_run(run)
        message = HandOver(
            hand_over.in_session(txn, node, session), frees=frees, seen=view.revision
        )
        return Ask(to if owner == node else at_node(owner, to), message, tag, hand_over.HAND_OVER_S)
