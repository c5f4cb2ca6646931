"""An index of the reruns that still need the steps of earlier runs."""

from __future__ import annotations

from collections.abc import Set

from actors.core.store.view import View
from actors.model import keys
from actors.model.run import RUN_SUCCEEDED, Run


class Reuses:
    """A rerun needs the runs that it reuses until it has succeeded, because it may be repeated."""

    def __init__(self) -> None:
        self._earlier: dict[str, tuple[str, ...]] = {}  # by rerun
        self._reruns: dict[str, set[str]] = {}  # by earlier run

    @classmethod
    def of(cls, view: View) -> Reuses:
        """Return the index of all runs in a view."""
        reuses = cls()
        for key, entry in view.scan(keys.RUNS):
            reuses.update(keys.last(key), entry.record)
        return reuses

    def __contains__(self, run_id: object) -> bool:
        return run_id in self._reruns

    def reruns_of(self, run_id: str) -> Set[str]:
        """Return the reruns that need a run."""
        return self._reruns.get(run_id, frozenset())

    def update(self, run_id: str, run: Run | None) -> tuple[str, ...]:
        """Note a run's current record. Return the earlier runs that this may concern."""
        before = self._earlier.pop(run_id, ())
        for earlier in before:
            self._reruns[earlier].remove(run_id)
            if not self._reruns[earlier]:
                del self._reruns[earlier]
        if run is None or not run.reuses or run.state in RUN_SUCCEEDED:
            return before
        self._earlier[run_id] = run.reuses
        for earlier in run.reuses:
            self._reruns.setdefault(earlier, set()).add(run_id)
        return run.reuses
