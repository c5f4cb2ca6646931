"""The calls that recreate objects which are neither data nor have a statement of their own."""

from __future__ import annotations

import collections
import enum
import functools
import logging
import operator
import re
import types
import typing
from collections.abc import Callable
from typing import Any, Final, NamedTuple

_CACHED: Final = type(functools.cache(len))


class Recipe(NamedTuple):
    """A call."""

    function: Callable[..., Any]
    arguments: tuple[Any, ...] = ()
    keywords: dict[str, Any] = {}


def recipe_for(thing: Any) -> Recipe | None:
    """Return the call that recreates an object, if there is one."""
    match thing:
        case logging.Logger():
            return Recipe(logging.getLogger, () if thing is logging.root else (thing.name,))
        case re.Pattern():
            return Recipe(re.compile, (thing.pattern, int(thing.flags)))
        case functools.partial():
            return Recipe(functools.partial, (thing.func, *thing.args), thing.keywords)
        case types.MethodType() | types.BuiltinMethodType() if thing.__self__ is not None:
            return Recipe(getattr, (thing.__self__, thing.__name__))
        case typing.TypeVar():
            return Recipe(typing.TypeVar, (thing.__name__,))
    if type(thing) is object:
        return Recipe(object)
    if type(thing) is _CACHED:
        cache = Recipe(functools.lru_cache, (), dict(thing.cache_parameters()))
        return Recipe(operator.call, (cache, thing.__wrapped__))
    return _alias(thing)


def recipe_for_class(cls: type) -> Recipe | None:
    """Return the call that recreates a class which no `class` statement has defined."""
    module = {"module": "__main__"}
    if cls.__bases__ == (tuple,) and hasattr(cls, "_fields"):
        defaults = {"defaults": tuple(vars(cls)["_field_defaults"].values()), "rename": True}
        return Recipe(collections.namedtuple, (cls.__name__, cls._fields), module | defaults)
    if issubclass(cls, enum.Enum) and cls.__bases__[0].__module__ == "enum":
        members = tuple((name, each.value) for name, each in cls.__members__.items())
        return Recipe(cls.__bases__[0], (cls.__name__, members), module)
    return None


def _alias(thing: Any) -> Recipe | None:
    """Return the recipe for a type such as `list[float]` or `int | None`."""
    origin, arguments = typing.get_origin(thing), typing.get_args(thing)
    if origin is None or not arguments:
        return None
    return Recipe(
        operator.getitem, (typing.Union if origin is types.UnionType else origin, arguments)
    )
