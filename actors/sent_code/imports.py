"""Finds the name by which another process can import an object."""

from __future__ import annotations

import os.path
import sys
import types
from collections.abc import Iterator
from types import BuiltinFunctionType, MethodType, ModuleType
from typing import Any, Final

from actors.sent_code.code import Imported
from actors.sent_code.data import is_remote
from actors.sent_code.loaded import IMPORTS
from actors.sent_code.sources import texts_of

_MISNAMED: Final = {id(...): Imported("builtins", "Ellipsis")} | {
    id(getattr(types, name)): Imported("types", name)
    for name in types.__all__
    if getattr(types, name).__module__ == "builtins"
}


def by_own_name(thing: Any) -> Imported | None:
    """Return the import of a module, or of a class or function under the name that it knows."""
    if isinstance(thing, ModuleType):
        return Imported("os.path" if thing is os.path else thing.__name__)
    if id(thing) in _MISNAMED:
        return _MISNAMED[id(thing)]
    own = thing.wrapped if is_remote(thing) else thing
    if not callable(own):
        return None
    module = getattr(own, "__module__", None)
    name = getattr(own, "__qualname__", None) or getattr(own, "__name__", None)
    if isinstance(own, MethodType | BuiltinFunctionType) and "." in own.__qualname__:
        module, name = type(own.__self__).__module__, own.__name__  # such as random.randint
    if not isinstance(module, str) or not isinstance(name, str):
        return None
    if is_remote(_found(Imported(module, name))) and not is_remote(thing):
        name += ".wrapped"
    return step if _found(step := Imported(module, name)) is thing else None


def as_the_script_did(thing: Any, namespace: dict[str, Any]) -> Imported | None:
    """Return the import that gave a script some other object, such as `os.environ`."""
    return next((each for each in _imports(namespace) if _found(each) is thing), None)


def submodules(module: ModuleType, attributes: list[str]) -> Iterator[str]:
    """Yield the names that a path of attributes would have if they were modules."""
    name = module.__name__
    for attribute in attributes:
        yield (name := f"{name}.{attribute}")
        if name not in sys.modules:
            return


def _imports(namespace: dict[str, Any]) -> Iterator[Imported]:
    yield from list(IMPORTS)
    for text in texts_of(namespace):
        for statement in text.imports:
            module = statement.module or ""
            if statement.level:
                package = (namespace.get("__package__") or "").rsplit(".", statement.level - 1)[0]
                module = f"{package}.{module}".rstrip(".")
            names = [alias.name for alias in statement.names]
            if names == ["*"]:
                names = [name for name in dir(sys.modules.get(module)) if name in namespace]
            yield from (Imported(module, name) for name in names)


def _found(step: Imported) -> Any:
    found = sys.modules.get(step.module)
    if found is sys.modules.get("__main__"):
        return None
    for part in step.name.split("."):
        found = getattr(found, part, None)
    return found
