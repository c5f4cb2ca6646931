"""The names that each part of a program declares, and the declaration that a name refers to.

Two things depend on this: an import stays only if a value refers to it, and a name within an enum
may refer to one of its members.
"""

from __future__ import annotations

from typing import NamedTuple


class Scope:
    """A module, the parameters or body of a function, a block, or the members of an enum."""

    def __init__(self, outer: Scope | None = None, *, holds_vars: bool = True) -> None:
        self.outer = outer
        self.holds_vars = holds_vars  # a `var` within it does not reach further out
        self.values: dict[str, int] = {}  # with a position in their declarations
        self.types: set[str] = set()
        self.enums: dict[str, Scope] = {}  # the declarations of one enum share their scope
        self.enum_object = ""  # in the scope of an enum: the variable that holds its members

    def of_vars(self) -> Scope:
        """Return the scope to which a `var` that is declared here belongs."""
        scope = self
        while not scope.holds_vars and scope.outer is not None:
            scope = scope.outer
        return scope


class Reference(NamedTuple):
    """A name that stands for a value. `is_shorthand`: it is also a key, as in `{ name }`."""

    name: str
    at: int
    scope: Scope
    is_shorthand: bool = False

    def declared_in(self) -> Scope:
        """Return the nearest scope that declares the name, or else that of the module."""
        scope = self.scope
        while self.name not in scope.values and scope.outer is not None:
            scope = scope.outer
        return scope
