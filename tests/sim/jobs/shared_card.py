"""Jobs, two servers and two reused functions share a GPU, with keys, `next`, `hold` and games.

Run a campaign with `python -m tests.sim.jobs.shared_card SEEDS`. The checks add up GiB from the
store, and use nothing of the planner.

S-a  no job with `preempt` waits while it could interrupt enough
S-b  no victim could have been spared
S-c  only work that could have interrupted a job takes that job's room
S-d  every job finishes once urgent work stops
S-e  `job why` announces a start or an interruption only if the scheduler acts
S-f  a server keeps its room from the job that it interrupted until it has been quiet for long
S-g  the GPU is never overcommitted, even by the workers that are idle or exiting
S-h  no call takes over a worker while a job that is ahead of the call only lacks idle workers'
     room, unless there is a reservation, or the job fits beside the call once others have exited
S-i  a worker ends only for a game, or for a job that can't run beside it
S-j  no idle worker outlasts the start of a game
"""

from __future__ import annotations

import random
import sys
from collections import Counter
from collections.abc import Callable, Iterable
from contextlib import suppress
from functools import partial

from actors.core import job
from actors.core.job import steering
from actors.core.job.waiting.permits import first_full
from actors.core.job.work import Work, load_job
from actors.errors import Conflict, Unavailable
from actors.limits import REUSED_WORKER_IDLE_S
from actors.model import keys
from actors.model.gpu import GpuRequest, GpuWorker
from actors.model.job import TERMINAL
from actors.model.spec import Checkpoint, Concurrency
from actors.model.trigger import ServeSource
from tests.sim.jobs.worker_node import WorkerNode
from tests.sim.outcome import broken_by
from tests.sim.violation import need
from tests.unit.jobs.gpu_node import GIB

_CARD_GIB = 24
_STEP_S = 2
_EVENTS = 36
_KEEP_MS = 8_000
_SOURCE = ServeSource(
    port=80, idle_ms=16_000, wait_ms=20_000, yield_after_ms=1_000, keep_ms=_KEEP_MS
)


def _gib(works: Iterable[Work]) -> int:
    return sum(each.spec.gpu.memory_bytes // GIB or _CARD_GIB for each in works)


def _is_call(work: Work) -> bool:
    return "reuse" in work.spec.backend


def _interrupts(asker: Work, holder: Work) -> bool:
    is_weaker = holder.job.priority < asker.job.priority
    return asker.spec.preempt and is_weaker and holder.spec.checkpoint is not None


class SharedCard:
    """Only a run `with_calls` has workers."""

    def __init__(self, seed: int, *, with_calls: bool = False) -> None:
        self.node, self.rng = WorkerNode(), random.Random(seed)
        self.seen = Counter[str]()
        self._jobs: dict[str, Work] = {}  # the unfinished jobs, as of the last commit
        self._steps_left: dict[str, int] = {}
        self._lenders: set[str] = set()
        self._used_ms: dict[str, int] = {}  # by the job of a server
        self._broken = "", ""
        self.node.committed = self._committed
        self.node.define("chat", _SOURCE, gpu=self._share(), priority=90, preempt=True)
        self.node.define("embed", _SOURCE, gpu=self._share(), **self._rank())
        names = ("caption", "rank") if with_calls else ()
        self._functions = {name: {"gpu": self._share(), **self._rank()} for name in names}
        self.node.dismissed = lambda worker: self._keep(partial(self._check_dismissal, worker))

    def run(self) -> None:
        events = {
            self._submit: 6,
            self._request: 5,
            self._steer: 3,
            self._play: 1,
            self._restart: 1,
            self._call: 16 if self._functions else 0,
        }
        for event in self.rng.choices(list(events), list(events.values()), k=_EVENTS):
            event()
            self._step()
        self.node.measure("GPU-0", state="ok", evicts=False)
        for work in list(self._jobs.values()):
            if work.job.is_held:
                self.node.steer(work.job_id, steering.release)
        self._steps_left = dict.fromkeys(self._steps_left, 1)
        for _ in range(400):
            if self._jobs:
                self._step()
        need(not self._jobs, "S-d", f"{list(self._jobs)} never finish")

    # -- users

    def _share(self) -> GpuRequest:
        gib = self.rng.choice((0, 4, 4, 8, 8, 12, 16))
        return GpuRequest(1, gib * GIB, "shared") if gib else GpuRequest()

    def _rank(self) -> dict[str, int]:
        return {"priority": self.rng.choice((10, 50, 50, 70, 95)), "preempt": self._chance(0.4)}

    def _chance(self, share: float) -> bool:
        return self.rng.random() < share

    def _submit(self) -> None:
        job_id = self.node.submit(
            gpu=self._share(),
            checkpoint=Checkpoint() if self._chance(0.7) else None,
            concurrency=(Concurrency("key", 1),) if self._chance(0.25) else (),
            **self._rank(),
        )
        self._steps_left[job_id] = self.rng.randint(2, 16)

    def _call(self) -> None:
        name = self.rng.choice(list(self._functions))
        for _ in range(self.rng.choice((1, 1, 3))):
            self._steps_left[self.node.call(name, **self._functions[name])] = 1

    def _request(self) -> None:
        node, name = self.node, self.rng.choice(("chat", "embed"))
        work = next((each for each in self._jobs.values() if each.spec.name == name), None)
        if work is None:
            node.start(name)
        elif work.job.state == "running":
            with suppress(Unavailable):
                node.request(work.job_id, takes_s=self.rng.choice((0, 5)))
                self._used_ms[work.job_id] = node.monotonic_ms

    def _steer(self) -> None:
        if not self._jobs:
            return
        work = self.rng.choice(list(self._jobs.values()))
        change = self.rng.choice((steering.move_to_front, steering.hold))
        change = steering.release if work.job.is_held else change
        with suppress(Conflict):
            if self.node.given.try_steer(work.job_id, change):
                self.node.steer(work.job_id, change)

    def _play(self) -> None:
        self.node.measure("GPU-0", state="yielding", evicts=True)

    def _restart(self) -> None:
        self.node.restart()

    # -- processes

    @property
    def _is_gaming(self) -> bool:
        return self.node.cards["GPU-0"].evicts

    def _step(self) -> None:
        node, given = self.node, self.node.given
        for job_id in node.running():
            if _is_call(self._jobs[job_id]):
                node.give_worker(job_id)
        for worker in node.idle_workers:
            need(worker.is_leaving or not self._is_gaming, "S-j", worker.key)
            idle_ms = given.now - self._last_call(worker).job.since_ms
            if (worker.is_leaving and self._chance(0.6)) or idle_ms > REUSED_WORKER_IDLE_S * 1000:
                node.exit(worker)
        for job_id in node.running():
            self._advance(self._jobs[job_id])
        if self._is_gaming and self._chance(0.4):
            node.measure("GPU-0", state="ok", evicts=False)
        for key in map(keys.job, list(self._jobs)):
            if (due_ms := job.due_at(given.state, key)) is not None and due_ms <= given.now:
                given.due(key)
        node.settle(_STEP_S)
        need(not self._broken[0], *self._broken)
        assert not any(cell.last_error for cell in node.host.cells.values()), "an actor has crashed"
        self._check_waiting()

    def _advance(self, work: Work) -> None:
        worker = self.node.give_worker(work.job_id) if _is_call(work) else None
        if _is_call(work) and worker is None:
            return
        if work.is_leaving or self._is_gaming:
            if self._chance(0.6):
                if worker is not None:
                    self.node.exit(worker)
                self.node.obey(work.job_id)
        elif work.spec.server is None:
            self._steps_left[work.job_id] -= 1
            if self._steps_left[work.job_id] <= 0:
                self.node.end(work.job_id)

    # -- checks

    def _staying(self) -> list[Work]:
        return [e for e in self._jobs.values() if e.job.state == "running" and not e.is_leaving]

    def _last_call(self, worker: GpuWorker) -> Work:
        return load_job(self.node.given.state, keys.attempt_parts(worker.call)[0])

    def _idle(self) -> list[Work]:
        """The last calls of the idle workers that stay."""
        return [self._last_call(each) for each in self.node.idle_workers if not each.is_leaving]

    def _reserving(self) -> list[Work]:
        return [e for e in self._jobs.values() if e.job.reservation and not e.job.is_held]

    def _owed(self, asker: Work) -> list[Work]:
        """The interrupted jobs whose room a job must leave alone."""
        lenders = (self._jobs[each] for each in self._lenders - {asker.job_id})
        return [each for each in lenders if not _interrupts(asker, each)]

    def _has_key(self, work: Work) -> bool:
        return first_full(self.node.given.state, work.spec) is None

    def _committed(self, job_ids: list[str]) -> None:
        self._keep(partial(self._check_commit, job_ids))

    def _keep(self, check: Callable[[], None]) -> None:
        """Keep the first violation for later, because an exception would only restart an actor."""
        broken = broken_by(check)
        self._broken = self._broken if self._broken[0] else broken

    def _check_commit(self, job_ids: list[str]) -> None:
        before = dict(self._jobs)
        self._jobs |= {each: load_job(self.node.given.state, each) for each in job_ids}
        victims = []
        for work in [self._jobs[each] for each in job_ids]:
            old = before.get(work.job_id, work).job
            if work.job.n > old.n:
                self._check_start(work, has_reserved=bool(old.reservation))
            elif work.job.displaced_by and old.state == "running":
                self._lenders.add(work.job_id)
                if work.job.state == "running" and not old.displaced_by:
                    victims.append(work)
            elif "made room" in work.job.cancel_reason and not old.cancel_ms:
                victims.append(work)
            if work.job.n > old.n or work.job.is_held or work.job.state in TERMINAL:
                self._lenders.discard(work.job_id)
            if work.job.state in TERMINAL:
                del self._jobs[work.job_id]
        for victim in victims:
            self._check_victim(victim)

    def _check_start(self, work: Work, *, has_reserved: bool) -> None:
        running = [each for each in self._jobs.values() if each.job.state == "running"]
        workers = list(map(self._last_call, self.node.workers.values()))
        used = _gib(each for each in running if not _is_call(each))
        for name in self._functions:
            used += max(_gib(e for e in of if e.spec.name == name) for of in (running, workers))
        need(used <= _CARD_GIB, "S-g", work.job_id)
        if not has_reserved and any(each.spec.name == work.spec.name for each in self._idle()):
            self._check_takeover(work, [each for each in running if each is not work])
        if work.job_id in self._lenders:
            self.seen["returned loan"] += 1
            return
        for lender in filter(self._has_key, self._owed(work)):
            used = _gib([lender, *(e for e in self._staying() if not _interrupts(e, lender))])
            is_taken = used - _gib([work]) <= _CARD_GIB < used
            need(not is_taken, "S-c", f"{work.job_id} has the room of {lender.job_id}")

    def _check_takeover(self, call: Work, running: list[Work]) -> None:
        self.seen["reused worker"] += 1
        if self._lenders or self._reserving() or call.job.front_ms or call.spec.preempt:
            return
        for work in (each for each in self._jobs.values() if not each.spec.concurrency):
            job = work.job
            is_ahead = (
                job.priority >= call.job.priority and job.submitted_ms < call.job.submitted_ms
            )
            if is_ahead and job.state == "pending" and not job.is_held:
                others = [e for e in self._idle() if e.job.priority > call.job.priority]
                lacks_room = _gib([work, *running, *others]) > _CARD_GIB
                is_beside = (
                    _gib([work, call, *(e for e in running if not e.is_leaving)]) <= _CARD_GIB
                )
                need(lacks_room or is_beside, "S-h", f"{call.job_id} overtakes {work.job_id}")

    def _check_dismissal(self, worker: GpuWorker) -> None:
        self.seen["dismissed worker"] += 1
        askers = self._reserving()
        owed = [each for asker in askers for each in self._owed(asker)]
        wanted = {each.job_id: each for each in (*self._staying(), *self._idle(), *askers, *owed)}
        need(self._is_gaming or _gib(wanted.values()) > _CARD_GIB, "S-i", worker.key)

    def _check_victim(self, victim: Work) -> None:
        self.seen["stopped server" if victim.spec.server else "interrupted job"] += 1
        askers = self._reserving()
        owed = [each for asker in askers for each in self._owed(asker)]
        present = (victim, *self._staying(), *self._idle())
        wanted = {each.job_id: each for each in (*present, *askers, *owed)}
        need(not askers or _gib(wanted.values()) > _CARD_GIB, "S-b", victim.job_id)
        if askers and all(each.job.displaced_by == victim.job_id for each in askers):
            quiet_ms = self.node.monotonic_ms - self._used_ms.get(victim.job_id, -_KEEP_MS)
            need(quiet_ms >= _KEEP_MS, "S-f", f"{victim.job_id} gave way after {quiet_ms} ms")

    def _check_waiting(self) -> None:
        node, staying = self.node, self._staying()
        drains = any(each.drains_since_ms is not None for each in node.served.values())
        is_exiting = any(each.is_leaving for each in node.workers.values())
        if self._is_gaming or drains or is_exiting or len(staying) < len(node.running()):
            return
        waiting = [e for e in self._jobs.values() if e.job.state != "running" and not e.job.is_held]
        for work in filter(self._has_key, waiting):
            firm = [each for each in staying if not _interrupts(work, each)]
            kept = [each for each in self._idle() if each.job.priority >= work.job.priority]
            could = firm != staying and _gib([work, *firm, *kept, *self._owed(work)]) <= _CARD_GIB
            need(not could, "S-a", f"{work.job_id} waits")
        if waiting:
            self._check_explanation(self.rng.choice(waiting).job_id)

    def _check_explanation(self, job_id: str) -> None:
        node, revision = self.node, self.node.given.state.revision
        if node.why(job_id).keys() & {"starting", "preempting"}:
            node.settle(1)
            need(node.given.state.revision > revision, "S-e", f"{job_id}: {node.why(job_id)}")


def main(seeds: int) -> bool:
    """Print the violations and the coverage of a campaign, and return whether it has failed."""
    seen, broken = Counter[str](), Counter[str]()
    for seed in range(seeds):
        card = SharedCard(seed // 2, with_calls=seed % 2 == 1)
        letter, text = broken_by(card.run)
        seen += card.seen
        if letter:
            broken[letter] += 1
            sys.stdout.write(f"seed {seed // 2}, with_calls={seed % 2 == 1}: {text}\n")
    sys.stdout.write(f"{seeds} seeds, violations: {dict(broken)}, coverage: {dict(seen)}\n")
    return bool(broken)


if __name__ == "__main__":
    sys.exit(main(int(sys.argv[1])))
