"""The controller for pipeline runs: notifies their entities of changes, timeouts and due gates.

It also admits waiting runs when a concurrency limit allows, and deletes unreferenced pipeline
definitions and the seats of expired tokens.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, Final

from sortedcontainers import SortedList

from actors import addresses
from actors.controllers.entity import Advance
from actors.controllers.home import Home
from actors.controllers.pipeline_run import Reconsider, Repaired
from actors.core import dag
from actors.core.cluster.peers import Peers
from actors.core.dag.narrow import free_expired_seats
from actors.core.store.view import Change, Entry, View
from actors.model import keys
from actors.model.job import TERMINAL, Job
from actors.model.keys import Key
from actors.model.run import RUN_TERMINAL, Run, Step
from actors.runtime import Context, Effect, Effects, Tell, handles

_WHILE_IDLE: Final = ("run", "step", "runslot", "definition", "session")


class RunHome(Home):
    """One per node; a node alone is the home of all runs."""

    kinds: ClassVar = ("run/",)  # steps are looked at with their run
    follows: ClassVar = (*_WHILE_IDLE, "job")

    def __init__(self, view: View, peers: Peers) -> None:
        super().__init__(view, peers)
        self._open: set[str] = set()
        self._definitions: dict[str, str] = {}  # by run
        self._changed: dict[str, list[Key[Step]]] = {}  # run → its steps that changed
        self._has_moved = False  # since the last pass: what is found then is not a repair
        self._lines: dict[str, SortedList] = {}  # prefix of a limit's places → runs that wait
        self._line_of: dict[str, str] = {}

    # -- the feed

    def needed(self) -> tuple[str, ...]:
        """Follow jobs only while a run is open."""
        return self.follows if self._open else _WHILE_IDLE

    def rescan(self) -> Effects:
        """Derive everything from the state."""
        self._open.clear()
        self._changed.clear()
        self._lines.clear()
        self._line_of.clear()
        self._definitions.clear()
        super().rescan()
        for run_id in sorted(self._open):
            for key, _ in self.view.scan(keys.steps_of(run_id)):
                self._update_step(key)
        return None

    def changed(self, change: Change) -> Effects:
        """Update what is derived from a changed key."""
        if keys.is_under(change.key, keys.STEPS):
            self._update_step(change.key)
        elif keys.is_under(change.key, keys.JOBS):
            self._update_job(change.key)
        elif change.deleted and change.key.startswith("runslot/"):
            self._call_next(change.key[: change.key.rfind("/") + 1])
        return super().changed(change)

    def _call_next(self, prefix: str) -> None:
        """Let the first run of a line look again: a place is free, or another run left the line."""
        line = self._lines.get(prefix, ())
        first = next((run_id for run_id in line if run_id not in self._changed), None)
        if first is not None:
            self._changed[first] = []

    def _update_step(self, key: Key[Step]) -> None:
        self._turns.changed(key, self.due_at(key))
        if self.view.get(key) is not None:
            self._changed.setdefault(keys.step_parts(key)[0], []).append(key)

    def update(self, key: str) -> None:
        """Update what is derived from a run, which is new, has changed or is gone."""
        super().update(key)
        run_id = keys.last(key)
        entry = self.view.get(keys.run(run_id))
        self._open.discard(run_id)
        if entry is None:
            self._definitions.pop(run_id, None)
            self._line_up(run_id, None)
            return
        run = entry.record
        self._definitions[run_id] = run.definition
        self._line_up(run_id, run)
        if run.state not in RUN_TERMINAL:
            self._open.add(run_id)
            self._changed.setdefault(run_id, [])
        elif run.of_run:
            self._changed.setdefault(run.of_run, [])

    def _update_job(self, key: Key[Job]) -> None:
        entry = self.view.get(key)
        if entry is not None and entry.record.run and entry.record.state in TERMINAL:
            self._changed.setdefault(entry.record.run, [])

    def _line_up(self, run_id: str, run: Run | None) -> None:
        """Keep a run in the line of its limit while it waits for a place."""
        known = self._line_of.pop(run_id, "")
        if known:
            self._lines[known].discard(run_id)
            if not self._lines[known]:
                del self._lines[known]
        if run is None or run.state != "pending":
            if known:  # the next may have to end it (`cancel_running`), or take what it left
                self._call_next(known)
            return
        plan = dag.plan_of(self.view, run.definition)
        line = dag.line_of(self.view, plan.spec, run) if plan is not None else ""
        if line:
            self._line_of[run_id] = line
            self._lines.setdefault(line, SortedList()).add(run_id)

    # -- deciding

    def due_at(self, key: str) -> int | None:
        """Return when a run or one of its gates times out, or when a sub-run is retried."""
        if keys.is_under(key, keys.STEPS):
            return dag.step_due_at(self.view, key)
        return dag.run_due_at(self.view, keys.last(key))

    def act(self, key: str, now_ms: int) -> Effects:
        """Let the run's entity decide."""
        self._changed.setdefault(key.split("/")[1], [])
        return None

    def decide(self) -> Iterator[Effect]:
        """Tell the entities of runs what is due and what changed."""
        yield from super().decide()
        changed, self._changed = self._changed, {}
        for run_id, steps in changed.items():
            if self._is_open(run_id) and self._homes.rank(keys.run(run_id)) is not None:
                yield Tell(addresses.pipeline_run(run_id), Advance(tuple(steps)))

    def _is_open(self, run_id: str) -> bool:
        entry = self.view.get(keys.run(run_id))
        return entry is not None and entry.record.state not in RUN_TERMINAL

    # -- reconcile

    def moved(self) -> None:
        """Count nothing that the next pass finds as a repair."""
        super().moved()
        self._has_moved = True

    def check(self, key: str, entry: Entry[object]) -> Effects:
        """Let the entity of an open run decide from the state alone."""
        assert isinstance(entry.record, Run), "the pass scans only runs"
        if entry.record.state in RUN_TERMINAL or self._homes.rank(key) is None:
            return None
        has_news = bool(self._changed) or self._has_moved
        again = Reconsider(-1 if has_news else self._cursor)
        return [Tell(addresses.pipeline_run(keys.last(key)), again)]

    def end_pass(self) -> Iterator[Effect]:
        """Delete expired seats and one unreferenced definition. The next passes take the rest."""
        self._has_moved = False
        if self._homes.wait_ms(keys.SEATS) == 0:
            yield from self.submit("seats", free_expired_seats(self.view, self.clock.now_ms()))
        if self._cursor != self.view.revision:
            return  # a run may be missing from the index
        for digest in dag.unreferred(self.view, self._definitions.values()):
            if self._homes.wait_ms(keys.definition(digest)) == 0:
                txn = dag.collect(self.view, digest, self.clock.now_ms())
                yield from self.submit("collect", txn)
                return

    @handles(Repaired)
    def repaired(self, message: Repaired, context: Context) -> Effects:
        """Count what only the pass found."""
        self.repairs += 1
        return None
