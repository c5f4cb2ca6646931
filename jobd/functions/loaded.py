"""Remember the version of a module that this process runs, whatever happens to its file."""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from types import ModuleType
from typing import Any


class LoadedModule:
    """The module of a name, as it is loaded now. `module` is None if there is none."""

    def __init__(self, name: str) -> None:
        self.module = sys.modules.get(name)
        self._spec = getattr(self.module, "__spec__", None)
        self._text = None if self.module is None else _text_of(self.module)
        self._patched_at = 0.0

    @property
    def is_replaced(self) -> bool:
        """Whether the module has been run again since, which gives it a new spec."""
        return getattr(self.module, "__spec__", None) is not self._spec

    def text(self) -> str | None:
        """Return the source, or None if the module has no file."""
        changed_at = _autoreloaded_at(self.module)
        if self.module is not None and changed_at not in (0.0, self._patched_at):
            self._text, self._patched_at = _text_of(self.module), changed_at
        return self._text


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
