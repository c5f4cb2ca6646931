"""Write the files of a module that came as text, so that the job's other processes can import it.

`multiprocessing` and joblib pass `sys.path` to their workers, which import a function by the name
of its module. A job that can't write these files, because it has another `user`, runs without them.
"""

from __future__ import annotations

import atexit
import importlib.util
import os
import sys
import types
from collections.abc import Callable
from contextlib import suppress
from typing import Final

from actors.core.python.variables import WORKER

_SCRIPT: Final = "_jobd_script"
_STUB: Final = (
    "__import__('actors.runners.python.job_module', fromlist=['JobModule'])"
    ".JobModule(%r, %r).import_in_worker(__name__, %r)\n"
)


class ModuleFiles:
    """The files of one attempt. They are removed at exit, so that its directory can be reused."""

    def __init__(self) -> None:
        self._attempt = os.environ.get(WORKER) or os.environ["JOBD_OUTPUT"].rpartition("/")[0]
        self._folder = f"{self._attempt}/modules"
        self._made: list[tuple[Callable[[str], None], str]] = []
        atexit.register(self._remove, os.getpid())

    def write_source(self, directory: str, path: str, source: str) -> None:
        """Put a module into the working directory, if that was made empty for this attempt."""
        is_of_worker = directory == f"{self._attempt}/files" and not os.listdir(directory)  # noqa: PTH208
        if is_of_worker or directory.endswith(f"/spool/{self._attempt.rpartition('/')[2]}/work"):
            self._write(directory, path, source)

    def offer_script(self, script: types.ModuleType, source: str) -> None:
        """Let workers import a script that has no file."""
        self._write(self._attempt, f"modules/{_SCRIPT}.py", source)
        sys.path.append(self._folder)
        script.__spec__ = importlib.util.spec_from_loader(_SCRIPT, None)

    def offer_module(self, module: types.ModuleType, path: str, source: str | None) -> None:
        """Let workers import a module as the job does, which is up to its first submission."""
        name = module.__name__.replace(".", "/")
        if "__path__" in module.__dict__:
            name += "/__init__"
        self._write(self._attempt, f"modules/{name}.py", _STUB % (path, source, module.__file__))
        sys.path.insert(0, self._folder)

    def offer_version(self, name: str, version: str) -> None:
        """Let `importlib.metadata` find a project that was sent instead of installed."""
        path = f"project/{name.replace('-', '_')}-{version}.dist-info/METADATA"
        self._write(self._attempt, path, f"Name: {name}\nVersion: {version}\n")
        sys.path.insert(0, f"{self._attempt}/project")

    def _write(self, place: str, path: str, text: str) -> None:
        *folders, name = path.split("/")
        with suppress(OSError):
            for folder in folders:
                os.mkdir(place := f"{place}/{folder}")  # noqa: PTH102 - pathlib is slow to import
                self._made.append((os.rmdir, place))
            fd = os.open(f"{place}/{name}", os.O_WRONLY | os.O_CREAT | os.O_EXCL, 0o666)
            self._made.append((os.unlink, f"{place}/{name}"))
            with open(fd, "wb") as file:  # noqa: PTH123
                file.write(text.encode())

    def _remove(self, pid: int) -> None:
        for remove, path in reversed(self._made) if pid == os.getpid() else ():
            with suppress(OSError):  # the job has put files of its own there
                remove(path)
