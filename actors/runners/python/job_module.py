"""Load the module of a Python job.

The fork server compiles the module and imports some libraries (`preloading.py`). The module's own
statements run in each attempt, so they have the attempt's variables, limits, directory and log.
"""

from __future__ import annotations

import importlib
import importlib.util
import os
import sys
import types
from collections.abc import Collection, Iterator
from contextlib import contextmanager, suppress
from importlib.machinery import SourceFileLoader
from itertools import islice
from typing import Any, Final

from actors.core.python.loading import LoadingStopped, loading
from actors.core.python.variables import (
    APP_ENTRY,
    APP_SETTINGS,
    AROUND,
    DEPLOYED,
    OWN_PACKAGE,
    PROJECT,
    PROJECT_ROOT,
    SETUP,
    WORKER,
)
from actors.runners.python.boundary import imported
from actors.runners.python.module_files import ModuleFiles
from actors.runners.python.preloading import is_installed, preload

_KEPT: Final = ("__main__", "actors")  # they run the job


class _Loader(SourceFileLoader):
    """Supplies the text of a module that may have no file, for tracebacks and for submissions."""

    source: str | None = None

    def get_source(self, fullname: str) -> str | None:
        return super().get_source(fullname) if self.source is None else self.source


class JobModule:
    """A module with a relative `path`. Without `source`, it is in the job's working directory."""

    def __init__(self, path: str, source: str | None) -> None:
        self.path = path
        self._source = source
        self._code: types.CodeType | None = None
        self._module: types.ModuleType | None = None
        top = path.removesuffix(".py").partition("/")[0]
        # The interpreter may have another module of that name, which a file would hide.
        self._is_taken = (
            top.isidentifier() and top != "__main__" and bool(importlib.util.find_spec(top))
        )
        self._is_in_library = "/" in path and self._is_taken and is_installed(top)
        self._shared = 0  # how many of `sys.modules` the fork server has imported
        self._directory = ""
        self._root = ""  # the folder of its package, with a slash, unless that is the directory

    def preload(self, trusted: Collection[str], own_imports: str, *, has_setup: bool) -> None:
        """Compile the module, and import the libraries that attempts can share.

        `own_imports` are the import statements for the parts of JobD that each attempt needs.
        Errors in the source are left for each attempt to run into and report.
        """
        if self._source is not None:
            try:
                self._code = compile(self._source, self.path, "exec", dont_inherit=True)
            except (SyntaxError, ValueError):
                return
            if trusted or not has_setup:  # a setup may prepare the ground for the imports
                preload(self._source, trusted)
        preload(own_imports, trusted)
        self._shared = len(sys.modules)

    def run_as_script(self) -> None:
        """Execute the module as `python PATH` does."""
        files = ModuleFiles()
        module = self._create("__main__", os.path.dirname(self.path), files)  # noqa: PTH120
        if self._source is not None and not os.access(self.path, os.F_OK):
            files.offer_script(module, self._source)
        self._execute(module)

    def load(self) -> None:
        """Run the job's setup, and import the module and the job's `around`.

        The import ends at the first statement that submits a job, which was meant for the machine
        that submitted this job.
        """
        files = ModuleFiles()
        package, _, stem = self.path.removesuffix(".py").rpartition("/")
        package = package.replace("/", ".")
        if package and self._needs_sent_package(package.partition(".")[0]):
            self._root = f"{OWN_PACKAGE}/"
        if stem == "__init__" and package:
            module = self._create(package, "", files)
            module.__path__ = [self._directory + self._root + self.path.rpartition("/")[0]]
        else:
            stem = "__job__" if stem == "__main__" else stem  # or it would run as a program
            module = self._create(f"{package}.{stem}" if package else stem, "", files)
        module.__package__ = package
        if not (package and self._is_taken):
            files.offer_module(module, self.path, self._source)
        del sys.modules[module.__name__]
        if SETUP in os.environ:
            _set_up(os.environ[SETUP])
        if package and package != module.__name__ and self._can_import(package):
            # The package may not have been sent, or have come unasked. An import that needs it
            # runs into the error again.
            tolerated = (Exception, SystemExit) if self._root else (ModuleNotFoundError,)
            with loading, suppress(LoadingStopped, *tolerated):
                importlib.import_module(package)
        if sys.modules.setdefault(module.__name__, module) is not module:
            module = sys.modules[module.__name__]  # its package or the setup has imported it
        else:
            with loading, suppress(LoadingStopped):
                self._execute(module)
            _bind_in_package(module)
        if AROUND in os.environ:
            with _as_part_of_loading(f"the context manager {os.environ[AROUND]}"):
                imported(os.environ[AROUND])
        self._module = module

    def load_beside_others(self) -> None:
        """Import a further module of the project that a reused worker has loaded."""
        name = self.path.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
        package, _, stem = name.rpartition(".")
        name = name.removesuffix(stem) + "__job__" if stem == "__main__" else name
        top = f"{os.environ[WORKER]}/files/"
        file = top + self.path
        if package:
            with loading, suppress(LoadingStopped, ModuleNotFoundError):
                importlib.import_module(package)
        known = sys.modules.get(name)
        if known is not None and self._is_loaded_as(known, top):
            self._module = known
            return
        module = self._module = types.ModuleType(name)
        self._locate(module, file)
        module.__package__ = self.path.rpartition("/")[0].replace("/", ".")
        if self.path.endswith("/__init__.py"):
            module.__path__ = [file.rpartition("/")[0]]
        sys.modules.setdefault(name, module)
        with loading, suppress(LoadingStopped):
            self._execute(module)
        _bind_in_package(module)

    def _is_loaded_as(self, module: types.ModuleType, top: str) -> bool:
        loader = module.__loader__
        if not isinstance(loader, SourceFileLoader) or not loader.path.startswith(top):
            return False
        return self._source in (None, loader.get_source(module.__name__))

    def function(self, name: str) -> Any:
        """Return one of the module's functions, after importing the module if necessary."""
        if self._module is None:
            self.load()
        if not callable(found := getattr(self._module, name, None)):
            raise AttributeError(f"{self.path} has no function {name!r}")
        if APP_SETTINGS in os.environ or DEPLOYED in os.environ:
            os.environ[APP_ENTRY] = f"{getattr(found, '__module__', '')}:{name}"
        else:
            os.environ.pop(APP_ENTRY, None)  # of a reused worker's earlier call
        is_decorated = type(found).__module__ == "jobd.functions.function"
        return getattr(found, "__wrapped__", found) if is_decorated else found

    def _needs_sent_package(self, top: str) -> bool:
        """Return whether the module's package came with it, and the job has no other copy."""
        is_sent = not self._is_taken and os.access(f"{OWN_PACKAGE}/{top}", os.F_OK)
        return is_sent and not os.access(f"{top}/__init__.py", os.F_OK)

    def _can_import(self, package: str) -> bool:
        """Return whether the module's package may be there. A module can come without it."""
        top = package.partition(".")[0]
        return self._is_in_library or not self._is_taken or os.access(top, os.F_OK)

    def import_in_worker(self, name: str, file: str) -> None:
        """Run the module in place of the stub that a worker process of the job is importing."""
        module = sys.modules[name]
        self._locate(module, file)
        if "__path__" in vars(module):
            module.__path__ = [file.rpartition("/")[0]]
        with loading, suppress(LoadingStopped):
            self._execute(module)

    def release(self) -> None:
        """Drop the globals of the job's own modules, so that their open files are written out."""
        added = max(0, len(sys.modules) - self._shared)
        for module in list(islice(reversed(sys.modules.values()), added)):
            names = getattr(module, "__dict__", {})
            if str(names.get("__file__")).startswith(self._directory):
                for name in reversed([name for name in names if not name.startswith("__")]):
                    names[name] = None

    def _create(self, name: str, folder: str, files: ModuleFiles) -> types.ModuleType:
        """Register an empty module, whose imports are looked for in a folder first."""
        here = self._directory = f"{os.getcwd()}/"  # noqa: PTH109 - pathlib is slow to import
        if PROJECT in os.environ:
            project, _, version = os.environ[PROJECT].partition("==")
            if project and version:
                files.offer_version(project, version)
            if folder:  # a script in any folder can import the project
                sys.path.insert(0, here[:-1])
        if self._root:
            sys.path.insert(0, here + OWN_PACKAGE)
        if PROJECT_ROOT in os.environ:
            sys.path.insert(0, here + os.environ[PROJECT_ROOT])
        sys.path.insert(0, here + folder if folder else here[:-1])
        self._forget_shadowed(sys.path[0])
        self._shared -= sys.modules.pop(name, None) is not None
        module = sys.modules[name] = types.ModuleType(name)
        self._locate(module, here + self.path)
        if self._source is not None and not self._is_taken:
            files.write_source(here[:-1], self.path, self._source)
        return module

    def _locate(self, module: types.ModuleType, file: str) -> None:
        """Give a module the attributes that it would get from its file."""
        name, loader = module.__name__, _Loader(module.__name__, file)
        loader.source = self._source
        module.__file__, module.__loader__ = file, loader
        if name != "__main__":
            module.__spec__ = importlib.util.spec_from_file_location(name, file, loader=loader)

    def _forget_shadowed(self, folder: str) -> None:
        """Unload the libraries in whose place the job has modules of its own."""
        with suppress(OSError):
            if shadowed := {
                entry.removesuffix(".py")
                for entry in os.listdir(folder)  # noqa: PTH208
                if _hides_library(folder, entry)
            }:
                for name in [name for name in sys.modules if name.partition(".")[0] in shadowed]:
                    del sys.modules[name]
                    self._shared -= 1

    def _execute(self, module: types.ModuleType) -> None:
        if self._source is None:
            try:
                with open(str(module.__file__), "rb") as file:  # noqa: PTH123
                    self._source = importlib.util.decode_source(file.read())
            except FileNotFoundError:
                remedy = "send it with `code` or `files`"
                if os.path.isfile(f"{module.__file__}.py"):  # noqa: PTH113
                    remedy = f"write `module: {self.path}.py`"
                raise ModuleNotFoundError(
                    f"{self.path} is not in the job's working directory; {remedy}"
                ) from None
        code = self._code or compile(self._source, self.path, "exec", dont_inherit=True)
        exec(code, module.__dict__)  # noqa: S102 - this is the job


def _bind_in_package(module: types.ModuleType) -> None:
    package, _, stem = module.__name__.rpartition(".")
    if package in sys.modules:
        vars(sys.modules[package]).setdefault(stem, module)


@contextmanager
def _as_part_of_loading(subject: str) -> Iterator[None]:
    try:
        with loading:
            yield
    except LoadingStopped:
        raise RuntimeError(
            f"{subject} submits a job, or imports a module that does; move that submission"
        ) from None


def _set_up(name: str) -> None:
    with _as_part_of_loading(f"the setup {name}"):
        result = imported(name)()
    if type(result) is types.CoroutineType:
        result.close()
        raise TypeError(f"the setup {name} can't be async; define it with def")


def _hides_library(folder: str, entry: str) -> bool:
    """Return whether a new interpreter would import a file or folder instead of a loaded module."""
    name = entry.removesuffix(".py")
    spec = getattr(sys.modules.get(name), "__spec__", None)
    if spec is None or name in _KEPT or spec.origin in ("built-in", "frozen"):
        return False
    return name != entry or os.access(f"{folder}/{entry}/__init__.py", os.F_OK)
