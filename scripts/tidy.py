"""Check the style rules that no linter covers. `tidy.py [ROOT]` prints each violation.

size        a function has at most 60 lines; a file over 600 lines only gets a hint
docstring   every module has a docstring, except an empty `__init__.py` in the tests
dead        every module is an entry point, or can be loaded by the product, a script or a
            simulation; imports from other tests don't count
promises    a comment that promises future work names its issue: TODO(#12)
changelog   the newest version in CHANGELOG.md is the version in pyproject.toml
places      no file names a machine-specific path, a path outside the repository or a registry
            host
top level   the top level contains only the entries that the architecture names
helpers     no module imports a name from another `test_*.py` file
"""

from __future__ import annotations

import ast
import gc
import os
import re
import sys
import tomllib
from collections.abc import Iterable, Iterator
from dataclasses import dataclass
from fnmatch import translate
from functools import cached_property
from pathlib import Path, PurePosixPath

FILE_LINES = 600
FUNCTION_LINES = 60

PRODUCT = ("actors", "jobd")
TOP_LEVEL = frozenset(
    {"CHANGELOG.md", "LICENSE", "README.md", "pyproject.toml", "setup.cfg"}
    | {"actors", "docs", "jobd", "scripts", "tests"}
)
# One letter in brackets keeps each pattern from finding itself here. A search is many times faster
# if its pattern begins with fixed text, so the patterns look behind only after that text.
PROMISES = tuple(
    re.compile(rf"{word}(?<!\w{word})\b(?!\(#\d+\))") for word in ("TOD[O]", "FIXM[E]", "XX[X]")
)
PLACES = (
    re.compile(r"/(?<![\w.>})]/)(home|root|Users|wor[k]|opt)/\w+"),
    re.compile(r"wor(?<!\wwor)[k]place\b"),
    *(
        re.compile(rf"{host}(?<!\w{host})\.(org|com)\b")
        for host in ("pypi", "npmjs", "pythonhosted")
    ),
)
TEST_IMPORT = re.compile(r"^ *from (tests[\w.]*\.test_\w+) import ", re.MULTILINE)
CLIMB = re.compile(r"\.\./(?<![\w/.]\.\./)(?:\.\./)*(?!\.)")
BLOCKS = ("body", "handlers", "cases", "orelse", "finalbody")


@dataclass(frozen=True)
class Source:
    """A text file of the repository: its path relative to the root, with slashes, and its text."""

    path: PurePosixPath
    text: str

    @property
    def top(self) -> str:
        """The first part of the path."""
        return self.path.parts[0]

    @cached_property
    def module(self) -> str:
        """The dotted name: `jobd/notices.py` is `jobd.notices`, and a package is its folder."""
        parts = self.path.with_suffix("").parts
        return ".".join(parts[:-1] if parts[-1] == "__init__" else parts)

    @cached_property
    def tree(self) -> ast.Module:
        """The parsed module. Raises SyntaxError."""
        return ast.parse(self.text, str(self.path))

    @cached_property
    def statements(self) -> list[ast.AST]:
        """The statements at all depths, which are a small part of the tree's nodes."""
        found: list[ast.AST] = [self.tree]
        for node in found:  # the list grows
            for block in BLOCKS:
                found += getattr(node, block, ())
        return found

    def matches(self, patterns: Iterable[re.Pattern[str]]) -> list[re.Match[str]]:
        """Return all matches of these patterns in the text."""
        return [found for pattern in patterns for found in pattern.finditer(self.text)]

    def at(self, position: int) -> str:
        """Return where an offset of the text is, as `path:line`."""
        return f"{self.path}:{self.text.count(chr(10), 0, position) + 1}"


def sources(root: Path) -> list[Source]:
    """Return every text file that .gitignore lets through; a lock file is hashes, not text."""
    ignored = [".git", *(root / ".gitignore").read_text("utf-8").replace("/\n", "\n").split()]
    is_ignored = re.compile("|".join(map(translate, ignored))).match
    found = []
    for folder, folders, names in os.walk(root):
        folders[:] = [name for name in folders if not is_ignored(name)]
        for name in names:
            path = Path(folder, name)
            if path.suffix == ".lock" or is_ignored(name):
                continue
            try:
                text = path.read_text("utf-8")
            except UnicodeDecodeError:
                continue  # a binary golden file
            found.append(Source(PurePosixPath(path.relative_to(root).as_posix()), text))
    return sorted(found, key=lambda source: source.path)


def hints(files: Iterable[Source]) -> Iterator[str]:
    """Yield the modules that may have more than one job."""
    for source in files:
        lines = source.text.count("\n")
        if source.path.suffix == ".py" and lines > FILE_LINES:
            yield f"hint: {source.path} has {lines} lines: does it have more than one job?"


def long_functions(source: Source) -> Iterator[str]:
    """Yield the functions that are too long."""
    for node in source.statements:
        if isinstance(node, ast.FunctionDef | ast.AsyncFunctionDef):
            length = (node.end_lineno or node.lineno) - node.lineno + 1
            if length > FUNCTION_LINES:
                yield (
                    f"{source.path}:{node.lineno}: {node.name} has {length} lines,"
                    f" at most {FUNCTION_LINES}"
                )


def docstring(source: Source) -> Iterator[str]:
    """Yield a module without a docstring."""
    if source.top == "tests" and not source.text.strip():
        return
    if ast.get_docstring(source.tree) is None:
        yield f"{source.path}: no module docstring"


def imported(source: Source) -> Iterator[str]:
    """Yield the dotted names that a module imports."""
    is_package = source.path.name == "__init__.py"
    package = source.module if is_package else source.module.rpartition(".")[0]
    for node in source.statements:
        if isinstance(node, ast.Import):
            yield from (alias.name for alias in node.names)
        elif isinstance(node, ast.ImportFrom):
            base = node.module or ""
            if node.level:
                parts = package.split(".")
                above = ".".join(parts[: len(parts) - node.level + 1])
                base = f"{above}.{base}" if base else above
            yield base
            yield from (f"{base}.{alias.name}" for alias in node.names)


def names_in_a_string(source: Source, module: str) -> bool:
    """Return whether a string names another module, as for importlib or `python -m`."""
    if module == source.module or module not in source.text:
        return False
    constants = (node.value for node in ast.walk(source.tree) if isinstance(node, ast.Constant))
    return any(isinstance(text, str) and text.partition(":")[0] == module for text in constants)


def dead(modules: list[Source], pyproject: str) -> Iterator[str]:
    """Yield product modules that nothing but tests can load."""
    loaded = set(re.findall(r'= "([\w.]+)(?::\w+)?"', pyproject))  # entry points, the backend
    loaders = [each for each in modules if each.top != "tests" or each.path.parts[1] == "sim"]
    for source in loaders:
        loaded.update(name for name in imported(source) if name != source.module)
    entries = {"__init__.py", "__main__.py"}
    for source in modules:
        if source.top not in PRODUCT or source.path.name in entries or source.module in loaded:
            continue
        if not any(names_in_a_string(loader, source.module) for loader in loaders):
            yield f"{source.path}: no product module imports it"


def promises(source: Source) -> Iterator[str]:
    """Yield promises that no issue holds."""
    for found in source.matches(PROMISES):
        yield f"{source.at(found.start())}: {found[0]} without an issue: write {found[0]}(#N)"


def places(source: Source) -> Iterator[str]:
    """Yield what is true on one machine only."""
    for found in source.matches(PLACES):
        yield f"{source.at(found.start())}: {found[0]} belongs to a machine, not to the project"
    depth = len(source.path.parts) - 1
    for found in CLIMB.finditer(source.text):
        if found[0].count("../") > depth:
            yield f"{source.at(found.start())}: {found[0]} leaves the repository"


def changelog(texts: dict[str, str]) -> Iterator[str]:
    """Yield a difference between the changelog's newest version and the package's."""
    version = tomllib.loads(texts["pyproject.toml"])["project"]["version"]
    found = re.search(r"^## \[?(\d+\.\d+\.\d+)", texts.get("CHANGELOG.md", ""), re.MULTILINE)
    newest = found[1] if found else "none"
    if newest != version:
        yield f"CHANGELOG.md: newest version {newest}, pyproject.toml says {version}"


def top_level(files: Iterable[Source]) -> Iterator[str]:
    """Yield what stands at the top level and should not."""
    for top in sorted({source.top for source in files}):
        if top not in TOP_LEVEL and not top.startswith("."):
            yield f"{top}: the top level is fixed by the architecture"


def borrowed_helpers(source: Source) -> Iterator[str]:
    """Yield the imports that load a whole module of tests for one of its helpers."""
    for found in TEST_IMPORT.finditer(source.text):
        if found[1] != source.module:  # a test may load itself in a child process
            yield f"{source.at(found.start())}: move the helper from {found[1]} to its own module"


def breaches(files: list[Source]) -> list[str]:
    """Return every breach in these files, ordered by rule. Raises SyntaxError."""
    texts = {str(source.path): source.text for source in files}
    modules = [source for source in files if source.path.suffix == ".py"]
    rules = (long_functions, docstring, borrowed_helpers)
    found = [line for rule in rules for module in modules for line in rule(module)]
    found += dead(modules, texts["pyproject.toml"])
    found += [line for rule in (promises, places) for each in files for line in rule(each)]
    return [*found, *changelog(texts), *top_level(files)]


def main(root: Path) -> int:
    """Print the hints and the breaches of a repository, and return the exit code."""
    files = sources(root)
    found = breaches(files)
    for line in (*hints(files), *found):
        print(line)
    return 1 if found else 0


if __name__ == "__main__":
    gc.disable()  # the syntax trees are kept to the end, and scanning them takes seconds
    sys.exit(main(Path(sys.argv[1]) if len(sys.argv) > 1 else Path(__file__).resolve().parents[1]))
