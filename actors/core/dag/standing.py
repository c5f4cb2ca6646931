"""The progress of a run: its step records, read from a view or cached from the change feed.

A cached `Standing` may lag behind the view, so it remembers the revision of each record. A decision
based on it checks those revisions, never the view's current ones.
"""

from __future__ import annotations

from collections import Counter

from actors.core.store.txn import ABSENT, Check
from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.cache import CACHED
from actors.model.notice import StoredNotice
from actors.model.run import STEP_TERMINAL, Step


class Census:
    """The members of one mapped step: how many there are by state, and which are open."""

    def __init__(self) -> None:
        self.states: Counter[str] = Counter()
        self.open: dict[int, Step] = {}
        self.cached = 0
        self.warned = 0
        self.failed: tuple[int, Step] | None = None  # the first that was seen, to tell why
        self.warnings: tuple[int, tuple[StoredNotice, ...]] | None = None  # of the first with any

    def copy(self) -> Census:
        """Return a copy that can be changed independently."""
        other = Census()
        other.states, other.open = self.states.copy(), dict(self.open)
        other.warned, other.failed, other.cached = self.warned, self.failed, self.cached
        other.warnings = self.warnings
        return other

    @property
    def made(self) -> int:
        """The number of members that exist. They are created in the order of their list."""
        return self.states.total()

    def take(self, index: int, before: Step | None, after: Step) -> None:
        """Apply one change of a member. `before` is None for a new member."""
        if before is not None:
            self.states[before.state] -= 1
        self.states[after.state] += 1
        self.warned += after.warned
        self.cached += after.reason == CACHED
        if after.state == "failed" and self.failed is None:
            self.failed = index, after
        if after.warnings and (self.warnings is None or index <= self.warnings[0]):
            self.warnings = index, after.warnings
        if after.state in STEP_TERMINAL:
            self.open.pop(index, None)
        else:
            self.open[index] = after


class Standing:
    """The records of a run's steps."""

    def __init__(self) -> None:
        self.steps: dict[str, Step] = {}
        self.members: dict[str, Census] = {}
        self.reuse: dict[str, Step] | None = None  # of a rerun, once it was reckoned
        self._revisions: dict[str, int] = {}  # of open records; an ended one is never put again

    def check(self, key: str) -> Check:
        """Return a check that a record still has the revision known here."""
        return key, self._revisions.get(key, ABSENT)

    def take(self, key: str, entry: Entry[Step]) -> None:
        """Apply a record's current value. A finished member is counted only once."""
        step = entry.record
        if step.state in STEP_TERMINAL:
            self._revisions.pop(key, None)
        else:
            self._revisions[key] = entry.revision
        _, name, index = keys.step_parts(key)
        if index is None:
            self.steps[name] = step
            return
        census = self.members.setdefault(name, Census())
        before = census.open.get(index)
        if before is not None:
            census.take(index, before, step)
        elif index >= census.made:
            census.take(index, None, step)


def standing_of(view: View, run_id: str) -> Standing:
    """Read a run's progress from a view."""
    standing = Standing()
    for key, entry in view.scan(keys.steps_of(run_id)):
        standing.take(key, entry)
    return standing
