"""An index of the waiting work whose node depends on other records."""

from __future__ import annotations

from collections.abc import Iterable

from actors.model.job import Job, Task
from actors.model.keys import Key


class Watchers:
    """The jobs and tasks that have to be placed again when a key changes."""

    def __init__(self) -> None:
        self.watched: dict[str, set[str]] = {}  # by the key of the job or task
        self._watchers: dict[str, dict[Key[Job | Task], None]] = {}

    def of(self, key: str) -> list[Key[Job | Task]]:
        """Return the work that watches a key."""
        return list(self._watchers.get(key, ()))

    def add(self, work: Key[Job | Task], watched: Iterable[str]) -> None:
        """Let work watch further keys."""
        for key in watched:
            self.watched.setdefault(work, set()).add(key)
            self._watchers.setdefault(key, {})[work] = None

    def remove(self, work: Key[Job | Task]) -> None:
        """Forget work that is in `watched`."""
        for key in self.watched.pop(work):
            del self._watchers[key][work]
            if not self._watchers[key]:
                del self._watchers[key]
