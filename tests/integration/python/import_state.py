"""List the plain values that the imported modules of a process hold. Jobs get this file as text."""

import collections
import datetime
import random
import sys
import types

_PLAIN = (str, bytes, int, float, datetime.date)
_ADDRESSES = range(2**46, 2**48)


def state():
    """Return each value by the shortest path to it, such as `logging._startTime`."""
    found, seen = {}, {id(sys.modules): None}
    queue = collections.deque(
        (name, vars(module))
        for name, module in sorted(sys.modules.items())
        if hasattr(module, "__dict__") and not name.startswith(("__", "main", "sys", "builtins"))
    )
    while queue:
        path, value = queue.popleft()
        if issubclass(type(value), _PLAIN):
            if type(value) is not int or value not in _ADDRESSES:
                found[path] = repr(value)[:100]
        elif id(value) not in seen and not issubclass(type(value), types.ModuleType):
            seen[id(value)] = value
            queue.extend((f"{path}.{key}", part) for key, part in _parts(value))
    return found


def _parts(value):
    kind = type(value)
    if issubclass(kind, dict):
        named = [(key, part) for key, part in dict.items(value) if type(key) in (str, bytes)]
        return [(key, part) for key, part in named if key not in ("__doc__", "__builtins__")]
    if kind in (list, tuple):
        return enumerate(value[:50])
    if kind is types.FunctionType:
        return [("defaults", value.__defaults__), ("keywords", value.__kwdefaults__)]
    if kind is types.BuiltinMethodType:
        return [("self", value.__self__)]
    if issubclass(kind, random.Random) and not issubclass(kind, random.SystemRandom):
        return [("state", str(value.getstate()))]
    if kind.__name__ in ("RandomState", "Generator") and kind.__module__.startswith("numpy"):
        return [("next", value.bytes(8))]
    try:
        return _parts(dict(object.__getattribute__(value, "__dict__")))
    except (AttributeError, TypeError, ValueError):
        return []
