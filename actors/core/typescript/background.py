"""Find the timers of a script's background work, such as a heartbeat that its entry stops.

Background work shares a variable with the entry, and none with the code that may call the entry.
Waiting for such work before calling the entry would be a deadlock.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Final

from actors.core.typescript.outline import is_constant, reachable, statement_at
from actors.core.typescript.scope import Reference
from actors.core.typescript.statements import Statements

_TIMERS: Final = frozenset({"setTimeout", "setImmediate"})


def background_timers(
    module: Statements, uses: dict[int, list[Reference]], entry: str
) -> list[Reference]:
    """Return the places where background work uses a function that may set a timer."""
    graph = _Graph(module, uses)
    if entry not in graph.declared:
        return []
    way = graph.tied_to(graph.declared[entry])
    variables = graph.needed_by([graph.declared[entry]]) - graph.constants
    sharers = graph.users_of(variables) - graph.constants - way
    background = graph.needed_by(sharers) - way

    setters = {start for start in uses if any(use.name in _TIMERS for use in uses[start])}
    setters = graph.users_of(setters | graph.imports)  # an imported function may be a `sleep`
    names = _TIMERS | {name for name, start in graph.declared.items() if start in setters}
    return [use for start in background for use in uses.get(start, ()) if use.name in names]


class _Graph:
    """The top-level statements. Each needs the statements that declare the names that it uses."""

    def __init__(self, module: Statements, uses: dict[int, list[Reference]]) -> None:
        imported = {name.name: each.start for each in module.imports for name in each.names}
        positions = imported | module.scope.values
        self.declared = {name: statement_at(module, at) for name, at in positions.items()}
        self.imports = {self.declared[name] for name in imported}
        self.constants = {start for start in module.starts if is_constant(module, start)}
        self._needs: dict[int, set[int]] = defaultdict(set)
        self._users: dict[int, set[int]] = defaultdict(set)
        for start, group in uses.items():
            for use in group:
                if use.name in self.declared:
                    self._needs[start].add(self.declared[use.name])
                    self._users[self.declared[use.name]].add(start)

    def needed_by(self, statements: Iterable[int]) -> set[int]:
        return reachable(statements, lambda start: self._needs[start])

    def users_of(self, statements: Iterable[int]) -> set[int]:
        return reachable(statements, lambda start: self._users[start])

    def tied_to(self, entry: int) -> set[int]:
        """Return the statements that may have a part in calling the entry."""

        def following(step: tuple[int, bool]) -> Iterator[tuple[int, bool]]:
            start, ties_users = step
            if ties_users:
                yield from ((user, True) for user in self._users[start])
            if start != entry:
                # A variable may hold the entry or its condition. A constant holds neither.
                yield from ((each, each not in self.constants) for each in self._needs[start])

        return {start for start, _ in reachable([(entry, True)], following)}
