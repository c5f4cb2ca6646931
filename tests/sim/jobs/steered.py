"""The job model with steering and preemption. Run it with `python -m tests.sim.jobs.steered`.

Q-a  a held job is never claimed, and has no attempt unless it has a checkpoint
Q-b  a requeued job keeps its place
Q-c  only a running job of a lower priority is displaced, so no two jobs interrupt each other
Q-d  only one node at a time makes room for a job
Q-e  a free key is offered to the first job in its order, and a full key to none
"""

from __future__ import annotations

import random
import sys
from collections.abc import Collection
from contextlib import suppress
from functools import partial
from typing import Any

from msgspec.structs import replace

from actors.core.job import SendKill, SlotAction, steering
from actors.core.job.stopping.displace import MACHINE_OWNER
from actors.core.job.stopping.stop_reasons import EVICTED
from actors.core.job.waiting.permits import first_full
from actors.core.job.work import load_job
from actors.core.placement import NodeCapacity, NodeRoom
from actors.core.scheduling.plan_actions import next_reservation
from actors.core.scheduling.plan_inputs import askers_on, tenancy_of
from actors.core.scheduling.planner import Plan, plan
from actors.core.scheduling.tenancy import STARTING
from actors.core.scheduling.waiting import WaitingWork
from actors.core.store.txn import Txn
from actors.core.store.view import Entry, View
from actors.errors import Conflict
from actors.model import keys
from actors.model.codec import SCHEMA, decode, encode
from actors.model.level import Level
from actors.model.spec import Checkpoint
from tests.sim.jobs.bugs import NONE, Bug, Cut, without
from tests.sim.jobs.model import main
from tests.sim.jobs.node import SLOTS, Node
from tests.sim.jobs.search import JOBS
from tests.sim.jobs.store import Msg
from tests.sim.jobs.world import World
from tests.sim.violation import need

_CHANGES = (
    steering.hold,
    steering.release,
    steering.release,
    steering.move_to_front,
    partial(steering.update, priority=95),
    partial(steering.update, priority=5),
)


class _Node(Node):
    _queue: WaitingWork | None = None

    def _check_key_order(self) -> None:
        """Q-e, for a queue that learns of the changes in batches, as the scheduler's does."""
        view = self.view
        if self._queue is None or self._queue._view is not view:
            self._queue = WaitingWork(view, lambda: self.world.now, claiming=(), lending=())
            self._seen: dict[str, int] = {}
        queue, revisions = self._queue, {key: each.revision for key, each in view.entries.items()}
        for key in sorted({key for key, _ in revisions.items() ^ self._seen.items()}):
            if keys.kind(key) == "permit":
                queue.permit_changed(key.split("/")[1], is_freed=key not in revisions)
            elif keys.kind(key) == "job":
                queue.job_changed(key)
            elif keys.kind(key) == "task":
                queue.update(key)
        self._seen = revisions
        jobs = filter(None, (load_job(view, keys.last(key)) for key in view.of["job"]))
        line = [
            work
            for work in jobs
            if work.job.state in ("pending", "waiting")
            and work.spec.concurrency
            and not (work.job.is_held or work.spec.fanned_out)
        ]
        if line:
            first = max(line, key=lambda work: (work.job.front_ms, work.job.priority))
            is_free = first_full(view, first.spec) is None
            self.world.cover(f"first at a {'free' if is_free else 'full'} key: {first.job.state}")
            need(((first.job_id, 0) in queue.backlog) == is_free, "Q-e", first.key)

    def schedule(self, y: int) -> None:
        super().schedule(y)
        if self.number <= 0:
            return
        self._check_key_order()
        view, now_ms = self.view, self.world.now
        waiting = WaitingWork(view, lambda: now_ms, claiming=(), lending=())
        for key in (*view.of["job"], *view.of["task"]):
            waiting.update(key)
        node = tenancy_of(
            view,
            waiting,
            self.name,
            holders=sorted(self._used()),
            room_without=self._room_without,
            use_of=lambda _: STARTING,
        )
        answers = plan(askers_on(node, waiting, with_queue=False), node, ())
        found = next_reservation(node, [each for each in answers if isinstance(each, Plan)], now_ms)
        if found is not None:
            seen = {key: view.entries[key].record for key in found.booked}
            self.submit("reserve", seen, found.txn, "preemption")

    def _room_without(self, attempts: Collection[str]) -> NodeRoom:
        """Count only one slot, so that the few jobs of a schedule often lack room."""
        free = 1 - len(self._used().difference(attempts))
        return NodeRoom(NodeCapacity(self.name, SLOTS, free, 0, 0, 0, 0, frozenset(["command"])))


class _World(World):
    node_type = _Node
    lasting = (*World.lasting, "cluster")  # type: ignore[assignment]

    def __init__(self, seed: int, bugs: Bug = NONE, trace: list[str] | None = None) -> None:
        super().__init__(seed, bugs, trace)
        self.specs = [
            replace(
                spec,
                checkpoint=Checkpoint() if (seed + j) % 3 else None,
                priority=10 * j,
                preempt=True,
            )
            for j, spec in enumerate(self.specs)
        ]
        self.nodes[0].submit("level", "", Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)), "level")
        self.deliver(self.net.pop())

    def step(self, kind: str, x: int, y: int, z: int) -> None:
        if kind == "steer":
            job_id = self.job_id(y % len(self.specs))
            self._steer(self.nodes[x % 3], job_id, _CHANGES[z % len(_CHANGES)])
        else:
            super().step(kind, x, y, z)

    def _steer(self, node: Node, job_id: str, change: Any) -> None:
        if node.up and node.number > 0 and (work := load_job(node.view, job_id)):
            with suppress(Conflict):
                node.submit("steer", job_id, change(node.view, work, self.now), f"steer {job_id}")

    def _round(self, turn: int, r: random.Random) -> None:
        for node in self.nodes:
            for job_id in self.spec_of:
                self._steer(node, job_id, steering.release)
        super()._round(turn, r)

    def judge(self, msg: Msg, before: dict[str, Entry | None]) -> None:
        super().judge(msg, before)
        truth = self.store.truth
        for key in truth.of["attempt"]:
            work = load_job(truth, keys.attempt_parts(key)[0])
            if work is not None and work.job.is_held:
                self.cover("hold of a running job")
                is_new = msg.kind == "claim" and msg.about == key
                need(not is_new and work.spec.checkpoint is not None, "Q-a", f"{key} is held")
        for key, seen in msg.about.items() if msg.kind == "reserve" else ():
            old = before[key]
            need(old is not None and old.record.reservation == seen.reservation, "Q-d", key)
        for key, old in before.items():
            if keys.kind(key) in ("job", "task") and old and (new := truth.get(key)):
                self._judge_record(key, old.record, new.record)

    def _judge_record(self, key: str, old: Any, new: Any) -> None:
        if (old.state, new.state) == ("running", "pending"):
            need(0 < new.place_ms <= old.eligible_ms, "Q-b", f"{key} has lost its place")
        if new.displaced_by not in ("", MACHINE_OWNER) and not old.displaced_by:
            self.cover(f"displaced {keys.kind(key)}")
            jobs = self.store.truth.entries
            holder, asker = (
                jobs[keys.job(each)].record for each in (key.split("/")[1], new.displaced_by)
            )
            is_weaker = old.state == "running" and holder.priority < asker.priority
            need(is_weaker, "Q-c", f"{key} was displaced by {new.displaced_by}")


def _writing(**fields: Any) -> Cut:
    """Change these fields in every job and task that a transaction writes."""

    def cut(txn: Txn) -> Txn:
        ops = dict(txn.ops)
        for key, value in txn.ops:
            if (kind := keys.kind(key)) in ("job", "task") and value is not None:
                ops[key] = encode(replace(decode(kind, value), **fields))
        return replace(txn, ops=tuple(ops.items()))

    return cut


def _interrupted_again(view: View, key: str, held: Any, action: SlotAction) -> SlotAction:
    is_later = view.get(key) is not None and keys.attempt_parts(key)[2] > 1
    return SendKill(EVICTED) if is_later and held is None else action


def _unchecked(part: slice) -> Cut:
    """Drop the checks of some of the records that a transaction writes."""
    return lambda txn: without(*(key for key, _ in txn.ops[part]))(txn)


_BUGS = (
    Bug("asker_unchecked", "a reservation without at(asker)", {"reserve": _unchecked(slice(1))}),
    Bug("holder_unchecked", "a mark without at(holder)", {"reserve": _unchecked(slice(1, None))}),
    Bug("mark_kept", "a displaced job is interrupted for ever", slot=_interrupted_again),
    Bug("change_unchecked", "a change without at(job)", {"steer": without("job/")}),
    Bug("hold_ignores_tasks", "a hold without at(tasks)", {"steer": without("task/")}),
    Bug("place_forgotten", "a requeue goes to the back", {"finish": _writing(place_ms=0)}),
)
STEERED_JOBS = JOBS._replace(
    world=_World,
    weights=JOBS.weights | {"steer": 8, "deliver": 40, "feed": 30},
    bugs={bug.name: bug for bug in _BUGS},
    not_seen={},
)

if __name__ == "__main__":
    sys.exit(main(model=STEERED_JOBS))
