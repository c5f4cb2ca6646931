"""Finds the methods of a class that can be called remotely.

These are its public functions, including inherited ones. Names that begin with `_`, properties,
class methods and static methods are excluded, so that only ordinary methods are exposed.
"""

from __future__ import annotations

import inspect
import sys
from collections.abc import Callable, Iterable
from typing import Any, Final, TypeVar

import msgspec

DEFAULT_SCOPE: Final = "run"
_SCOPES: Final = ("read", "run", "write", "admin")
_F = TypeVar("_F", bound=Callable[..., Any])


class Method(msgspec.Struct, array_like=True, frozen=True):
    """One method: the scope that a remote caller needs, and whether the method streams items.

    A call without keywords has from `least` to `most` arguments. It gets `num_returns` refs.
    """

    name: str
    scope: str = DEFAULT_SCOPE
    streams: bool = False
    least: int = 0
    most: int = sys.maxsize
    num_returns: int = 1


def method(*, scope: str = DEFAULT_SCOPE, num_returns: int = 1) -> Callable[[_F], _F]:
    """Set the scope that a caller's token needs for a method, or the number of its results.

    Raises ValueError for an unknown scope.
    """
    if scope not in _SCOPES:
        raise ValueError(f"unknown scope {scope!r}; the scopes are {', '.join(_SCOPES)}")

    def mark(function: _F) -> _F:
        function.__dict__["actor_options"] = scope, num_returns
        return function

    return mark


def methods_of(cls: type) -> dict[str, Method]:
    """Return the methods of a class by name."""
    found = {}
    for name in dir(cls):
        function = inspect.getattr_static(cls, name)
        if not name.startswith("_") and inspect.isfunction(function):
            streams = inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function)
            scope, results = function.__dict__.get("actor_options", (DEFAULT_SCOPE, 1))
            found[name] = Method(name, scope, streams, *_positions(function), results)
    return found


def _positions(function: Callable[..., Any]) -> tuple[int, int]:
    """Return how many arguments a method takes by position, without `self`."""
    code, defaults = function.__code__, function.__defaults__ or ()
    most = sys.maxsize if code.co_flags & inspect.CO_VARARGS else code.co_argcount - 1
    return code.co_argcount - 1 - len(defaults), most


def waits(cls: type) -> bool:
    """Return whether a class has `async` methods, and so lives on the actor loop."""
    functions = [getattr(cls, name) for name in methods_of(cls)]
    return any(
        inspect.iscoroutinefunction(each) or inspect.isasyncgenfunction(each) for each in functions
    )


def did_you_mean(name: str, known: Iterable[str]) -> str:
    """Return "; did you mean 'x'?" for the closest known name, "" when none is close."""
    import difflib  # only a wrong name needs it

    close = difflib.get_close_matches(name, list(known), n=1)
    return f"; did you mean {close[0]!r}?" if close else ""
