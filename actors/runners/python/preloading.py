"""Decide what the attempts of a fork server may share, and import it.

An import can capture entropy, the time, the pid, the directory or the variables of the server, in
native code too, where nothing can observe it. So the server imports only the libraries that are
listed here, and those that the job names in `JOBD_PRELOAD`. A listed library captures nothing but
the state that `renew` replaces. `tests/integration/python/test_packages.py` checks that.

A server is replaced by one that imports nothing if it fails before its first fork, if a listed
library imports an unlisted one, or if threads or open files are left. The hash seed can't be
changed after a fork, so an attempt that needs its own executes a new interpreter.

Nothing is preloaded for a module that travels as a file because of its size. Preloaded imports
don't count towards a job's `timeout` and memory.
"""

from __future__ import annotations

import importlib.util
import os
import re
import sys
import time
from collections.abc import Collection, Iterable
from typing import Final

_SUPPLIED: Final = ("jobd", "actors")
_OF_CLIENT: Final = ("google_crc32c", "msgpack", "msgspec", "pykka", "sortedcontainers", "zmq")
_OF_PANDAS: Final = ("dateutil", "pytz", "six", "typing_extensions", "tzdata")
_NEWEST_MAJOR: Final = {"numpy": 2, "pandas": 3}
_NEWEST_PYTHON: Final = (3, 15)
_LISTED: Final = frozenset((*_SUPPLIED, *_OF_CLIENT, *_OF_PANDAS, *_NEWEST_MAJOR))
# Parts of those and of the standard library that capture state or act when they are imported.
_EXCEPTED: Final = (
    *("multiprocessing.", "wsgiref.", "numpy.f2py.", "readline.", "rlcompleter."),
    *("antigravity.", "this.", "idlelib.", "turtle.", "turtledemo."),
)
# Modules that installers and distributions add to an interpreter's startup, and parts of Cython.
_HELPERS: Final = (
    *("__main__", "__editable__", "_virtualenv", "_distutils_hack", "apport_python_hook"),
    *("_sysconfigdata_", "_cython_", "_cyutility", "cython_runtime"),
)
_INSTALLED: Final = (f"{sys.prefix}/lib", f"{sys.base_prefix}/lib")


class NotShareable(Exception):
    """The server has imported a module that attempts must not share."""


def needs_new_interpreter(source: str | None, trusted: Collection[str]) -> bool:
    """Return whether even a server without any library would differ from a job's own start.

    All forks of an interpreter have its hash seed, and what it found at startup in its directory.
    """
    seed = os.environ.get("PYTHONHASHSEED")
    if seed == "random":
        return True
    if not seed and re.search(r"(?<![\w.])hash\(", source or ""):  # the job would notice the seed
        return True
    paths = os.environ.get("PYTHONPATH", "")
    if paths and not all(path.startswith("/") for path in paths.split(":")):
        return True  # a relative path depends on the job's directory
    return not (_are_shareable(sys.modules) or any(name in sys.modules for name in trusted))


def preload(source: str, trusted: Collection[str]) -> None:
    """Run a module's first imports, as far as they can be shared. Raises NotShareable.

    No import is skipped, because a library may prepare the ground for those that follow it.
    """
    if sys.version_info[:2] > _NEWEST_PYTHON and not trusted:
        return
    for name, wanted in _leading_imports(source):
        package = name.partition(".")[0]
        if not (package in trusted or _is_listed(name)) or not is_installed(package):
            break
        before = set(sys.modules)
        __import__(name, fromlist=wanted)
        if package not in trusted and not _are_shareable(sys.modules.keys() - before):
            raise NotShareable(name)
    if "jobd" in sys.modules:
        sys.modules["jobd"].job  # noqa: B018 - it is imported on first use


def renew() -> None:
    """Give a forked attempt its own state. The module `random` does so by itself."""
    if logging := sys.modules.get("logging"):
        is_in_ns = type(logging._startTime) is int  # from Python 3.13 on
        vars(logging)["_startTime"] = time.time_ns() if is_in_ns else time.time()
    if threading := sys.modules.get("threading"):
        threading.main_thread()._native_id = os.getpid()
    if numpy_random := sys.modules.get("numpy.random"):
        numpy_random.seed()
    if torch := sys.modules.get("torch"):
        torch.default_generator.seed()


def is_installed(name: str) -> bool:
    """Return whether a package belongs to the interpreter; any other may be edited at any time."""
    if name in _SUPPLIED:
        return True
    spec = importlib.util.find_spec(name) if name.isidentifier() else None
    places = [spec.origin or "", *(spec.submodule_search_locations or ())] if spec else []
    return any(place in ("built-in", "frozen") or place.startswith(_INSTALLED) for place in places)


def _is_listed(name: str) -> bool:
    package = name.partition(".")[0]
    is_known = package in _LISTED or package in sys.stdlib_module_names
    return is_known and not f"{name}.".startswith(_EXCEPTED)


def _are_shareable(names: Iterable[str]) -> bool:
    return all(_is_shareable(name, vars(sys.modules[name] or object)) for name in list(names))


def _is_shareable(name: str, attributes: dict[str, object]) -> bool:
    if name in _NEWEST_MAJOR:
        return int(str(attributes["__version__"]).partition(".")[0]) <= _NEWEST_MAJOR[name]
    if name == "sitecustomize":  # Debian's own is in the standard library's folder
        return attributes.get("__file__") == os.__file__.removesuffix("os.py") + "sitecustomize.py"
    is_namespace = "__path__" in attributes and not attributes.get("__file__")
    return _is_listed(name) or name.startswith(_HELPERS) or is_namespace


def _leading_imports(source: str) -> list[tuple[str, list[str]]]:
    """Return the module and the names of each import before the first other statement."""
    import ast

    found: list[tuple[str, list[str]]] = []
    for statement in ast.parse(source).body:
        match statement:
            case ast.Import(names=names):
                found += [(alias.name, []) for alias in names]
            case ast.ImportFrom(module=str(module), names=names, level=0):
                found.append((module, [alias.name for alias in names]))
            case ast.Expr(value=ast.Constant()):
                continue
            case _:
                break
    return found
