"""Builds a definition from the `Code` that another process gathered."""

from __future__ import annotations

import builtins
import importlib
import sys
from collections.abc import Callable, Mapping
from contextlib import nullcontext
from functools import reduce
from typing import Any, Final
from weakref import WeakValueDictionary

from actors.core.python.loading import LoadingStopped, loading
from actors.sent_code.code import (
    Bound,
    Called,
    Class,
    Code,
    Constant,
    Defined,
    Imported,
    Items,
    Namespace,
    Step,
    Value,
)
from actors.sent_code.loaded import IMPORTS, Surroundings

_CLASSES: Final[WeakValueDictionary[str, type]] = WeakValueDictionary()


def load(code: Code, values: Mapping[str, Callable[[], Any]]) -> Any:
    """Return the undecorated definition. Each value is asked for once, after its classes exist.

    The code gets globals of its own, which are also copied into the module `__main__`.
    Raises ImportError for a module that is missing, or that creates actors when it is imported.
    """
    made: list[Any] = []
    for step in code.steps:
        made.append(_run(step, made, values))
    for step, namespace in zip(code.steps, made, strict=True):
        if isinstance(step, Namespace):  # an older class of the same name may have come later
            names = {name: each for name, each in namespace.items() if not name.startswith("__")}
            vars(sys.modules["__main__"]).update(names)
    return made[code.result]


def _run(step: Step, made: list[Any], values: Mapping[str, Callable[[], Any]]) -> Any:
    main = vars(sys.modules["__main__"])
    match step:
        case Imported():
            return _imported(step)
        case Constant(value):
            return value
        case Value(name):
            return values[name]()
        case Items(items):
            return tuple(made[each] for each in items)
        case Called(function, arguments, keywords):
            named = {name: made[each] for name, each in keywords}
            return made[function](*(made[each] for each in arguments), **named)
        case Namespace():
            return {"__name__": "__main__", "__builtins__": builtins}
        case Bound(namespace, name, value):
            made[namespace][name] = main[name] = made[value]
            return None
        case Defined():
            return _defined(step, made)
        case Class(index, identity):
            cls = _CLASSES.setdefault(identity, made[index]) if identity else made[index]
            main[cls.__qualname__] = cls  # values name their class
            return cls


def _imported(step: Imported) -> Any:
    try:
        with nullcontext() if step.module in sys.modules else loading:
            module = importlib.import_module(step.module)
    except LoadingStopped:
        raise ImportError(
            f"the module {step.module} creates actors or calls remote functions when it is "
            'imported; move those lines into a function, or under `if __name__ == "__main__":`',
            name=step.module,
        ) from None
    if not step.name:
        return module
    IMPORTS[step] = None
    return reduce(getattr, step.name.split("."), module)


def _defined(step: Defined, made: list[Any]) -> Any:
    from actors.sent_code.defining import define  # code that travels by name needs no parser

    around = Surroundings(made[step.namespace], {name: made[each] for name, each in step.cells})
    return define(step.source, around, {where: made[each] for where, each in step.known})
