"""Look a module up by its full name. Unlike `importlib.util.find_spec`, this imports no parent."""

from __future__ import annotations

import importlib.util
import pkgutil
import re
import sys
from collections.abc import Iterable
from contextlib import suppress
from importlib.machinery import ModuleSpec


def find_module(name: str) -> ModuleSpec | None:
    """Return the spec of a module that is loaded or has a file."""
    if (loaded := sys.modules.get(name)) is not None:
        return getattr(loaded, "__spec__", None) or ModuleSpec(name, None)
    parent_name = name.rpartition(".")[0]
    if not parent_name:
        return importlib.util.find_spec(name)
    if folders := getattr(sys.modules.get(parent_name), "__path__", None):
        return _find_in(folders, name)
    parent = find_module(parent_name)
    return parent and _find_in(parent.submodule_search_locations or (), name)


def _find_in(folders: Iterable[str], name: str) -> ModuleSpec | None:
    portions: list[str] = []  # of a namespace package
    for finder in filter(None, map(pkgutil.get_importer, folders)):
        if (spec := finder.find_spec(name)) is None:
            continue
        if spec.loader is not None:
            return spec
        portions += spec.submodule_search_locations or ()
    if not portions:
        return None
    namespace = ModuleSpec(name, None)
    namespace.submodule_search_locations = portions
    return namespace


def is_missing(name: str) -> bool:
    """Return whether a module has no file, and its parents are unlikely to create it."""
    if find_module(name) is not None:
        return False
    parts = name.split(".")
    parents: list[ModuleSpec] = []
    for length, part in enumerate(parts, start=1):
        if (spec := find_module(".".join(parts[:length]))) is None:
            return not any(_may_create(parent, part) for parent in parents)
        parents.append(spec)
    return False


def _may_create(parent: ModuleSpec, child: str) -> bool:
    if is_namespace(parent):
        return False
    source = source_of(parent)
    if source is None or parent.submodule_search_locations is None:  # as for `six.moves`
        return True
    if "__path__" in source or "meta_path" in source:  # as for `tensorflow.keras`
        return True
    is_mentioned = re.search(rf"\b{child}\b", source) is not None
    # An extension module in Rust registers its submodules when its package imports it.
    return is_mentioned or f"from .{parent.name.rpartition('.')[2]} import" in source


def is_namespace(spec: ModuleSpec) -> bool:
    """Return whether a package has no code, so that all of its members are modules."""
    return spec.origin is None and bool(spec.submodule_search_locations)


def source_of(spec: ModuleSpec) -> str | None:
    """Return a module's source code, if it has any."""
    with suppress(ImportError, SyntaxError, ValueError):
        if read := getattr(spec.loader, "get_source", None):
            source: str | None = read(spec.name)
            return source
    return None
