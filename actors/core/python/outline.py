"""Find the imports and the calls in each function of a module, without running the module."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterable
from dataclasses import dataclass, field
from enum import IntEnum
from typing import Final, NamedTuple

TOP_LEVEL: Final = ""  # the scope of the statements outside all functions

_CATCHES_IMPORT_ERROR: Final = re.compile(r"\b(ImportError|ModuleNotFoundError|(Base)?Exception)\b")
_TESTS_ENVIRONMENT: Final = re.compile(
    r"TYPE_CHECKING|__main__|platform|os\.name|version_info|find_spec|sys\.modules|(?i:_available)"
)
_IMPORT_SETTINGS: Final = ("sys.path", "sys.meta_path", "site.addsitedir")
_RUNS_PROGRAM: Final = re.compile(r"(subprocess|pip)\..*|os\.(system|popen)")
_INSTALLS: Final = re.compile(r"\binstall\b|\bspacy\b.*\bdownload\b")


class Need(IntEnum):
    """How surely a function fails if one of its statements raises ImportError."""

    GUARDED = 0
    CONDITIONAL = 1
    CERTAIN = 2


class Import(NamedTuple):
    """An imported module. `names` follow `from MODULE import`, and may be submodules."""

    module: str
    names: tuple[str, ...]
    line: int
    need: Need


class CallSite(NamedTuple):
    """A call of a name, as it is written."""

    name: str
    need: Need


@dataclass
class Scope:
    """The body of a function, or the top level of a module."""

    imports: list[Import] = field(default_factory=list)
    calls: list[CallSite] = field(default_factory=list)
    bindings: dict[str, str] = field(default_factory=dict)  # the full name of each local name


@dataclass
class Outline:
    """A module's scopes, under names such as `embed` and `Model.load`."""

    scopes: dict[str, Scope]
    adds_packages: bool = False  # it changes `sys.path` or runs an installer

    def full_name(self, scope: str, written: str) -> str:
        """Return the meaning of a dotted name in a scope, or "" if it is unknown."""
        first, dot, rest = written.partition(".")
        while True:
            if scope in self.scopes and first in self.scopes[scope].bindings:
                return self.scopes[scope].bindings[first] + dot + rest
            if scope == TOP_LEVEL:
                return ""
            scope = scope.rpartition(".")[0]


def outline_of(source: str, module: str, package: str) -> Outline:
    """Read a module. Raises SyntaxError, ValueError, and RecursionError for deep nesting."""
    outline = Outline({TOP_LEVEL: Scope()})
    _Reader(outline, module, package, TOP_LEVEL).visit(ast.parse(source))
    return outline


class _Reader(ast.NodeVisitor):
    """Fills one scope, and starts another reader for each function in that scope."""

    def __init__(self, outline: Outline, module: str, package: str, name: str) -> None:
        self._outline, self._module, self._package, self._name = outline, module, package, name
        self._scope = outline.scopes[name] = Scope()
        self._need = Need.CERTAIN  # of the current block
        self._may_have_returned = False
        self._may_have_jumped = False  # by `break` or `continue`, in the current loop

    @property
    def _need_here(self) -> Need:
        if self._may_have_returned or self._may_have_jumped:
            return min(self._need, Need.CONDITIONAL)
        return self._need

    def _read(self, nodes: Iterable[ast.AST], need: Need = Need.CERTAIN) -> None:
        outer, self._need = self._need, min(self._need, need)
        for node in nodes:
            self.visit(node)
        self._need = outer

    # -- names

    def _define(self, name: str) -> str:
        inner = f"{self._name}.{name}".removeprefix(".")
        self._scope.bindings[name] = f"{self._module}.{inner}"
        return inner

    def _read_function(
        self, node: ast.FunctionDef | ast.AsyncFunctionDef, name: str, owner: str = ""
    ) -> None:
        reader = _Reader(self._outline, self._module, self._package, name)
        parameters = [each.arg for each in ast.walk(node.args) if isinstance(each, ast.arg)]
        reader._scope.bindings = dict.fromkeys(parameters, "")  # they hide the module's names
        if owner:
            reader._scope.bindings |= dict.fromkeys(("self", "cls"), f"{self._module}.{owner}")
        reader._read(node.body)

    def visit_FunctionDef(self, node: ast.FunctionDef) -> None:
        self._read_function(node, self._define(node.name))

    def visit_AsyncFunctionDef(self, node: ast.AsyncFunctionDef) -> None:
        self._read_function(node, self._define(node.name))

    def visit_ClassDef(self, node: ast.ClassDef) -> None:
        owner = self._define(node.name)
        for member in node.body:
            if isinstance(member, ast.FunctionDef | ast.AsyncFunctionDef):
                self._read_function(member, f"{owner}.{member.name}", owner)

    def visit_Import(self, node: ast.Import) -> None:
        for alias in node.names:
            bound = alias.name if alias.asname else alias.name.partition(".")[0]
            self._scope.bindings[alias.asname or bound] = bound
            self._scope.imports.append(Import(alias.name, (), node.lineno, self._need_here))

    def visit_ImportFrom(self, node: ast.ImportFrom) -> None:
        base = self._package.rsplit(".", node.level - 1)[0] if node.level else ""
        module = ".".join(filter(None, (base, node.module)))
        if not module:  # a relative import outside any package
            return
        for alias in node.names:
            self._scope.bindings[alias.asname or alias.name] = f"{module}.{alias.name}"
        names = tuple(alias.name for alias in node.names if alias.name != "*")
        self._scope.imports.append(Import(module, names, node.lineno, self._need_here))

    def visit_Call(self, node: ast.Call) -> None:
        written = _dotted(node.func)
        if written:
            self._scope.calls.append(CallSite(written, self._need_here))
        called = self._outline.full_name(self._name, written)
        command = ast.unparse(node) if _RUNS_PROGRAM.fullmatch(called) else called
        if called.startswith(_IMPORT_SETTINGS) or _INSTALLS.search(command):
            self._outline.adds_packages = True
        self.generic_visit(node)

    def visit_Attribute(self, node: ast.Attribute) -> None:
        if _dotted(node) in _IMPORT_SETTINGS:
            self._outline.adds_packages = True
        self.generic_visit(node)

    def visit_Constant(self, node: ast.Constant) -> None:
        if node.value in ("pip", "pip3"):  # a word of a command that is built before its call
            self._outline.adds_packages = True

    # -- guards

    def visit_Try(self, node: ast.Try | ast.TryStar) -> None:
        need = Need.GUARDED if any(map(_survives_import_error, node.handlers)) else Need.CERTAIN
        self._read((*node.body, *node.orelse), need)
        self._read(node.handlers, Need.GUARDED)
        self._read(node.finalbody)

    def visit_TryStar(self, node: ast.TryStar) -> None:
        self.visit_Try(node)

    def visit_With(self, node: ast.With) -> None:
        is_suppressed = any(_CATCHES_IMPORT_ERROR.search(ast.unparse(item)) for item in node.items)
        self._read(node.items)
        self._read(node.body, Need.GUARDED if is_suppressed else Need.CERTAIN)

    def visit_If(self, node: ast.If) -> None:
        self.visit(node.test)
        if _TESTS_ENVIRONMENT.search(ast.unparse(node.test)):
            self._read((*node.body, *node.orelse), Need.GUARDED)
            if isinstance(node.body[-1], ast.Return):  # which guards the rest of the block
                self._need = Need.GUARDED
            return
        self._read(node.body, Need.CERTAIN if self._loads_once(node) else Need.CONDITIONAL)
        self._read(node.orelse, Need.CONDITIONAL)

    def _loads_once(self, node: ast.If) -> bool:
        """Return whether a branch sets its own condition, as `if model is None: model = …` does."""
        tested = {_dotted(part) for part in ast.walk(node.test)} - {""}
        for statement in node.body:
            for target in statement.targets if isinstance(statement, ast.Assign) else ():
                variable = _dotted(target.value if isinstance(target, ast.Subscript) else target)
                is_parameter = variable in self._scope.bindings
                if variable in tested and not is_parameter:
                    return True
        return False

    def visit_Return(self, node: ast.Return) -> None:
        self.generic_visit(node)
        self._may_have_returned = True

    def visit_Break(self, node: ast.Break) -> None:
        self._may_have_jumped = True

    def visit_Continue(self, node: ast.Continue) -> None:
        self._may_have_jumped = True

    def _read_loop(self, node: ast.For | ast.AsyncFor | ast.While) -> None:
        before = self._may_have_jumped
        self.generic_visit(node)
        self._may_have_jumped = before

    def visit_For(self, node: ast.For) -> None:
        self._read_loop(node)

    def visit_AsyncFor(self, node: ast.AsyncFor) -> None:
        self._read_loop(node)

    def visit_While(self, node: ast.While) -> None:
        self._read_loop(node)

    def visit_BoolOp(self, node: ast.BoolOp) -> None:
        first, *others = node.values
        self.visit(first)
        self._read(others, Need.CONDITIONAL)

    def visit_IfExp(self, node: ast.IfExp) -> None:
        self.visit(node.test)
        self._read((node.body, node.orelse), Need.CONDITIONAL)

    def visit_Match(self, node: ast.Match) -> None:
        self.visit(node.subject)
        self._read(node.cases, Need.CONDITIONAL)

    def visit_Lambda(self, node: ast.Lambda) -> None:
        self._read([node.body], Need.CONDITIONAL)


def _survives_import_error(handler: ast.ExceptHandler) -> bool:
    caught = "BaseException" if handler.type is None else ast.unparse(handler.type)
    raises_again = isinstance(handler.body[-1], ast.Raise)
    return bool(_CATCHES_IMPORT_ERROR.search(caught)) and not raises_again


def _dotted(node: ast.AST) -> str:
    """Return a name such as `models.load`, or "" for any other expression."""
    if isinstance(node, ast.Attribute) and (owner := _dotted(node.value)):
        return f"{owner}.{node.attr}"
    return node.id if isinstance(node, ast.Name) else ""
