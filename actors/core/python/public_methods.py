"""Find the methods that a warm class serves."""

from __future__ import annotations

import inspect
from collections.abc import Callable
from typing import Any


def public_methods(cls: type, instance: object) -> dict[str, Callable[..., Any]]:
    """Return the methods, bound to `instance`, without evaluating properties. Raises TypeError."""
    found = {}
    for name in dir(cls):
        if name.startswith("_") or name == "deploy":
            continue
        member = inspect.getattr_static(cls, name)
        function = inspect.unwrap(member)
        if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
            raise TypeError(
                f"{cls.__name__}.{name} can't be served, because it yields; return a list, or "
                "begin its name with an underscore. To stream a response, run your own HTTP server "
                "with a `serve` trigger"
            )
        if inspect.isfunction(function) and hasattr(member, "__get__"):
            found[name] = member.__get__(instance, cls)
    return found
