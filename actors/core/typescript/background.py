"""Find a script's background work, such as a heartbeat that its entry stops.

Waiting for such work before calling the entry would be a deadlock. The entry can only stop work
with which it shares a variable or an import.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from actors.core.typescript.outline import Outline, reachable
from actors.core.typescript.scope import Reference

_TIMERS: Final = frozenset({"setTimeout", "setImmediate"})
_SETS_TIMER: Final = re.compile("setTimeout|setImmediate|AbortSignal.timeout")
_WAITS_FOR_PROMISE: Final = re.compile(r"\.then\(|\bawait\b")


class Background:
    """The relation between a script's timers and the statement that declares its entry."""

    def __init__(self, outline: Outline, entry: int) -> None:
        self._outline = outline
        self._entry = entry
        everything = outline.statements
        variables = outline.needed_by([entry], everything) - outline.constants
        self._sharers = outline.users_of(variables, everything) - outline.constants
        self._tied = self._tied_to_entry()
        self._own_setters = outline.statements_with(_SETS_TIMER)
        self._setters = self._own_setters | outline.imports  # an import may be a `sleep`

    def timers(self) -> list[Reference]:
        """Return the uses that may set a timer, in background work that can't call the entry."""
        outline = self._outline
        background = outline.needed_by(self._sharers - self._tied, outline.statements) - self._tied
        setters = outline.users_of(self._setters, outline.statements)
        names = _TIMERS | {name for name, start in outline.declared.items() if start in setters}
        return [use for use in outline.uses_in(background) if use.name in names]

    def has_all_timers(self) -> bool:
        """Return whether the entry may stop every timer, and no code that receives it waits."""
        outline = self._outline
        others = outline.statements - {self._entry}
        callers = outline.users_of(outline.users[self._entry] & others, others)
        if not callers:  # the entry's own statement hands it on
            return False
        receivers = outline.needed_by(callers, others)
        if receivers & (self._setters | outline.statements_with(_WAITS_FOR_PROMISE)):
            return False
        stoppable = outline.needed_by({self._entry} | (self._sharers - callers), others)
        # An import matters only if the entry or its callers are connected to it.
        setters = self._own_setters | (outline.imports & (self._tied | stoppable))
        return bool(setters) and outline.users_of(setters, others) - callers <= stoppable

    def _tied_to_entry(self) -> set[int]:
        """Return the statements that may have a part in calling the entry."""
        outline = self._outline

        def following(step: tuple[int, bool]) -> Iterator[tuple[int, bool]]:
            start, ties_users = step
            if ties_users:
                yield from ((user, True) for user in outline.users[start])
            if start != self._entry:
                # A variable may hold the entry or its condition. A constant holds neither.
                yield from ((each, each not in outline.constants) for each in outline.needs[start])

        return {start for start, _ in reachable([(self._entry, True)], following)}
