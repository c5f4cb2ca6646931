"""The model with durable functions, whose processes go on calling after their attempts have ended.

Each function submits two children, waits for both, sleeps, and waits for a third child. The
first child of a submitted function is durable too.
"""

from __future__ import annotations

import random
import sys

from msgspec.structs import replace

from actors.core import job as jobs
from actors.core.job import Ending, HeldAttempt
from actors.core.job.children import calls
from actors.core.python.durable import REPLAY
from actors.core.store.txn import Txn
from actors.core.store.view import Entry
from actors.model import keys
from actors.model.cache import Cache
from actors.model.call import SUSPENDED, CallRecord
from actors.model.ids import make_id
from actors.model.job import TERMINAL
from actors.model.spec import JobSpec, NodeLost
from tests.sim.jobs.bugs import NONE, Bug, without
from tests.sim.jobs.host import Host
from tests.sim.jobs.model import main
from tests.sim.jobs.node import TICK_MS, Node
from tests.sim.jobs.search import JOBS
from tests.sim.jobs.store import AppliedView, Msg
from tests.sim.jobs.world import World
from tests.sim.violation import need

_SLEEP = 3
_STAGES = ((1, 2), (_SLEEP,), (4,))


class _Host(Host):
    world: _World

    def held(self, key: str) -> HeldAttempt | None:
        held, number = super().held(key), self.world.awaits.get(key)
        if held is None or number is None:
            return held
        return HeldAttempt("exited", Ending("preempted", SUSPENDED, awaits=number))

    def exit(self, y: int, z: int) -> None:
        """Let a process take its next step. A durable function also crashes now and then."""
        running = sorted(key for key, phase in self.regs.items() if phase == "run")
        if not running or not self.alive:
            return
        key = running[y % len(running)]
        is_durable = self.world.spec_of[keys.attempt_parts(key)[0]].durable
        if not is_durable or self._replay(key, z):
            super().exit(y, z)

    def _replay(self, key: str, z: int) -> bool:
        """Run a function up to its first new call or wait. Return whether it exits."""
        node, job_id = self.world.nodes[self.me], keys.attempt_parts(key)[0]
        if not node.up or node.number <= 0 or node.view.get(key) is None:
            return False
        for stage in _STAGES:
            for number in stage:
                if node.view.get(keys.call(job_id, number)) is None:
                    node.call(key, number)
                    return self._disturb(job_id, z)
            for number in stage:
                if not node.is_over(job_id, number):
                    if z % 5:
                        self.world.awaits[key] = number
                        self.regs[key] = self.spool[key] = "drained"
                    return False
        return True

    def _disturb(self, job_id: str, z: int) -> bool:
        """Now and then, delay a call while its job is cancelled or its process exits (True)."""
        world = self.world
        is_cancelled = (
            z % 10 > 6 and world.nodes[self.me].view.get(keys.job(job_id)).record.requeues
        )
        if is_cancelled:
            world.nodes[self.me].cancels.add(job_id)
        if (is_cancelled or z % 10 == 6) and world.net:
            world.stalled.append(world.net.pop())
        return z % 10 == 6


class _Node(Node):
    world: _World

    def call(self, attempt: str, number: int) -> None:
        """Record a call. A process repeats its request, so several may be under way."""
        world, parent = self.world, keys.attempt_parts(attempt)[0]
        call, txn = CallRecord("sleep", "", wake_ms=world.now + 3 * TICK_MS), Txn((), ())
        if number != _SLEEP:
            child, spec = world.new_child(parent, number)
            call = CallRecord(spec.name, "", child)
            txn = jobs.accept(
                self.view, spec, child, now_ms=world.now, principal="p", body_hash="", parent=parent
            )
        txn = calls.record_call(self.view, attempt, number, call, txn)
        self.submit("call", attempt, txn, f"{attempt} {world.steps % 2}")

    def is_over(self, job_id: str, number: int) -> bool:
        """Judge a call. Node 0 reads a clock that is behind."""
        call = self.view.get(keys.call(job_id, number)).record
        if call.job:
            return calls.has_finished(self.view, call.job)
        if "sleep_by_clock" in self.world.flags:
            call = replace(call, was_awaited=False)
        now_ms = self.world.now - (0 if self.me else 100 * TICK_MS)
        return calls.has_slept(self.view.get(keys.job(job_id)).record, number, call, now_ms)

    def _home_of_job(self, key: str) -> None:
        job, flags = self.view.entries[key].record, self.world.flags
        if "wake_by_event" in flags and job.state == "waiting" and job.awaits:
            child = self.view.get(keys.call(keys.last(key), job.awaits)).record.job
            ended = self.view.get(keys.job(child))
            if ended.revision < self.view.entries[key].revision:
                return
        if "child_evicted" in flags and job.parent and job.state in TERMINAL:
            blind = AppliedView()
            blind.apply((*self.view.entries.items(), (keys.job(job.parent), None)))
            txn = jobs.evict(blind, [keys.last(key)], now_ms=self.world.now)
            self.submit("evict", key, txn, key)
        super()._home_of_job(key)


class _World(World):
    host_type, node_type = _Host, _Node
    lasting = (*World.lasting, "cache", "cachename")
    nodes: list[_Node]

    def __init__(self, seed: int, bugs: Bug = NONE, trace: list[str] | None = None) -> None:
        self.awaits: dict[str, int] = {}  # by attempt
        super().__init__(seed, bugs, trace)
        self._random = random.Random(seed)
        cached = JobSpec(name="cached", type="command", cache=Cache(1000 * TICK_MS))
        self._children = [*self.specs, cached]
        self.specs = [_durable(spec) for spec in self.specs[:2]]

    def new_child(self, parent: str, number: int) -> tuple[str, JobSpec]:
        is_durable = number == 1 and parent in self.minted.values()
        child = make_id(self.now, 100 + len(self.spec_of))
        self.spec_of[child] = self._random.choice(self.specs if is_durable else self._children)
        return child, self.spec_of[child]

    def judge(self, msg: Msg, before: dict[str, Entry | None]) -> None:
        truth = self.store.truth
        if msg.kind == "call":
            need(msg.about in truth.entries, "I-y", f"{msg.about} made a call after its end")
            is_new = all(old is None for key, old in before.items() if keys.kind(key) == "call")
            need(is_new, "I-y", f"a call of {msg.about} was made twice")
        for key, entry in truth.of["call"].items():
            parent = truth.get(keys.job(key.split("/")[1])).record
            is_kept = not entry.record.job or keys.job(entry.record.job) in truth.entries
            need(is_kept or parent.state in TERMINAL, "I-y", f"the child of {key} was evicted")
        for key, old in before.items():
            if keys.kind(key) == "job" and old is not None and key in truth.entries:
                self._job_changed(key, old)
        super().judge(msg, before)

    def _job_changed(self, key: str, old: Entry) -> None:
        truth = self.store.truth
        job = truth.get(key).record
        need(job.reason != REPLAY, "I-z", f"{key} awaited a call twice")
        self.cover("orphan cancelled", "parent" in job.cancel_reason)
        if old.record.awaits and job.state == "pending":
            self.cover(f"woken from {old.record.state}")
            call = truth.get(keys.call(keys.last(key), old.record.awaits)).record
            is_over = not call.job or truth.get(keys.job(call.job)).record.state in TERMINAL
            need(is_over and self.now >= call.wake_ms, "I-z", f"{key} woke up early")

    def _nothing_left(self) -> None:
        for key, entry in self.store.truth.of["job"].items():
            is_suspended = entry.record.awaits and entry.record.state not in TERMINAL
            need(not is_suspended, "I-z", f"{key} never woke up")
        super()._nothing_left()


def _durable(spec: JobSpec) -> JobSpec:
    return JobSpec(
        name="durable",
        type="command",
        durable=True,
        retry=spec.retry,
        node_lost=NodeLost.default(idempotent=True),
        total_timeout_ms=4 * spec.total_timeout_ms,
    )


def _flag(name: str, what: str) -> Bug:
    return Bug(name, what, flags=frozenset((name,)))


_BUGS = (
    Bug("call_no_fence", "a call without at(attempt)", {"call": without("attempt/")}),
    Bug("call_not_absent", "a call without absent(call)", {"call": without("call/")}),
    Bug("reset_unchecked", "requeues are reset without at(job)", {"call": without("job/")}),
    _flag("child_evicted", "an eviction ignores the parent"),
    _flag("wake_by_event", "only a child that finishes after the suspension wakes its parent"),
    _flag("sleep_by_clock", "only the clock says whether a sleep is over"),
)
DURABLE_JOBS = JOBS._replace(
    world=_World,
    weights=JOBS.weights | {"deliver": 30, "feed": 30, "exit": 16, "cancel": 0.1, "unstall": 2},
    bugs={bug.name: bug for bug in _BUGS},
    not_seen={},
    length=1500,
)

if __name__ == "__main__":
    sys.exit(main(model=DURABLE_JOBS))
