"""Remembers what a `Code` was made from, so that checking it is cheaper than making it again."""

from __future__ import annotations

from collections.abc import Callable
from itertools import count
from typing import Any, Final

from actors.sent_code.data import Contents, contents_of, is_data

Read = Callable[[], Any]
MISSING: Final[Any] = object()


class Watch:
    """The variables that a `Code` depends on, and those whose values travel beside it."""

    def __init__(self) -> None:
        self._checks: list[Callable[[], bool]] = []
        self._values: dict[str, Read] = {}

    def same(self, read: Read) -> Any:
        """Return an object, and expect to find the same one next time."""
        thing = read()
        self._checks.append(lambda: read() is thing)
        return thing

    def equal(self, read: Read) -> Any:
        """Return a fact, and expect it to stay true."""
        fact = read()
        self._checks.append(lambda: bool(read() == fact))
        return fact

    def value(self, name: str, read: Read, contents: Contents) -> str:
        """Add a value that may change while it stays of the same kind. Return its unique name."""
        if is_data(read()):
            self._checks.append(lambda: is_data(now := read()) and contents_of(now) == contents)
        else:
            cls = type(read())
            self._checks.append(lambda: type(now := read()) is cls and contents_of(now) == contents)
        names = (name if n == 1 else f"{name} ({n})" for n in count(1))
        name = next(each for each in names if each not in self._values)
        self._values[name] = read
        return name

    def fixed(self, name: str) -> Any:
        """Return one of the values, and expect it to stay the same."""
        return self.same(self._values[name])

    def is_unchanged(self) -> bool:
        """Return whether the `Code` is still right."""
        return all(check() for check in self._checks)

    def values(self) -> dict[str, Any]:
        """Return the current values."""
        return {name: read() for name, read in self._values.items()}
