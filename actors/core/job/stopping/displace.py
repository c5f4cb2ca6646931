"""The transactions with which a job takes room from running jobs.

`actors/core/scheduling/planner.py` chooses them.

The slots interrupt the marked attempts. A mark is never withdrawn from a running attempt.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from msgspec.structs import replace

from actors.core.job.stopping.end_causes import cause_of
from actors.core.job.work import Work, put
from actors.core.store.txn import Txn, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Job, Reservation, Task
from actors.model.spec import JobSpec

MACHINE_OWNER: Final = "owner"  # a `displaced_by` that names no job


def reserve(
    asker: Work, reservation: Reservation | None, holders: Sequence[Work], now_ms: int
) -> Txn:
    """Return the transaction that sets a job's reservation, and displaces the `holders`.

    It checks all of these records, so only one node makes room for a job, and the choice rests on
    current priorities.
    """
    ops = [put(asker.key, replace(asker.record, reservation=reservation))]
    ops += [put(each.key, replace(each.record, displaced_by=asker.job_id)) for each in holders]
    revisions: dict[str, int] = {}
    for each in (asker, *holders):
        revisions |= {each.key: each.revision, keys.job(each.job_id): each.job_revision}
    checks = tuple(at(key, revision) for key, revision in revisions.items())
    return Txn(checks, tuple(ops), now_ms=now_ms)


def has_given_way(record: Job | Task) -> bool:
    """Return whether a pending record was evicted from room that it can expect back."""
    if record.state != "pending" or not (record.place_ms and record.last):
        return False
    last = record.last[-1]
    return bool(record.displaced_by) or (last.reason == "evicted" and cause_of(last) != "gpu_lost")


def displacer(view: View, record: Job | Task, spec: JobSpec) -> str:
    """Return the `displaced_by` that a pending record must have now.

    A job that has given way to a job, a game, a pause, a hold or a shutdown is displaced whenever
    its node takes jobs, however busy the node is. `checkpoint.wait` runs only at other times.
    """
    if spec.checkpoint is None or not has_given_way(record):
        return ""
    return (record.displaced_by or MACHINE_OWNER) if takes_jobs(view, record.last[-1].node) else ""


def takes_jobs(view: View, node: str) -> bool:
    """Return whether a node is up and not cordoned."""
    session, entry = view.get(keys.session(node)), view.get(keys.node(node))
    is_up = session is not None and session.record.state == "up"
    return is_up and not (entry is not None and entry.record.cordoned)
