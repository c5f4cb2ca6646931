"""Make JavaScript errors useful to a job's author: hide internal stack frames and add hints."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

from actors.runners.javascript.engine import ScriptError
from actors.runners.javascript.node_branch import tester_of_process

_EVALUATED: Final = "(<input>:"  # how the engine names the code of `eval` in a stack
_IMPORTS: Final = "use `import` instead: `import { x } from './x.js'`"
_EXPORTS: Final = "use `export` instead: `export const x = 1`"
_ABSENT: Final = {
    "Temporal": "this engine has no Temporal: use Date",
    "WebAssembly": "this engine has no WebAssembly: run the module as a job of type `wasm`",
    "require": _IMPORTS,
    "module": _EXPORTS,
    "exports": _EXPORTS,
    "global": "the global object is `globalThis`",
    "window": "this is not a browser: the global object is `globalThis`",
    "document": "this is not a browser",
}
_OF_NODE: Final = {
    "process": "`ignore: [node_branch]` hides it from the whole job, so use `ctx.env`",
    **dict.fromkeys(
        ("require", "global", "__dirname"),
        "to keep it out of its branch for Node.js, add `ignore: [node_branch]`",
    ),
}
_FROM_NPM: Final = re.compile(
    r"(Buffer|URLPattern|(Readable|Writable|Transform|Compression|Decompression|Text\w+)Stream|npm:\S+)"
    r" is not defined"
)
_INSTALL: Final = (
    "JobD was installed without its npm packages: run `python -m jobd.ui.libraries` on this node"
)
_NO_EXPORT: Final = re.compile(r"Could not find export '\w+' in module '.*\.ts'")
_TYPE: Final = "if it is a type, write `export type { … } from`"
_NOT_DEFINED: Final = re.compile(r"'?(\w+)'? is not defined")


def explained(error: ScriptError, sources: Mapping[str, str]) -> ScriptError:
    """Return an error with the script's own places, and with what to do about a missing name."""
    if (error.name, error.message) == ("", "null"):  # no memory was left for an error
        return ScriptError(
            "",
            "the code threw null, which is how the engine reports that it is out of memory",
            error.stack,
        )
    places = "\n".join(line for line in error.stack.splitlines() if _EVALUATED not in line)
    missing = _NOT_DEFINED.fullmatch(error.message)
    remedy = _ABSENT.get(missing[1]) if missing else None
    if missing and missing[1] in _OF_NODE and (tester := tester_of_process(sources)):
        remedy = f"{tester} tests for `process`: {_OF_NODE[missing[1]]}"
    if _NO_EXPORT.fullmatch(error.message):
        remedy = _TYPE
    if _FROM_NPM.fullmatch(error.message):
        remedy = _INSTALL
    message = f"{error.message}; {remedy}" if remedy else error.message
    return ScriptError(error.name, message, places)
