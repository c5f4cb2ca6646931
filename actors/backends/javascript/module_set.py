"""The modules of one job. Imports are resolved against this set, never against the disk."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import lru_cache
from typing import Final

from actors.backends.javascript.engine import Module, ScriptError
from actors.backends.javascript.source_map import SourceMap, split_map
from actors.core.supervisor.module_names import names_of
from actors.core.typescript import TypeScriptError, to_javascript, with_calls_through

_javascript: Final = lru_cache(maxsize=32)(to_javascript)  # of jobs that a worker runs again
_watched: Final = lru_cache(maxsize=32)(with_calls_through)
_ENTRIES: Final = ("run", "main")
# Parsing is slow, so these patterns pick the code that may call its entry. In a bundle, whose
# packages have many namesakes, only a call at the start of a line counts.
_CALL: Final = re.compile(r"(?:run|main)(?<!function run)(?<!function main)\s*[(),]")
_BUNDLED_CALL: Final = re.compile(
    r"\n(?:await |void )?(?:(?:run|main)\(|\w.{0,200}\.then\((?:run|main)\))"
)
_USES_PROCESS: Final = re.compile(r"process\.(?:env|exit|exitCode)\b")
_TESTS_FOR_PROCESS: Final = re.compile(r"typeof process|\.process\b")
_PLACE: Final = re.compile(r"(?m)^(    at (?:.* \()?)([^\s()]+):(\d{1,9}):(\d{1,9})")  # of a stack
_PACKAGE: Final = re.compile(r"(?!.*\.(?:m?[jt]s|json)$)[\w@][\w./-]*")
_BUNDLE: Final = "to use an npm package, submit or store the module's file with jobctl"
_API: Final = Module(
    "jobd:api",
    "export default jobd; export const { log, http, jobs, cluster, emit, store, once, broadcast,"
    " streams, register, deregister, events, report } = jobd;",
)


class ModuleSet:
    """Sources by name."""

    def __init__(self, sources: Mapping[str, str]) -> None:
        self._sources = sources
        self._maps: dict[str, SourceMap] = {}  # of the bundles that were loaded

    def __getitem__(self, name: str) -> Module:
        """Return a module by its own name. Raises ScriptError if it can't become JavaScript."""
        source, source_map = split_map(self._sources[name])
        if source_map is not None:  # a bundle keeps the name of its first module, even `main.ts`
            self._maps[name] = source_map
        if source_map is not None or not name.endswith((".ts", ".mts")):
            return Module(name, source)
        try:
            return Module(name, _javascript(source))
        except TypeScriptError as error:
            place = f"{name}:{error.line}:{error.column}"
            text = f"{place}: {error.what}. {error.remedy}".rstrip(" .") + "."
            raise ScriptError("SyntaxError", text) from None

    def entry(self, name: str) -> Module:
        """Return a job's first module, whose own calls of `run` and `main` tell `host/job.js`."""
        module = self[name]
        if not (_BUNDLED_CALL if name in self._maps else _CALL).search(module.source):
            return module
        return Module(name, _watched(module.source, _ENTRIES, "__jobd"))

    def need_process(self) -> bool:
        """Return whether the code uses Node's `process`, and doesn't test for it to detect Node."""
        sources = [source for source in self._sources.values() if "process" in source]
        return any(map(_USES_PROCESS.search, sources)) and not any(
            map(_TESTS_FOR_PROCESS.search, sources)
        )

    def load(self, base: str, specifier: str) -> Module:
        """Return what the module `base` imports. Raises ScriptError when that isn't here."""
        if specifier == _API.name:
            return _API
        if specifier.startswith("jobd:"):
            raise ScriptError("ReferenceError", f"{base} imports {specifier}; use {_API.name}")
        for name in names_of(base, specifier):
            if name in self._sources:
                return self[name]
        problem = f"{base} imports {specifier}, which this job does not have"
        is_package = _PACKAGE.fullmatch(specifier)
        raise ScriptError("ReferenceError", f"{problem}; {_BUNDLE}" if is_package else problem)

    def with_origins(self, text: str) -> str:
        """Return a text whose stack traces name the original files instead of their bundles."""
        return _PLACE.sub(self._origin, text) if self._maps else text

    def _origin(self, place: re.Match[str]) -> str:
        before, name, line, column = place.groups()
        origin = self._maps[name].origin(int(line), int(column)) if name in self._maps else None
        return place[0] if origin is None else before + origin
