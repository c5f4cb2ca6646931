"""A store, deciders with views that lag and crash, an executor, and people who stop runs.

Every transaction that commits is looked at (P1 to P6, P8, P9); at the end all must have ended (P7)
and, where nobody asked for a stop, as the oracle says (P3).
"""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Callable
from typing import Any

from actors import limits
from actors.core import dag
from actors.core.dag.standing import Standing
from actors.core.dag.trigger import is_open
from actors.core.job import whole
from actors.core.job.states import move
from actors.core.store.extension import ViewAfter
from actors.core.store.state import State
from actors.core.store.txn import Committed, Txn, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import decode, encode
from actors.model.ids import make_id
from actors.model.job import TERMINAL, Output
from actors.model.pipeline import Pipeline
from actors.model.run import RUN_TERMINAL, STEP_TERMINAL
from tests.sim.pipelines.plans import DELAY_MS, Plan, expected

_BEGAN = 1_800_000_000_000


class Violation(AssertionError):
    """An invariant does not hold."""


class Decider:
    """A node: its view is the store as of some commit, and it may keep standings.

    Those follow the feed, so that they may be behind the view.
    """

    def __init__(self) -> None:
        self.state = State()
        self.applied = 0
        self.standings: dict[str, Standing] = {}
        self._untold: list[str] = []  # steps that have changed in the view

    def crash(self) -> None:
        self.standings.clear()

    def apply(self, txn: Txn) -> None:
        assert isinstance(self.state.apply(txn), Committed)
        self.applied += 1
        self._untold += [key for key, _ in txn.ops if key.startswith("step/")]

    def hear(self) -> None:
        """Have the standings catch up with the view."""
        for key in self._untold:
            standing = self.standings.get(key.split("/")[1])
            entry = self.state.get(key)
            if standing is not None and entry is not None:
                standing.take(key, entry)
        self._untold.clear()


class World:
    """One schedule of one plan, from one seed."""

    def __init__(
        self, plan: Plan, rng: random.Random, cut: Callable[[Txn], Txn], *, runs: int, stops: bool
    ) -> None:
        self.plan = plan
        self.rng = rng
        self.cut = cut
        self.stops = stops
        self.now_ms = _BEGAN
        self.store = State()
        self.log: list[Txn] = []
        self.deciders = [Decider() for _ in range(rng.choice((1, 2, 3)))]
        self.flying: list[Txn] = []
        self.work_of: dict[str, str] = {}  # step key → its job or run
        self.sub_runs: dict[str, tuple[str, int]] = {}  # run → its step key, and its number there
        self.ended: dict[str, Any] = {}
        self.counts: Counter[str] = Counter()
        self._minted = 0
        self._define()
        self.runs = [self._trigger() for _ in range(runs)]
        self.stopped: set[str] = set()

    # -- set up

    def _define(self) -> None:
        for spec in (self.plan.spec, self.plan.child):
            digest, ops = dag.define(spec)
            record = Pipeline(definition=digest, steps=len(spec.steps), updated_ms=_BEGAN)
            self.commit(Txn((), (*ops, (keys.pipeline(spec.name), encode(record)))))

    def _trigger(self) -> str:
        run_id = self.new_id()
        txn = dag.trigger(self.store, "drawn", run_id=run_id, inputs=None, now_ms=self.now_ms)
        assert isinstance(txn, Txn), txn
        self.commit(txn)
        return run_id

    def new_id(self) -> str:
        self._minted += 1
        return make_id(self.now_ms, self._minted << 40 | self.rng.getrandbits(20))

    # -- the store

    def commit(self, txn: Txn) -> bool:
        """Apply a transaction and look at what it did."""
        if isinstance(self.store.apply(txn), Committed):
            self.log.append(txn)
            self._look_at(txn)
            return True
        return False

    def _look_at(self, txn: Txn) -> None:
        if len(txn.ops) > limits.TXN_OPS:
            raise Violation(f"P9: {len(txn.ops)} ops")
        for key, value in txn.ops:
            record = None if value is None else decode(keys.kind(key), value)
            match keys.kind(key):
                case "step":
                    self._look_at_step(key, record)
                case "run":
                    self._look_at_run(key, record)
                case "job" if record is not None:
                    if self.ended.get(key, record) != record:
                        raise Violation(f"P4: {key} changed after its end")
                    if record.state in TERMINAL:
                        self.ended[key] = record
                case "spec" if record is not None:
                    self.counts["content"] += bool(record.input_digest)
                    self._look_at_input(key, record)
                case "runslot":
                    if self.store.count("runslot") > self.plan.limit:
                        raise Violation("P8: more runs go than the limit lets")

    def _look_at_step(self, key: str, step: Any) -> None:
        run_id, name, index = keys.step_parts(key)
        run = self.store.get(keys.run(run_id))
        assert run is not None
        if self.ended.setdefault(key, step) != step:
            raise Violation(f"P4: {key} changed after its end")
        if step.state not in STEP_TERMINAL:
            del self.ended[key]
        self._look_at_map(key, step, run_id, name, index)
        work = step.job or step.run
        drawn = self.plan.steps.get(name) if run.record.pipeline == "drawn" else None
        is_retry = bool(work) and self.work_of.setdefault(key, work) != work
        if is_retry:
            self._look_at_retry(key, step, drawn)
        elif step.run:
            self.sub_runs.setdefault(step.run, (key, 0))
        is_first = step.since_ms == step.started_ms and not (step.run and step.due_ms)
        if step.state in ("running", "waiting") and (is_first or is_retry):
            self._look_at_start(run_id, run.record, name, drawn, index)

    def _look_at_retry(self, key: str, step: Any, drawn: Any) -> None:
        last = self.store.get(keys.run(self.work_of[key]))
        if last is None or last.record.state != "failed":
            raise Violation(f"P1: {key} has two jobs or sub-runs")
        number = self.sub_runs[self.work_of[key]][1] + 1
        if number >= drawn.attempts or step.since_ms < last.record.since_ms + DELAY_MS:
            raise Violation(f"P1: {key} is retried too often or too early")
        self.work_of[key], self.sub_runs[step.run] = step.run, (key, number)
        self.counts["retried"] += 1
        self.counts["timed out"] += last.record.reason == "timeout"

    def _look_at_map(self, key: str, step: Any, run_id: str, name: str, index: Any) -> None:
        """A map ends with the last of its members, and has none afterwards."""
        if index is not None and step.state not in STEP_TERMINAL:
            whole = self.store.get(keys.step(run_id, name))
            if whole is None or whole.record.state in STEP_TERMINAL:
                raise Violation(f"P6: {key} is open, and its map is not")
        if index is None and step.members > 0 and not step.reused and step.state in STEP_TERMINAL:
            for member, entry in self.store.scan(f"{key}/"):
                if entry.record.state not in STEP_TERMINAL:
                    raise Violation(f"P6: {key} ended before {member}")

    def _look_at_start(self, run_id: str, run: Any, name: str, drawn: Any, index: Any) -> None:
        if drawn is None:
            return
        for waited in drawn.waits_for if index is None else ():
            other = self.store.get(keys.step(run_id, waited))
            if other is None or other.record.state not in STEP_TERMINAL:
                raise Violation(f"P2: {name} began before the end of {waited}")
        if (run.stop_ms and not drawn.spec.is_final) or run.stop_finally:
            raise Violation(f"P5: {name} began after a stop")
        if drawn.spec.is_final:
            for other_name, main in self.plan.steps.items():
                entry = self.store.get(keys.step(run_id, other_name))
                if not main.spec.is_final and (
                    entry is None or entry.record.state not in STEP_TERMINAL
                ):
                    raise Violation(f"P2: {name} began before the end of {other_name}")

    def _look_at_input(self, key: str, spec: Any) -> None:
        """A job gets the whole output of what it takes from, the last members included."""
        drawn = self.plan.steps.get(spec.name)
        if drawn is None or not drawn.takes:
            return
        source = self.plan.steps[drawn.takes]
        job = self.store.get(keys.job(keys.last(key)))
        assert job is not None
        came = self.store.get(keys.step(job.record.run, drawn.takes))
        assert came is not None
        wanted: Any = None
        if came.record.state == "succeeded" and source.spec.map is not None:
            place = came.record.reused or job.record.run
            ends = [self.store.get(keys.step(place, drawn.takes, i)) for i in range(99)]
            wanted = [
                f"{drawn.takes}/{i}" if good and ends[i] is not None else None
                for i, good in enumerate(source.outcomes)
            ]
        elif came.record.state == "succeeded" and came.record.job:
            wanted = drawn.takes
        given = whole(self.store, spec).input
        if source.spec.gate is None and not source.spec.pipeline and given != wanted:
            raise Violation(f"P10: {spec.name} got {given!r}, expected {wanted!r}")

    def _look_at_limit(self) -> None:
        going = [
            key
            for key, entry in self.store.scan("run/")
            if entry.record.state == "running" and entry.record.pipeline == "drawn"
        ]
        if self.plan.limit and len(going) > self.plan.limit:
            raise Violation(f"P8: {len(going)} runs go, the limit is {self.plan.limit}")

    def _look_at_run(self, key: str, run: Any) -> None:
        if self.ended.setdefault(key, run) != run:
            raise Violation(f"P4: {key} changed after its end")
        if run.state not in RUN_TERMINAL:
            del self.ended[key]
            self._look_at_limit()
            return
        for step_key, entry in self.store.scan(keys.steps_of(keys.last(key))):
            if entry.record.state not in STEP_TERMINAL:
                raise Violation(f"P6: {key} ended before {step_key}")
            if is_open(self.store, entry.record.run):
                raise Violation(f"P6: {key} ended before the sub-run of {step_key}")
            job = self.store.get(keys.job(entry.record.job)) if entry.record.job else None
            if job is not None and job.record.state not in TERMINAL:
                raise Violation(f"P6: {key} ended before a job of {step_key}")

    # -- what happens

    def act(self) -> None:
        """Let one thing happen, by chance."""
        rng, decider = self.rng, self.rng.choice(self.deciders)
        chance = rng.random()
        if chance < 0.25:
            self._catch_up(decider, rng.randint(1, 6))
        elif chance < 0.45:
            self._decide(decider)
        elif chance < 0.70 and self.flying:
            self._deliver()
        elif chance < 0.83:
            self._end_a_job()
        elif chance < 0.90:
            self._end_a_job_and_advance(decider)
        elif chance < 0.93:
            decider.crash()
        elif chance < 0.96 and self.flying:
            self.flying.pop(rng.randrange(len(self.flying)))  # its sender died with it
        elif chance < 0.98:
            self._answer_a_gate()
        elif self.stops and rng.random() < 0.4:
            self._stop()
        else:
            self.now_ms += rng.choice((1, 1_000, 15_000))

    def _catch_up(self, decider: Decider, most: int) -> None:
        for txn in self.log[decider.applied : decider.applied + most]:
            decider.apply(txn)
        if self.rng.random() < 0.4:
            decider.hear()

    def _decide(self, decider: Decider) -> None:
        runs = [keys.last(key) for key, _ in decider.state.scan("run/")]
        txn = self._advance(decider, decider.state, self.rng.choice(runs)) if runs else None
        if txn is not None:
            self.counts["decided"] += 1
            self.flying.append(self.cut(txn))

    def _advance(self, decider: Decider, view: View, run_id: str) -> Txn | None:
        standing = None
        if self.rng.random() < 0.7:
            if run_id not in decider.standings:
                decider.standings[run_id] = dag.standing_of(decider.state, run_id)
            standing = decider.standings[run_id]
        return dag.advance(view, run_id, now_ms=self.now_ms, new_id=self.new_id, standing=standing)

    def _end_a_job_and_advance(self, decider: Decider) -> None:
        """Decide the end of a job and what follows it as one, from a view that may be old."""
        found = self._next_of_a_job(decider.state)
        if found is None:
            return
        run_id, txn = found
        after = ViewAfter(decider.state, txn)
        advance = self._advance(decider, after, run_id)
        both = after.extend(advance) if advance is not None else None
        if both is not None:
            self.counts["extended"] += 1
            self.flying.append(self.cut(both))

    def _deliver(self) -> None:
        i = self.rng.randrange(len(self.flying))
        txn = self.flying[i]
        if self.rng.random() < 0.9:  # else it comes again
            self.flying.pop(i)
        self.counts["committed" if self.commit(txn) else "conflict"] += 1

    def _end_a_job(self) -> bool:
        found = self._next_of_a_job(self.store)
        return found is not None and self.commit(found[1])

    def _next_of_a_job(self, view: View) -> tuple[str, Txn] | None:
        """Return the start or the end of any open job, with its run."""
        jobs = [(key, e) for key, e in view.scan("job/") if e.record.state not in TERMINAL]
        jobs = [(key, e) for key, e in jobs if not self._hangs(e.record)]
        if not jobs:
            return None
        key, entry = self.rng.choice(jobs)
        job = entry.record
        if job.state == "pending":
            after = move(job, "claim", "running", now_ms=self.now_ms, n=1)
        elif job.cancel_ms:
            after = move(job, "cancel", "cancelled", now_ms=self.now_ms, reason="cancelled")
        elif self._succeeds(job):
            after = move(job, "succeed", "succeeded", now_ms=self.now_ms)
        else:
            after = move(job, "fail", "failed", now_ms=self.now_ms, reason="exit")
        ops = [(key, encode(after))]
        if after.state == "succeeded":
            text = f'"{job.step}"'.encode()
            ops.append((keys.output(keys.last(key), 0), encode(Output(text, len(text)))))
        return job.run, Txn((at(key, entry.revision),), tuple(ops))

    def _bad_step(self, run_id: str) -> Any:
        """Return the step of a sub-run that is drawn to fail or hang, and None for other runs."""
        if run_id not in self.sub_runs:
            return None
        key, number = self.sub_runs[run_id]
        _, name, index = keys.step_parts(key)
        drawn = self.plan.steps[name]
        return drawn if number < drawn.bad_runs[index or 0] else None

    def _hangs(self, job: Any) -> bool:
        drawn = self._bad_step(job.run)
        return drawn is not None and drawn.hangs and not job.cancel_ms

    def _succeeds(self, job: Any) -> bool:
        run = self.store.get(keys.run(job.run))
        assert run is not None
        if run.record.pipeline == "child":
            return self.plan.child_outcome[job.step] and not self._bad_step(job.run)
        name, _, index = job.step.partition("/")
        return self.plan.steps[name].outcomes[int(index or 0)]

    def _answer_a_gate(self, *, forced: bool = False) -> None:
        for key, entry in list(self.store.scan("step/")):
            run_id, name, _ = keys.step_parts(key)
            drawn = self.plan.steps.get(name)
            if entry.record.state != "waiting" or drawn is None or drawn.answer == "timeout":
                continue
            if forced or self.rng.random() < 0.5:
                approve = drawn.answer == "approve"
                txn = dag.answer_gate(
                    self.store,
                    run_id,
                    name,
                    approve=approve,
                    by="t",
                    comment="",
                    now_ms=self.now_ms,
                )
                if txn is not None:
                    self.commit(txn)

    def _stop(self) -> None:
        run_id = self.rng.choice([*self.runs, "none"])
        txn = dag.stop(self.store, run_id, "test", self.now_ms, again=self.rng.random() < 0.3)
        if txn is not None:
            self.stopped.add(run_id)
            self.commit(txn)

    def rerun(self) -> None:
        """Run what has ended again; whatever is taken over, the end must be the same."""
        before, self.runs = self.runs, []
        for old_id in before:
            run = self.store.get(keys.run(old_id))
            assert run is not None
            if not run.record.started_ms:
                continue
            since = self.rng.choice(("failed", "start", *self.plan.steps))
            new_id = self.new_id()
            txn = dag.rerun(self.store, old_id, run_id=new_id, since=since, now_ms=self.now_ms)
            assert isinstance(txn, Txn), txn
            self.commit(txn)
            self.runs.append(new_id)
            self.counts["rerun"] += 1

    # -- the end

    def settle(self) -> None:
        """Let one node do all that is left; everything must end (P7)."""
        decider = self.deciders[0]
        for _ in range(3_000):
            self._catch_up(decider, len(self.log))
            moved = False
            for key, entry in list(decider.state.scan("run/")):
                if entry.record.state in RUN_TERMINAL:
                    continue
                txn = dag.advance(
                    decider.state, keys.last(key), now_ms=self.now_ms, new_id=self.new_id
                )
                if txn is not None:
                    moved = self.commit(self.cut(txn)) or moved
                    self._catch_up(decider, len(self.log))
            if self._end_a_job():
                continue
            self._answer_a_gate(forced=True)
            if not moved and decider.applied == len(self.log):
                if self._all_ended():
                    return
                self._pass_time()
        raise Violation("P7: a run does not end")

    def _pass_time(self) -> None:
        """Go to the next time at which a node would wake up."""
        times = [dag.run_due_at(self.store, keys.last(key)) for key, _ in self.store.scan("run/")]
        times += [dag.step_due_at(self.store, key) for key, _ in self.store.scan("step/")]
        ahead = [each for each in times if each is not None and each > self.now_ms]
        if not ahead:
            raise Violation("P7: a run waits, and nothing is due")
        self.now_ms = min(ahead)

    def _all_ended(self) -> bool:
        return all(entry.record.state in RUN_TERMINAL for _, entry in self.store.scan("run/"))

    def check_oracle(self) -> None:
        """Hold what became of each run that nobody stopped against the oracle (P3)."""
        wanted, state = expected(self.plan)
        for key, entry in self.store.scan("step/"):
            self.counts["taken over"] += bool(entry.record.reused)
            self.counts["items taken over"] += key.count("/") == 3 and bool(entry.record.reused)
            if entry.record.reused and keys.step_parts(key)[1].startswith("f"):
                raise Violation(f"P3: {key} of finally was taken over")
        for run_id in self.runs:
            run = self.store.get(keys.run(run_id))
            assert run is not None
            if run_id in self.stopped or run.record.stop_ms:
                continue
            found = {
                name: entry.record.state
                for name in wanted
                for entry in [self.store.get(keys.step(run_id, name))]
                if entry is not None
            }
            if found != wanted:
                raise Violation(f"P3: {found}, expected {wanted}")
            if run.record.state != state:
                raise Violation(f"P3: the run {run.record.state}, expected {state}")
        if self.store.count("runslot"):
            raise Violation("P8: a place is never given back")
