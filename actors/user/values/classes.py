"""Find the class that another process has named, or make a stand-in that has only its data."""

from __future__ import annotations

import collections
import dataclasses
import enum
import sys
from functools import lru_cache
from typing import Any, Final, NoReturn
from weakref import WeakValueDictionary

_LOCAL: Final = "<locals>"
_local_classes: Final[WeakValueDictionary[str, type]] = WeakValueDictionary()  # that were named


def name_of(cls: type) -> str:
    """Return the name by which another process finds a class."""
    if _LOCAL not in cls.__qualname__:
        return f"{cls.__module__}:{cls.__qualname__}"
    _local_classes[cls.__qualname__] = cls
    return f"__main__:{cls.__qualname__}"  # where `actors/sent_code` puts it


def loaded_class(name: str) -> type | None:
    """Return the class of a name, if this process has loaded it."""
    module, _, path = name.partition(":")
    found: Any = sys.modules.get(module)
    for part in [path] if _LOCAL in path else path.split("."):
        found = getattr(found, "__dict__", {}).get(part)
    return found if isinstance(found, type) else _local_classes.get(path)


@lru_cache(maxsize=256)
def record_class(name: str, fields: tuple[str, ...], *, is_tuple: bool) -> type:
    """Return a stand-in for a dataclass, a model or a named tuple. Raises TypeError, ValueError."""
    if is_tuple:
        return _named(collections.namedtuple("Record", fields), name)
    return _named(dataclasses.make_dataclass("Record", fields, unsafe_hash=True), name)


@lru_cache(maxsize=256)
def enum_class(name: str, member: str, value: Any) -> type:
    """Return a stand-in for an enum, with one member."""
    mixed = type(value) if type(value) in (int, str) else None
    return _named(enum.Enum("Member", {member: value}, type=mixed), name)


def _named(cls: Any, name: str) -> type:
    cls.__module__, _, cls.__qualname__ = name.partition(":")
    cls.__name__ = cls.__qualname__.rpartition(".")[2]
    cls.__getattr__ = _explain
    return cls  # type: ignore[no-any-return]


def _explain(value: object, attribute: str) -> NoReturn:
    name = type(value).__name__
    raise AttributeError(
        f"{name} has no field {attribute!r}, and its methods weren't sent; name {name} in the "
        "annotation of the method or function that receives it, or import it there"
    )
