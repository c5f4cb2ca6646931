"""Decide the way of a step's finish through a cluster: slot, run's owner, scheduler.

Each of them adds what it would decide next (`actors/core/store/extension.py`), and the last one
submits the result, so a step takes one consensus command instead of three.

Rules:
- Only a finish that ends a step's job is handed over. The items of a map aren't, because they would
  hold their slots longer, and the owner advances many of them at once anyway.
- The finish checks the session in which its slot decided it, because another node will stamp it.
- A receiver adds nothing if its view is older than that of a sender, since it may lack the run or a
  cordon. Nor does it add to a finish that has been overtaken.
- The new job is claimed only if no other work could have to go first.
- A hand-over only saves time. Whoever waits for one goes on without it after `HAND_OVER_S`.
"""

from __future__ import annotations

from typing import Final

from actors.core.cluster.peers import Peers
from actors.core.job.claim import can_claim_with_accept, only_new_job
from actors.core.job.files.file_sets import holders_for
from actors.core.job.work import is_queued, load_job
from actors.core.ownership.homes import RANK_MS, ranks
from actors.core.placement import Candidate
from actors.core.scheduling.waiting import WaitingWork, as_placed
from actors.core.store.extension import ViewAfter
from actors.core.store.txn import Txn, as_read, at, holds, with_checks
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import TERMINAL

HAND_OVER_S: Final = RANK_MS / 1000


def ended_step_of(view: View, job_id: str, finish: Txn) -> str:
    """Return the run of which a finish ends a step, or "". An item of a map is no step."""
    entry = view.get(keys.job(job_id))
    if entry is None or not entry.record.run or "/" in entry.record.step:
        return ""
    ended = ViewAfter(view, finish).get(keys.job(job_id))
    return entry.record.run if ended is not None and ended.record.state in TERMINAL else ""


def receiver_for(view: View, peers: Peers, run_id: str) -> str:
    """Return the owner of a run, or "" if it is suspected."""
    owner = ranks(view, peers.voters(), keys.run(run_id))[0]
    return owner if owner in peers.alive() else ""


def in_session(finish: Txn, node: str, session: int) -> Txn:
    """Return a finish that commits only during this session of its node, whoever submits it."""
    return with_checks(finish, [at(keys.session(node), session)])


def may_extend(view: View, txn: Txn, seen: int) -> bool:
    """Return whether a view has all that the senders have read, and lets the transaction commit."""
    return view.revision >= seen and all(
        holds(wanted, as_read(view, key)[1]) for key, wanted in txn.checks
    )


def ended_attempts(txn: Txn) -> list[str]:
    """Return the attempts that a transaction ends."""
    return [key for key, value in txn.ops if value is None and key.startswith(keys.ATTEMPTS)]


def next_job(view: View, txn: Txn, waiting: WaitingWork, now_ms: int) -> Candidate | None:
    """Return the job that a transaction creates, if a claim may be added for it."""
    job_id, after = only_new_job(txn), ViewAfter(view, txn)
    work = load_job(after, job_id) if job_id else None
    if work is None or not is_queued(work.record) or not can_claim_with_accept(work.spec):
        return None
    if _may_have_rival(after, txn, waiting, work.key):
        return None
    holders = holders_for(after, work.spec)
    if holders.away:
        return None
    return Candidate(job_id, 0, as_placed(after, work, now_ms), near=holders.best)


def _may_have_rival(after: View, txn: Txn, waiting: WaitingWork, new: str) -> bool:
    """Return whether other work waits for room, or may do so once the transaction commits."""
    if len(waiting.backlog) or waiting.has_booked_room:
        return True
    for key, _ in txn.ops:
        if keys.kind(key) in ("permit", "workspace"):
            return True
        if key != new and keys.is_under(key, keys.JOBS):
            entry = after.get(key)
            if entry is not None and is_queued(entry.record):
                return True
    return False
