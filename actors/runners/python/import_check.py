"""Look up the imports inside the functions of a new version, in the job that checks the version.

An import under `if model is None`, or in a similar branch that loads something once, counts as
unconditional.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable, Iterator
from contextlib import suppress
from importlib.machinery import ModuleSpec
from pathlib import Path
from typing import Any, Final, NamedTuple

from actors import limits
from actors.core.python.outline import TOP_LEVEL, Import, Need, Outline, outline_of
from actors.core.python.variables import OWN_PACKAGE
from actors.runners.python.module_search import find_module, is_missing, is_namespace, source_of

_STANDARD_LIBRARY: Final = Path(os.__file__).parent
_NAMED: Final = 3  # missing modules, in a message
_REMEDY: Final = (
    "add the package to `dependencies` or to your project, or your own module to `files`. If the "
    "import is optional, catch ImportError, or deploy anyway with --now"
)


class _Module(NamedTuple):
    """A module that the app has sent."""

    path: str
    outline: Outline


def check_imports(functions: list[str], folder: str) -> dict[str, Any]:
    """Return an `ImportReport` for functions and classes. Raises ImportError if they can't run.

    `functions` are full names, and `folder` contains the app's code.
    """
    code = _SentCode(Path(folder))
    for function in functions:
        code.read_with_imports(function.rpartition(".")[0])
    needed: dict[str, str] = {}
    for function in functions:
        for module, place in code.needs_of(function, Need.CERTAIN):
            if is_missing(module):
                needed.setdefault(module, f"{function.rpartition('.')[2]} needs {module} ({place})")
    lacks = ", and ".join(list(needed.values())[:_NAMED]) + ", which its environment lacks"
    if needed and not code.adds_packages:
        raise ImportError(f"{lacks}; {_REMEDY}")

    conditional = {
        (function.rpartition(".")[2], module): place
        for function in functions
        for module, place in code.needs_of(function, Need.CONDITIONAL)
        if module not in needed and is_missing(module)
    }
    doubts = [(function, module, place) for (function, module), place in conditional.items()]
    others = {module: place for module, place in code.unguarded() if module not in needed}
    missing = {module: place for module, place in others.items() if is_missing(module)}
    return {
        "warning": f"{lacks}, unless your code installs it or adds its path" if needed else "",
        "missing": list(missing.items())[: limits.APP_CHECK_IMPORTS],
        "conditional": doubts[: limits.APP_CHECK_IMPORTS],
        "found": sorted(others.keys() - missing.keys())[: limits.APP_CHECK_IMPORTS],
    }


class _SentCode:
    """The modules in a folder that the checked functions import, directly or not."""

    def __init__(self, folder: Path) -> None:
        self._folder = folder
        self._modules: dict[str, _Module] = {}
        self._seen: set[str] = set()

    @property
    def adds_packages(self) -> bool:
        """Whether the code may have more packages when it runs than it has now."""
        return any(module.outline.adds_packages for module in self._modules.values())

    def read_with_imports(self, first: str) -> None:
        """Read a module, and all sent modules that it may import."""
        pending = _with_parents(first)
        while pending:
            if (name := pending.pop()) in self._seen:
                continue
            self._seen.add(name)
            if (spec := find_module(name)) and (module := self._read(name, spec)):
                self._modules[name] = module
                for scope in module.outline.scopes.values():
                    pending += _loaded_by(scope.imports)

    def _read(self, name: str, spec: ModuleSpec) -> _Module | None:
        file = Path(spec.origin or "")
        # A job's `cwd` may contain its Python.
        is_installed = "site-packages" in file.parts or file.is_relative_to(_STANDARD_LIBRARY)
        if is_installed or not file.is_relative_to(self._folder):
            return None
        path = file.relative_to(self._folder).as_posix().removeprefix(f"{OWN_PACKAGE}/")
        package = name if file.name == "__init__.py" else name.rpartition(".")[0]
        with suppress(SyntaxError, ValueError, RecursionError):
            return _Module(path, outline_of(source_of(spec) or "", name, package))
        return None

    def unguarded(self) -> Iterator[tuple[str, str]]:
        """Yield the modules and the places of all unguarded imports that have yet to run."""
        for name, module in self._modules.items():
            for scope in module.outline.scopes:
                if scope != TOP_LEVEL or name not in sys.modules:
                    yield from _imports_in(module, scope, Need.CONDITIONAL)

    def needs_of(self, function: str, least: Need) -> Iterator[tuple[str, str]]:
        """Yield the modules that a function or a class imports at least so surely, and where."""
        pending, seen = self._scopes_of(function, with_methods=True), set()
        while pending:
            name, scope = current = pending.pop()
            if current in seen:
                continue
            seen.add(current)
            module = self._modules[name]
            yield from _imports_in(module, scope, least)
            body = module.outline.scopes[scope]
            for call in body.calls:
                if call.need >= least:
                    pending += self._scopes_of(module.outline.full_name(scope, call.name))
            for loaded in _loaded_by(each for each in body.imports if each.need >= least):
                if loaded in self._modules and loaded not in sys.modules:
                    pending.append((loaded, TOP_LEVEL))

    def _scopes_of(self, full_name: str, *, with_methods: bool = False) -> list[tuple[str, str]]:
        """Return the module and the scope of a function, or of a class's constructor or methods."""
        for _ in self._modules:  # each module may pass on a name that it has imported
            owners = [each for each in _with_parents(full_name)[:-1] if each in self._modules]
            if not owners:
                break
            outline, name = self._modules[owners[-1]].outline, full_name[len(owners[-1]) + 1 :]
            if name in outline.scopes:
                return [(owners[-1], name)]
            if methods := list(_methods(outline, name, with_public=with_methods)):
                return [(owners[-1], method) for method in methods]
            full_name = outline.full_name(TOP_LEVEL, name)
        return []


def _methods(outline: Outline, class_name: str, *, with_public: bool) -> Iterator[str]:
    for scope in outline.scopes:
        owner, _, method = scope.rpartition(".")
        is_wanted = method == "__init__" or (with_public and not method.startswith("_"))
        if owner == class_name and is_wanted:
            yield scope


def _imports_in(module: _Module, scope: str, least: Need) -> Iterator[tuple[str, str]]:
    for statement in module.outline.scopes[scope].imports:
        if statement.need < least:
            continue
        place, spec = f"{module.path}, line {statement.line}", find_module(statement.module)
        yield statement.module, place
        if spec is not None and is_namespace(spec):  # as in `from google.cloud import storage`
            for name in statement.names:
                yield f"{statement.module}.{name}", place


def _loaded_by(imports: Iterable[Import]) -> Iterator[str]:
    """Yield all names that import statements may load as modules."""
    for statement in imports:
        yield from _with_parents(statement.module)
        yield from (f"{statement.module}.{name}" for name in statement.names)


def _with_parents(name: str) -> list[str]:
    parts = name.split(".")
    return [".".join(parts[:length]) for length in range(1, len(parts) + 1)]
