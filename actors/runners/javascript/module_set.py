"""The modules of one job. Imports are resolved against this set, never against the disk."""

from __future__ import annotations

import re
from collections.abc import Mapping
from functools import lru_cache
from typing import Final

from actors.core.supervisor.module_names import names_of
from actors.core.text.script_files import WAYS_TO_A_FILE
from actors.core.typescript import TypeScriptError, Watched, to_javascript, watched
from actors.runners.javascript.engine import Module, ScriptError
from actors.runners.javascript.node_branch import only_uses_process
from actors.runners.javascript.source_map import SourceMap, split_map

_javascript: Final = lru_cache(maxsize=32)(to_javascript)  # of jobs that a worker runs again
_watched: Final = lru_cache(maxsize=32)(watched)
_ENTRIES: Final = ("run", "main")
# Parsing is slow, so these patterns pick the code that may use its entry. A bundle's packages have
# many namesakes, so only its end is searched, where the bundler puts the job's own module.
_USE: Final = re.compile(
    "|".join(  # each name comes before its conditions, which makes the search much faster
        rf"{name}(?<![\w$.'\"]{name})(?<!function {name})\b(?!\s*=| \w|\([\w$, ]*\) ?\{{)"
        for name in _ENTRIES
    )
    + r"|import\.meta\.main|process\.argv\[1\]"
)
_EXPORT_LIST: Final = re.compile(r"export\s*\{[^{}]*\}")
_LICENSES: Final = "/*! Bundled license information"  # which esbuild appends to the code
_BUNDLE_END_CHARS: Final = 4000
_PROCESS: Final = re.compile(r"process\b")  # other code is spared the time to define it
_ASKS_IF_MAIN: Final = re.compile(r"require\.main\b|module\.parent\b")
_TESTS_FOR_COMMONJS: Final = re.compile(r"typeof\W+(?:require|module|exports)\b")
_GUARD_OF_MAIN: Final = re.compile(
    r"""typeof (?:require|module)\s*[!=]==?\s*["']\w+["']\s*&&"""
    r"(?=[^;{]{0,80}?(?:require\.main|module\.parent)\b)"
)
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

    def entry(self, name: str, *, avoids_node_branch: bool) -> tuple[Module, dict[str, object]]:
        """Return a job's first module, and the facts about its code that `host/job.js` needs."""
        source = self[name].source
        is_bundle = name in self._maps
        own_source = source.partition(_LICENSES)[0][-_BUNDLE_END_CHARS:] if is_bundle else source
        code = Watched(source)
        if _USE.search(_EXPORT_LIST.sub("", own_source)):
            code = _watched(source, _ENTRIES, "__jobd")
        asks_if_main = not is_bundle and _ASKS_IF_MAIN.search(source) is not None
        return Module(name, code.source), {
            "path": f"/{name}",
            "mentioned": code.mentioned,
            "used": code.used,
            "usedLater": code.used_later,
            "called": code.called,
            "handlesRejections": code.handles_rejections,
            "mayStopAllTimers": code.may_stop_all_timers,
            "hasExports": code.has_exports,
            "readsArguments": "process.argv[1]" in own_source,
            "needsProcess": only_uses_process(self._sources)
            if avoids_node_branch
            else any(map(_PROCESS.search, self._sources.values())),
            "needsModule": asks_if_main and not _TESTS_FOR_COMMONJS.search(source),
            # as in `typeof require !== "undefined" && require.main === module`
            "onlyTestsIfMain": asks_if_main
            and not _TESTS_FOR_COMMONJS.search(_GUARD_OF_MAIN.sub("", source)),
        }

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
        if specifier.removeprefix("node:") in ("fs", "fs/promises"):
            raise ScriptError("ReferenceError", f"{problem}; {WAYS_TO_A_FILE}")
        is_package = _PACKAGE.fullmatch(specifier)
        raise ScriptError("ReferenceError", f"{problem}; {_BUNDLE}" if is_package else problem)

    def with_origins(self, text: str) -> str:
        """Return a text whose stack traces name the original files instead of their bundles."""
        return _PLACE.sub(self._origin, text) if self._maps else text

    def _origin(self, place: re.Match[str]) -> str:
        before, name, line, column = place.groups()
        origin = self._maps[name].origin(int(line), int(column)) if name in self._maps else None
        return place[0] if origin is None else before + origin
