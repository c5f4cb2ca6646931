"""A definition on its way to another process: the steps that build it there.

Each step yields an object, and later steps refer to that object by the step's index.
"""

from __future__ import annotations

import msgspec

Position = tuple[int, int]  # a line and a column


class Source(msgspec.Struct, array_like=True, frozen=True):
    """The lines of one `def` or `class` statement, and where they were written."""

    file: str
    line: int
    text: str
    prefix: str  # of its qualified name, such as "main.<locals>."


class _Step(msgspec.Struct, array_like=True, frozen=True, tag=True):
    pass


class Imported(_Step, frozen=True):
    """A module, or the object with this qualified name in it."""

    module: str
    name: str = ""


class Constant(_Step, frozen=True):
    """An argument of another step."""

    value: str | int | bool | None


class Value(_Step, frozen=True):
    """One of the values that travel beside the code."""

    name: str


class Items(_Step, frozen=True):
    """A tuple."""

    items: tuple[int, ...]


class Called(_Step, frozen=True):
    """The result of a call."""

    function: int
    arguments: tuple[int, ...]
    keywords: tuple[tuple[str, int], ...]


class Namespace(_Step, frozen=True):
    """The globals of a script."""


class Bound(_Step, frozen=True):
    """Sets a global."""

    namespace: int
    name: str
    value: int


class Defined(_Step, frozen=True):
    """The class or function that a statement defines.

    `cells` are the variables of the functions around it. `known` has the results of some of its
    expressions, which aren't evaluated again.
    """

    source: Source
    namespace: int
    cells: tuple[tuple[str, int], ...]
    known: tuple[tuple[Position, int], ...]


class Class(_Step, frozen=True):
    """A new class, or the one with the same `identity` if an earlier load has made it.

    Only the classes of values have an identity, so that actors in one process agree on them.
    """

    made: int
    identity: str


Step = Imported | Constant | Value | Items | Called | Namespace | Bound | Defined | Class


class Code(msgspec.Struct, array_like=True, frozen=True, cache_hash=True):
    """The steps that build a definition, and the index of the one that yields it."""

    steps: tuple[Step, ...]
    result: int
