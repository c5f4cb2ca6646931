"""Evict finished runs and their steps: by age, and oldest first when there are too many.

Rules of this file:
E1  Like a job, a run is deleted under `at(run)` and in a closed bucket of ids (R11 in
    `docs/internals/job-lifecycle.md`). Its steps are deleted first, so leftovers are always found.
E2  A run is kept while an unfinished rerun reuses its steps (see `rerun.py`). A sub-run is kept as
    long as its parent run, which reads its outputs.
E3  The jobs of a run are kept as long as the run: `Retention` holds them until then.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Container, Iterable, Iterator
from itertools import islice
from typing import Final

from actors import limits
from actors.core.dag.carried import let_go
from actors.core.job.evict import Retention
from actors.core.records import buckets
from actors.core.records.content import Change
from actors.core.records.deletion import delete
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.model import keys
from actors.model.run import RUN_TERMINAL

_COVERED: Final = 256  # more runs than one transaction evicts


def evict_runs(view: View, run_ids: Iterable[str], *, now_ms: int) -> Txn | None:
    """Return the next transaction that evicts these runs, None when none of them can go."""
    taken_over = {
        other
        for _, entry in view.scan(keys.RUNS)
        if entry.noun.state not in RUN_TERMINAL
        for other in entry.noun.reuses
    }
    going = [
        (keys.run(run_id), entry.revision)
        for run_id in run_ids
        for entry in [view.get(keys.run(run_id))]
        if entry is not None
        and entry.noun.state in RUN_TERMINAL
        and buckets.is_over(run_id, now_ms)
        and run_id not in taken_over
        and (not entry.noun.of_run or view.get(keys.run(entry.noun.of_run)) is None)
    ]
    return delete(view, going, _parts_of, now_ms)


def _parts_of(view: View, run_id: str, going: Container[str]) -> Iterator[Change]:
    """Yield what deletes the records of a run, its own last."""
    for key, _ in view.scan(keys.steps_of(run_id)):
        yield Change(ops=((key, None),))
    entry = view.get(keys.run(run_id))
    assert entry is not None, "the caller has seen the run in this view"
    yield let_go(view, run_id, entry.noun, going)


class RunRetention(Retention):
    """The ended runs in the order of their ends.

    A sub-run is held by the run that it is part of; what an open run takes over from is skipped.
    """

    def __init__(self) -> None:
        super().__init__(keep=limits.TERMINAL_KEEP_RUNS)
        self._reuses: dict[str, tuple[str, ...]] = {}  # open run → those that it takes over from
        self._taken_over: Counter[str] = Counter()  # those, by how many take over from them

    def add(self, id_: str, ended_ms: int, held_by: str = "") -> None:
        """Add a run that has ended: it takes over from no other any more."""
        self._let_go(id_)
        super().add(id_, ended_ms, held_by)

    def discard(self, id_: str) -> None:
        """Remove an evicted run; its parts may go from now on."""
        self._let_go(id_)
        super().discard(id_)
        self.release(id_)

    def hold(self, run_id: str, reuses: tuple[str, ...]) -> None:
        """Keep what an open run takes over from, until it has ended or is gone."""
        if reuses and run_id not in self._reuses:
            self._reuses[run_id] = reuses
            self._taken_over.update(reuses)

    def _let_go(self, run_id: str) -> None:
        if reuses := self._reuses.pop(run_id, ()):
            self._taken_over -= Counter(reuses)

    def covering(self, runs: int) -> int:
        """Return how many of the oldest runs make up this many runs, counting their sub-runs."""
        count = 0
        for _, run_id in self._order:
            if runs <= 0 or count >= _COVERED:
                break
            count += 1
            runs -= 1 + len(self._held.get(run_id, ()))
        return count

    def excess(self, now_ms: int, limit: int, steps: int = 0, finished: int = 0) -> list[str]:
        """Return the runs to evict, oldest first, at most `limit`.

        `steps` and `finished` are the numbers of steps and of finished runs in the store, including
        sub-runs. While there are too many steps, about one run at a time goes.
        """
        count = max(self.count(now_ms), self.covering(finished - limits.TERMINAL_KEEP_RUNS))
        if steps > limits.TERMINAL_KEEP_STEPS:
            count = max(count, 1 + len(self._taken_over))
        oldest = self._order.islice(0, count)
        return list(islice((id_ for _, id_ in oldest if not self._taken_over[id_]), limit))
