"""The controller for consumer groups: deletes unused groups and the groups of deleted topics."""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar

from actors import limits
from actors.controllers.home import Home
from actors.core.store.txn import Txn
from actors.core.store.view import Change
from actors.core.timing.ageing import Ageing
from actors.core.topic.groups import delete_group, group_at
from actors.model import keys
from actors.runtime import Effect, Effects


class GroupHome(Home):
    """One per node."""

    kinds: ClassVar = (keys.GROUPS,)
    follows: ClassVar = ("group", "topic", "session")
    per_turn: ClassVar = 16  # a group may have 256 cursors

    def on_start(self) -> Iterator[Effect]:
        """Follow the feed."""
        self._ageing = Ageing(self.clock)
        self._ageing.now_ms()
        yield from super().on_start()

    def changed(self, change: Change) -> Effects:
        """Look at a group that has changed, and at the groups of a topic that is deleted."""
        if change.deleted and keys.kind(change.key) == "topic":
            name = keys.last(change.key)
            for key, entry in self.view.scan(keys.GROUPS):
                if entry.record.topic == name:
                    self.update(key)
        return super().changed(change)

    def due_at(self, key: str) -> int | None:
        """Return when a group is to be deleted."""
        found = group_at(self.view, key)
        if found is None:
            return 0 if self.view.get(key) is not None else None
        if found.group.kind == "jobs" or found.group.members:
            return None
        return found.group.changed_ms + limits.GROUP_IDLE_S * 1000 + self._ageing.leapt_ms

    def due(self, key: str, now_ms: int) -> Txn | None:
        """Return what deletes a group whose time has come."""
        self._ageing.now_ms()  # takes note of a leap of the clock
        due_ms = self.due_at(key)
        if due_ms is None or due_ms > now_ms or not keys.is_under(key, keys.GROUPS):
            return None
        reason = "topic_deleted" if group_at(self.view, key) is None else "unused"
        return delete_group(self.view, key, reason, now_ms)
