"""Remember the versions of the modules that this process runs, whatever happens to their files."""

from __future__ import annotations

import os
import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from functools import lru_cache
from importlib.machinery import PathFinder
from types import ModuleType
from typing import Any, Final, NamedTuple

from actors.core.python.loading import loading

_SETTLED_NS: Final = 2 * 10**9  # until then, a file may change again without getting a new time
_UNWATCHED: Final = sys.stdlib_module_names | {"__main__", "__mp_main__", "actors", "jobd"}


class LoadedModule:
    """The module of a name, as it is loaded now. `module` is None if there is none."""

    def __init__(self, name: str) -> None:
        self.module = sys.modules.get(name)
        self._spec = getattr(self.module, "__spec__", None)
        self._text = None if self.module is None else _text_of(self.module)
        self._patched_at = 0.0
        self.file = str(getattr(self.module, "__file__", ""))
        self.written_ns = _written_ns(self.file)
        if not loading.is_active:  # a job's files are a snapshot already
            imports.watch(name.partition(".")[0])

    @property
    def is_replaced(self) -> bool:
        """Whether the module has been run again since, which gives it a new spec."""
        return getattr(self.module, "__spec__", None) is not self._spec

    def text(self) -> str | None:
        """Return the source, or None if the module has no file."""
        changed_at = _autoreloaded_at(self.module)
        if self.module is not None and changed_at not in (0.0, self._patched_at):
            self._text, self._patched_at = _text_of(self.module), changed_at
            self.written_ns = _written_ns(self.file)
        return self._text

    def has_changed(self) -> bool:
        """Return whether the module's file now has another source."""
        with suppress(SyntaxError, ValueError):  # it may no longer be text
            return self.module is not None and _text_of(self.module) != self.text()
        return True


class _Import(NamedTuple):
    file: str
    version: int | None
    spec: object = None  # unknown while the module is being imported


class _Imports:
    """Notes the contents of your own modules as they are imported, which Python doesn't keep.

    It is a finder on `sys.meta_path` that finds nothing. A module that it hasn't seen being
    imported counts as unchanged when it is first noticed.
    """

    def __init__(self) -> None:
        self._packages: set[str] = set()  # they have job functions, so they count even if installed
        self._known: dict[str, _Import] = {}
        self.reloaded_ns = 0

    def watch(self, package: str) -> None:
        """Note the modules that are loaded now, and all later imports."""
        if package not in self._packages:
            self._packages.add(package)
            self.changed_files()
            if self not in sys.meta_path:
                sys.meta_path.insert(0, self)

    def find_spec(
        self, name: str, path: Sequence[str] | None = None, target: object = None
    ) -> None:
        """Note the file that is about to be imported or reloaded."""
        if target is None and name in sys.modules:
            return  # a search, not an import
        if self._known.pop(name, None) and target is not None:
            self.reloaded_ns = time.time_ns()
        with suppress(AttributeError, KeyError):  # a namespace's parent may not be loaded
            spec = PathFinder.find_spec(name, path)
            if spec and spec.origin and self._is_own(name, spec.origin):
                self._known[name] = _Import(spec.origin, _version_of(spec.origin))

    def changed_files(self) -> list[str]:
        """Return the files whose contents differ from those that were imported."""
        changed = []
        for name, module in sys.modules.copy().items():
            if not issubclass(type(module), ModuleType):
                continue
            names = object.__getattribute__(module, "__dict__")  # a lazy module stays unloaded
            file, spec = names.get("__file__"), names.get("__spec__")
            if not (isinstance(file, str) and self._is_own(name, file)):
                continue
            version = now = _version_of(file)
            known = self._known.get(name)
            if known and known.file == file and (known.spec is None or known.spec is spec):
                version = now if _autoreloaded_at(module) else known.version
            self._known[name] = _Import(file, version, spec)
            if version != now:
                changed.append(file)
        return changed

    def files(self) -> frozenset[str]:
        """Return the files of the loaded modules that have been noted."""
        known = self._known.copy()
        return frozenset(each.file for name, each in known.items() if name in sys.modules)

    def _is_own(self, name: str, file: str) -> bool:
        package = name.partition(".")[0]
        is_installed = "site-packages" in file or "dist-packages" in file
        is_library = package in _UNWATCHED or (is_installed and package not in self._packages)
        return not is_library and file.endswith(".py")


imports: Final = _Imports()


def _written_ns(file: str) -> int:
    try:
        status = os.stat(file)  # noqa: PTH116 - a light module
    except OSError:
        return 0
    return max(status.st_mtime_ns, status.st_ctime_ns)


def _version_of(file: str) -> int | None:
    is_settled = (written_ns := _written_ns(file)) < time.time_ns() - _SETTLED_NS
    return (_hash_of if is_settled else _hash_of.__wrapped__)(file, written_ns)


@lru_cache(maxsize=16_384)
def _hash_of(file: str, _written_ns: int) -> int | None:
    with suppress(OSError), open(file, "rb") as opened:  # noqa: PTH123 - a light module
        return hash(opened.read())
    return None


def _autoreloaded_at(module: Any) -> float:
    """Return the time of a module's file if IPython's autoreload has loaded that version, else 0.

    If only bodies of functions were edited, IPython patches them and leaves no trace in the module.
    """
    if "IPython.extensions.autoreload" in sys.modules:
        with suppress(AttributeError, KeyError, OSError, TypeError):
            magics = sys.modules["IPython"].get_ipython().magics_manager.registry
            loaded_at: float = magics["AutoreloadMagics"]._reloader.modules_mtimes[module.__name__]
            if loaded_at == os.stat(module.__file__).st_mtime:  # noqa: PTH116 - a light module
                return loaded_at
    return 0.0


def _text_of(module: ModuleType) -> str | None:
    """Ask the loader first: inside a job, the module may have no file."""
    if not (file := getattr(module, "__file__", None)):
        return None
    loader: Any = module.__loader__
    with suppress(AttributeError, ImportError):
        if text := loader.get_source(getattr(module.__spec__, "name", module.__name__)):
            return str(text)
    import tokenize

    with suppress(OSError), tokenize.open(file) as opened:
        return opened.read()
    return None
