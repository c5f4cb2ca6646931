"""A module's top-level statements, and the top-level names that each of them uses."""

from __future__ import annotations

import re
from bisect import bisect_right
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable
from typing import Final, TypeVar

from actors.core.typescript.scope import Reference
from actors.core.typescript.statements import Statements

_DEFINITION: Final = re.compile(
    r"""(?:export\s+)?(?:default\s+)?
    (?: (?:async\s+)?(?:function|class)\b[\s*]*[\w$]+
      | (?:const|let|var)\s+[\w$]+\s*=\s*(?:async\b\s*)?
        (?:function\b|(?:\([^()]*\)|[\w$]+)\s*=>|(?P<data>[{\[])) )""",
    re.VERBOSE,
)
_LITERAL: Final = re.compile(
    r"""(?:export\s+)?const\s+[\w$]+\s*=\s*(?:[\d_.* ]+|"[^"\n]*"|'[^'\n]*')[;\n]"""
)
_EXPORT_OF_NAMES: Final = re.compile(
    r"export\s*(?:default\s*)?\{|export\s+default\s+\w+\s*(?:;|$)", re.MULTILINE
)

T = TypeVar("T")


class Outline:
    """A graph of the top-level statements, which are identified by their start in the source.

    Each statement needs the statements that declare the names that it uses.
    """

    def __init__(self, module: Statements) -> None:
        self.module = module
        self.statements = set(module.starts)
        imported = {name.name: each.start for each in module.imports for name in each.names}
        positions = imported | module.scope.values
        self.declared = {name: self.statement_at(at) for name, at in positions.items()}
        self.imports = {self.declared[name] for name in imported}
        self.definitions: set[int] = set()  # of functions, classes, objects and arrays
        self.constants: set[int] = set()  # functions, classes, and constant numbers and strings
        for start, names in Counter(self.declared.values()).items():
            if names == 1:  # a further declaration in the statement may run any code
                self._classify(start)
        self.needs: dict[int, set[int]] = defaultdict(set)
        self.users: dict[int, set[int]] = defaultdict(set)
        self._uses: dict[int, list[Reference]] = defaultdict(list)
        for reference in module.references:
            self._add_use(reference)

    def _classify(self, start: int) -> None:
        if definition := _DEFINITION.match(self.module.source, start):
            self.definitions.add(start)
            if not definition["data"]:
                self.constants.add(start)
        elif _LITERAL.match(self.module.source, start):
            self.constants.add(start)

    def _add_use(self, use: Reference) -> None:
        start = self.statement_at(use.at)
        is_local = use.declared_in() is not self.module.scope
        if is_local or _EXPORT_OF_NAMES.match(self.module.source, start):
            return
        self._uses[start].append(use)
        if use.name in self.declared:
            self.needs[start].add(self.declared[use.name])
            self.users[self.declared[use.name]].add(start)

    def statement_at(self, at: int) -> int:
        """Return the statement around a position."""
        starts = self.module.starts
        return starts[max(bisect_right(starts, at) - 1, 0)]

    def statements_with(self, pattern: re.Pattern[str]) -> set[int]:
        """Return the statements whose text contains a match."""
        return {self.statement_at(found.start()) for found in pattern.finditer(self.module.source)}

    def uses_in(self, statements: Iterable[int]) -> list[Reference]:
        """Return the uses of top-level and global names. A list of exports counts as no use."""
        return [use for start in sorted(statements) for use in self._uses[start]]

    def needed_by(self, statements: Iterable[int], among: set[int]) -> set[int]:
        """Return these statements, and all that they need without going beyond `among`."""
        return reachable(statements, lambda start: self.needs[start] & among)

    def users_of(self, statements: Iterable[int], among: set[int]) -> set[int]:
        """Return these statements, and all that need them without going beyond `among`."""
        return reachable(statements, lambda start: self.users[start] & among)


def reachable(roots: Iterable[T], following: Callable[[T], Iterable[T]]) -> set[T]:
    """Return the roots, and everything that follows from them in any number of steps."""
    found = set(roots)
    pending = list(found)
    while pending:
        new = set(following(pending.pop())) - found
        found |= new
        pending += new
    return found
