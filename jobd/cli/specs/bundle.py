"""Bundle a JavaScript module with the npm packages that it imports, using the project's esbuild."""

from __future__ import annotations

import re
import shutil
import subprocess
from collections.abc import Iterator, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.core.supervisor.module_names import names_of
from actors.core.text.script_files import COMMENT_OR_LITERAL, WAYS_TO_A_FILE
from actors.model.notice import Notice
from jobd.cli.base.failure import USAGE, Failure
from jobd.notices import report_once

_IMPORTS: Final = re.compile(
    COMMENT_OR_LITERAL
    + r"""|(?<![\w$.])(?:from|import(?P<call>\s*\()?)[ \t]*["'](?P<specifier>[\w@#:./~-]+)["']"""
)
_OPTIONS: Final = (
    "--bundle",
    "--format=esm",
    "--platform=browser",  # selects the variants of packages that need no Node.js
    "--conditions=worker,module",  # and among those, the variants that need no `document`
    "--external:jobd:*",
    "--footer:js=export{}",  # or a package's own function `main` could pass for the job's
    "--minify-whitespace",
    "--sourcemap=inline",
    "--sources-content=false",
    "--log-level=warning",
    "--color=false",
)
_PROBLEM: Final = re.compile(r"\[(?:ERROR|WARNING)\] (.+)(?:\s+(.+:\d+):\d+:$)?", re.MULTILINE)
_NOT_NODE: Final = (
    f"The modules of Node.js, such as `fs`, are not available to jobs of type js; {WAYS_TO_A_FILE}."
)
_ONLY_IN_NODE: Final = ("child_process", "fs", "http", "https", "net", "os")
_TIMEOUT_S: Final = 300


def first_package(file: Path, sources: Mapping[str, str]) -> str | None:
    """Return a package that a module needs, if there is one. `sources` has its local imports.

    A package that is only imported on demand counts if it is installed, as the job may not need it.
    An installed package takes precedence over a local file of the same name.
    """
    waiting, seen = [(file.name, False)], set()
    while waiting:
        seen.add(visit := waiting.pop())
        name, is_late = visit
        for specifier, is_call in _imports(name, sources[name]):
            is_optional = is_late or is_call
            local = next((each for each in names_of(name, specifier) if each in sources), None)
            is_bare = not specifier.startswith((".", "/", "jobd:"))
            if is_bare and (_is_installed(file, specifier) or (local is None and not is_optional)):
                return specifier
            if local is not None and (local, is_optional) not in seen:
                waiting.append((local, is_optional))
    return None


def bundled(file: Path, package: str) -> str:
    """Return a module with all of its imports and a source map. Raises Failure."""
    programs = (shutil.which("esbuild", path=each / ".bin") for each in _node_modules(file))
    if (esbuild := next(filter(None, programs), None)) is None:
        if package.startswith("node:") or package.partition("/")[0] in _ONLY_IN_NODE:
            raise Failure(f"{file.name} imports {package}", remedy=_NOT_NODE, exit_code=USAGE)
        raise Failure(
            f"{file.name} imports the package {package}, and bundling it needs esbuild",
            remedy="In your project, run `npm install --save-dev esbuild`, and install the "
            "packages that the module imports.",
            exit_code=USAGE,
        )
    try:
        done = subprocess.run(  # noqa: S603 - the project's own program
            [esbuild, f"./{file.name}", *_OPTIONS],
            cwd=file.parent,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=_TIMEOUT_S,
            check=False,
        )
    except (OSError, subprocess.TimeoutExpired) as error:
        remedy = "Run `npm install` in your project again."
        raise Failure(f"{esbuild} can't be run: {error}", remedy=remedy, exit_code=USAGE) from None
    said = done.stderr.decode(errors="replace").replace("\r", "")
    problems = [f"{place or file.name}: {text}" for text, place in _PROBLEM.findall(said)]
    if done.returncode != 0:
        raise Failure(
            "\n".join([f"{file.name} can't be bundled:", *(problems or [said.strip()])]),
            remedy=f"Install missing packages with `npm install`. {_NOT_NODE}"
            if "Could not resolve" in said
            else "",
            exit_code=USAGE,
        )
    for problem in problems:
        report_once(Notice("bundler_warning", str(problem), "check that line"))
    return done.stdout.decode()


def _imports(name: str, source: str) -> Iterator[tuple[str, bool]]:
    """Yield the specifier of each import, and whether it is a call of `import()`."""
    if name.endswith(".json"):
        return
    found = _found(source)
    if name.endswith((".ts", ".mts")) and any(not each.startswith(".") for each, _ in found):
        from actors.core.typescript import TypeScriptError, to_javascript

        with suppress(TypeScriptError):  # esbuild may understand it
            found = _found(to_javascript(source))  # without the imports of types
    yield from found


def _found(source: str) -> list[tuple[str, bool]]:
    matches = _IMPORTS.finditer(source)
    return [(each["specifier"], bool(each["call"])) for each in matches if each["specifier"]]


def _is_installed(file: Path, specifier: str) -> bool:
    package = specifier.split("/")[: 2 if specifier.startswith("@") else 1]
    return any(each.joinpath(*package).is_dir() for each in _node_modules(file))


def _node_modules(file: Path) -> list[Path]:
    return [folder / "node_modules" for folder in file.resolve().parents]
