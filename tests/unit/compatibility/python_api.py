"""The surface of the Python API: the public modules, and the objects that their names lead to.

| name | means |
|---|---|
| `1:job`, `wait=`, `*`, `**` | a parameter by position, by keyword, and the variadic ones |
| `is:Conflict`, `code=conflict` | a base class and the code of an error |
"""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable, Collection, Iterator
from importlib import import_module
from typing import Any

PUBLIC_MODULES = ("actors", "actors.errors", "jobd", "jobd.client")
_PROTOCOLS = re.compile(r"__(a?enter|a?exit|a?iter|a?next|await|call|getattr|len)__")
# Members without an underscore that only JobD itself calls. No page of the docs has named them.
_CLIENT_INTERNALS = {"call", "fetch", "follow", "items", "pages", "run"}
_INTERNALS = {
    "ApiReply": {"of"},
    "AsyncClient": _CLIENT_INTERNALS,
    "Client": _CLIENT_INTERNALS,
    "NodeUnreachable": {"at"},
    "Ref": {
        "bucket",
        "call",
        "fail",
        "loop_thread",
        "set",
        "set_exception",
        "set_get_hook",
        "settle",
    },
    "Results": {"end", "item"},
}


def python_facts(schemas: Collection[str]) -> Iterator[tuple[str, str]]:
    """Yield the public names. Result types that are among `schemas` are listed with HTTP."""
    walk = _Walk(schemas)
    for path in PUBLIC_MODULES:
        module = import_module(path)
        for name in module.__all__:
            yield f"python {path}", name
            value = getattr(module, name)
            if name in ("Client", "AsyncClient"):
                # Only an instance has sections, such as `kv`. It connects at its first call.
                yield from walk.callable(name, value.__init__)
                yield from walk.members(name, value("127.0.0.1:0", token="unused"))
            elif inspect.isclass(value):
                yield from walk.type(value)
            elif callable(value):
                yield from walk.callable(f"{path}.{name}", value)


class _Walk:
    def __init__(self, schemas: Collection[str]) -> None:
        self._listed = set(schemas)

    def type(self, kind: type) -> Iterator[tuple[str, str]]:
        name = kind.__name__
        if name in self._listed or not _is_ours(kind):
            return
        self._listed.add(name)
        if issubclass(kind, Exception):
            yield from ((f"python {name}", f"is:{base.__name__}") for base in kind.__mro__[1:-2])
            if hasattr(kind, "code"):
                yield f"python {name}", f"code={kind.code}"
        is_made_by_users = kind.__module__.startswith(("actors.errors", "jobd.client"))
        if is_made_by_users and inspect.isfunction(kind.__init__):
            yield from self.callable(name, kind.__init__)
        yield from self.members(name, kind)

    def members(self, path: str, owner: Any) -> Iterator[tuple[str, str]]:
        kind = owner if inspect.isclass(owner) else type(owner)
        names = {name for base in kind.__mro__ if _is_ours(base) for name in vars(base)}
        for name in names.union(getattr(owner, "__dict__", ())) - _INTERNALS.get(path, set()):
            if name.startswith("_") and not _PROTOCOLS.fullmatch(name):
                continue
            yield f"python {path}", name
            if name.startswith("_") or isinstance(getattr(kind, name, None), property):
                continue
            member = getattr(owner, name)
            if inspect.isfunction(member) or inspect.ismethod(member):
                yield from self.callable(f"{path}.{name}", member)
            elif _is_ours(type(member)):
                yield from self.members(f"{path}.{name}", member)

    def callable(self, path: str, function: Callable[..., Any]) -> Iterator[tuple[str, str]]:
        subject = f"python {path}()"
        signature = inspect.signature(function)
        parameters = [each for each in signature.parameters.values() if each.name != "self"]
        for position, parameter in enumerate(parameters, 1):
            match parameter.kind:
                case parameter.VAR_POSITIONAL:
                    yield subject, "*"
                case parameter.VAR_KEYWORD:
                    yield subject, "**"
                case parameter.KEYWORD_ONLY:
                    yield subject, f"{parameter.name}="
                case _:
                    yield subject, f"{position}:{parameter.name}"
                    if parameter.default is not parameter.empty:
                        yield subject, f"{parameter.name}="
        names = inspect.unwrap(function).__globals__
        for word in re.findall(r"\w+", str(signature.return_annotation)):
            if inspect.isclass(names.get(word)):
                yield from self.type(names[word])


def _is_ours(kind: type) -> bool:
    return kind.__module__.partition(".")[0] in ("actors", "jobd")
