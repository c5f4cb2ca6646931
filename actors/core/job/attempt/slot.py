"""Reconcile one of this node's attempts between the store and the job supervisor.

Rules:
- Reconciliation is level-triggered. It runs at boot and on every change notification, from a view
  at or after the revision of the node's session.
- An attempt that is in the store but unknown to its supervisor instance was never spawned, so it is
  started. If it must stop, it is killed instead, which registers the kill for any start in flight
  to find. No attempt ends here without a record from the supervisor.
- An attempt of a dead instance ends with its exit record. Without one, it is reported lost once its
  processes are killed, by this node only. If the next instance can resume the attempt, `start` is
  sent again.
- The supervisor forgets an attempt only once its exit is recorded and the change feed shows that it
  was deleted.
- When a drain requires it, a node kills its attempts just as it does for a stop.
- An attempt that is held or displaced, or whose GPU is lost or reclaimed, is killed too.
- An isolated node starts nothing, and stops the attempts that have `on_isolation: stop`. It still
  gives way on its GPUs, and obeys a cancel (`local_stops.py`).
- A node does nothing about an attempt in a pool unless its supervisor has the current epoch, or the
  attempt is gone. Above all, it doesn't acknowledge an exit that a new holder still needs.
- An attempt in a pool outlives job supervisors. If this instance doesn't know one that another may
  have handed over, it is told to adopt it, even before a kill, which has to reach the pool. So is
  an inherited attempt before its kill, because its log can't be masked without its launch.
- A drain doesn't stop the attempts of a pool that can be passed on.
"""

from __future__ import annotations

from typing import Literal

import msgspec

from actors.core.cluster.node_state import asks_to_requeue, drain_ends
from actors.core.cluster.pool_lease import heir, is_adopted, lease_of, node_of
from actors.core.job.finish import Ending
from actors.core.job.stopping.stop_reasons import CANCELLED, DRAINED, ISOLATED, eviction
from actors.core.job.work import load
from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import SHUTDOWN
from actors.model import keys
from actors.model.end_cause import Interruption
from actors.model.job import Attempt
from actors.model.keys import Key
from actors.model.spec import JobSpec


class HeldAttempt(msgspec.Struct, frozen=True):
    """What the job supervisor says of an attempt; `ending` once it exited.

    `left` is one that an earlier instance held and that this one can continue.
    """

    phase: Literal["left", "registered", "running", "exited"]
    ending: Ending | None = None


class SendStart(msgspec.Struct, frozen=True):
    """Send `start`; it is idempotent by attempt. If it `adopts`, it starts nothing in the pool."""

    adopts: bool = False


class Leave(msgspec.Struct, frozen=True):
    """It runs as it should, or there is nothing of it on either side."""


class SendKill(msgspec.Struct, frozen=True):
    """Send `kill`; what follows comes with the exit record."""

    reason: str


class Finish(msgspec.Struct, frozen=True):
    """Submit the finish transaction of this ending."""

    ending: Ending


class SendAck(msgspec.Struct, frozen=True):
    """Send `ack`: the exit is recorded and the attempt is gone from the store."""


class ReportLost(msgspec.Struct, frozen=True):
    """End what still runs of its tree, then submit `lost_by_own_node`."""


SlotAction = SendStart | Leave | SendKill | Finish | SendAck | ReportLost


def stops_with_machine(spec: JobSpec) -> bool:
    """Return whether a shutdown stops a job. One in a pool stops only to return its checkpoint."""
    return spec.placement.pool is None or spec.checkpoint is not None


def slot_action(
    view: View,
    attempt_key: Key[Attempt],
    held: HeldAttempt | None,
    instance: str,
    *,
    now_ms: int,
    epoch: int = 0,
    is_cut_off: bool = False,
    machine_stops: bool = False,
    gives_way: Interruption | None = None,
    local_cancel: str | None = None,
) -> SlotAction:
    """Return what this node does about an attempt that the store or its supervisor shows.

    `held` is the supervisor's word, None when it does not know the attempt: it includes the exit
    records that a dead instance left. `instance` is the supervisor that runs now. `gives_way` says
    why it is to make room on its GPUs, if it is. `epoch` is that under which the supervisor holds
    the attempt's pool, or 0. `local_cancel` is the text of an unrecorded cancel.
    """
    entry = view.get(attempt_key)
    if entry is None:
        if held is None:
            return Leave()
        return SendAck() if held.phase == "exited" else SendKill("superseded")
    pool = entry.record.pool
    if pool and lease_of(view, entry.record).revision != epoch:
        return Leave()
    # Until the cancel is recorded, a finish would count the kill as a failure.
    if local_cancel is not None:
        is_alive = held is not None and held.phase != "exited"
        return SendKill(CANCELLED + local_cancel) if is_alive else Leave()
    if held is not None and held.ending is not None:
        return Finish(held.ending)
    if held is None and (entry.record.supervisor != instance or is_adopted(view, entry)):
        return SendStart(adopts=True) if pool else ReportLost()
    job_id, index, _ = keys.attempt_parts(attempt_key)
    work = load(view, job_id, index)
    assert work is not None, "an attempt has its job and spec"
    node = node_of(view, entry.record)
    is_left, kill = held is not None and held.phase == "left", ""
    if work.stopping:
        kill = work.job.cancel_reason or "stop"
    elif work.interruption:
        kill = eviction(work.interruption)
    elif machine_stops and stops_with_machine(work.spec):
        kill = SHUTDOWN
    elif is_cut_off:
        if held is None or not (gives_way or work.spec.on_isolation == "stop"):
            return Leave()
        kill = eviction(gives_way) if gives_way else ISOLATED
    elif drain_ends(view, node, now_ms) and not (pool and heir(view, pool)):
        is_asked = asks_to_requeue(view, node) and not work.spec.is_actor
        kill = DRAINED if is_asked else eviction(Interruption("drain"))
    elif gives_way:
        kill = eviction(gives_way)
    if kill:
        return SendStart(adopts=True) if pool and is_left else SendKill(kill)
    return SendStart(adopts=is_adopted(view, entry)) if held is None or is_left else Leave()
