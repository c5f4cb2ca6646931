"""Finds the statement that defined a class or function: in a file, at a prompt, or in sent code."""

from __future__ import annotations

import ast
import linecache
import sys
import warnings
from collections.abc import Iterator
from functools import lru_cache
from importlib.machinery import SourceFileLoader
from operator import itemgetter
from types import CodeType, FunctionType
from typing import Any, Final, NamedTuple

from actors.sent_code.code import Source
from actors.sent_code.loaded import SOURCES, Surroundings
from actors.sent_code.members import differences, functions_of
from actors.sent_code.syntax import Function, Statement, first_line, parsed

_COMMAND: Final = "<string>"  # the file name of `python -c`


class NoSource(TypeError):
    """No statement was found for a class or function."""


class Written(NamedTuple):
    """A statement, and the text in which it stands."""

    statement: Statement
    qualified_name: str
    enclosing: tuple[Function, ...]
    text: Text

    def source(self, decorators: int) -> Source:
        """Return the statement's source with this number of its innermost decorators."""
        statement, text = self.statement, self.text
        line = [statement, *reversed(statement.decorator_list)][decorators].lineno
        assert statement.end_lineno
        lines = text.lines[line - text.line : statement.end_lineno - text.line + 1]
        prefix = self.qualified_name.removesuffix(statement.name)
        return Source(text.file, line, "\n".join(lines) + "\n", prefix)

    def begins_at(self, line: int) -> bool:
        """Return whether the statement or one of its decorators is on this line."""
        return first_line(self.statement) <= line <= self.statement.lineno


class Text:
    """A file, an input at a prompt, or a statement that another process sent."""

    def __init__(self, file: str, text: str, sent: Source | None = None) -> None:
        self.file, self.lines, self.sent = file, text.split("\n"), sent
        self.line = sent.line if sent else 1
        self.tree = ast.Module([], [])
        try:
            with warnings.catch_warnings(action="ignore"):  # Python has shown them already
                self.tree.body = [parsed(sent)] if sent else ast.parse(text).body
        except (SyntaxError, ValueError):
            pass  # a mistyped input, which defined nothing
        self.written = list(self._written(self.tree, sent.prefix if sent else "", ()))
        self.imports = [each for each in ast.walk(self.tree) if isinstance(each, ast.ImportFrom)]

    def _written(self, node: ast.AST, prefix: str, in_: tuple[Function, ...]) -> Iterator[Written]:
        for child in ast.iter_child_nodes(node):
            if isinstance(child, Statement):
                name = prefix + child.name
                yield Written(child, name, in_, self)
                if isinstance(child, ast.ClassDef):
                    yield from self._written(child, f"{name}.", in_)
                else:
                    yield from self._written(child, f"{name}.<locals>.", (*in_, child))
            elif not isinstance(child, ast.expr):
                yield from self._written(child, prefix, in_)


def find(definition: type | FunctionType) -> tuple[Written, Surroundings]:
    """Return a definition's statement and what it sees. Raises TypeError if there is no source."""
    functions = functions_of(definition)
    if functions:
        written, namespace = _around(definition, functions[0]), functions[0].__globals__
    else:
        assert isinstance(definition, type)
        namespace = getattr(sys.modules.get(definition.__module__), "__dict__", {})
        written = _class_without_methods(definition, namespace)
    if written is None:
        raise NoSource(
            f"can't send {definition.__qualname__}, because Python has no source for it; define it "
            "with `def` or `class` in a file, a notebook or `jobd repl`"
        )
    if not written.text.sent:
        return written, Surroundings(namespace, {})
    loaded = SOURCES[written.text.sent]
    return written, Surroundings(namespace, loaded.cells) if functions else loaded


def texts_of(namespace: dict[str, Any]) -> Iterator[Text]:
    """Yield the texts that may have run in a namespace, the newest first."""
    if namespace.get("__name__") == "__main__":
        yield from map(_sent_text, reversed(list(SOURCES)))
        yield from (_text(file, text) for file, text in reversed(_inputs()))
    if isinstance(file := namespace.get("__file__"), str):
        yield _text(file, "".join(linecache.getlines(file, namespace)))


def _around(definition: type | FunctionType, function: FunctionType) -> Written | None:
    """Return the statement of a function, or of the class whose method it is."""
    code = function.__code__
    name = definition.__qualname__ if isinstance(definition, type) else code.co_qualname
    for text in _texts_with(function):
        for each in text.written:
            last = each.statement.end_lineno if isinstance(definition, type) else None
            lines = range(first_line(each.statement), (last or each.statement.lineno) + 1)
            if each.qualified_name == name and code.co_firstlineno in lines:
                return each
    return None


def _texts_with(function: FunctionType) -> Iterator[Text]:
    code, namespace = function.__code__, function.__globals__
    file = code.co_filename
    if "__spec__" not in namespace and (sent := [each for each in SOURCES if each.file == file]):
        sent.sort(key=lambda each: SOURCES[each].namespace is namespace)
        yield from map(_sent_text, reversed(sent))
        return
    if file.startswith("<"):
        yield from (_text(file, text) for name, text in reversed(_inputs()) if name == file)
        return
    text = "".join(linecache.getlines(file, namespace))
    is_plain_file = type(namespace.get("__loader__")) is SourceFileLoader
    if text and is_plain_file and code not in _codes(text):
        linecache.checkcache(file)  # the module may have been reloaded
        text = "".join(linecache.getlines(file, namespace))
        if code not in _codes(text):
            raise TypeError(
                f"can't send {code.co_qualname}, because {file} has changed since Python read it; "
                "start the program again"
            )
    yield _text(file, text)


def _class_without_methods(cls: type, namespace: dict[str, Any]) -> Written | None:
    """Return the newest statement that fits a class best, because a class doesn't know its file."""
    candidates = list(_namesakes(cls, namespace))
    if not candidates:
        return None
    fewest, best = min(candidates, key=itemgetter(0))
    rivals = [each for count, each in candidates if count == fewest and each.text is best.text]
    if len({ast.dump(each.statement) for each in rivals}) > 1:
        raise TypeError(
            f"can't send {cls.__qualname__}, because {best.text.file} defines several classes of "
            "that name; rename one"
        )
    return best


def _namesakes(cls: type, namespace: dict[str, Any]) -> Iterator[tuple[int, Written]]:
    """Yield the statements that may have defined a class, each after its count of differences."""
    line = vars(cls).get("__firstlineno__")  # since Python 3.13
    for text in texts_of(namespace):
        for each in text.written:
            has_name = each.qualified_name == cls.__qualname__
            is_in_place = has_name and (line is None or each.begins_at(line))
            if is_in_place and isinstance(each.statement, ast.ClassDef):
                yield differences(cls, each.statement), each


def _inputs() -> list[tuple[str, str]]:
    """Return the name and text of everything that was typed at a prompt or given to `-c`."""
    arguments = sys.orig_argv[: len(sys.orig_argv) - len(sys.argv) + 1]
    found = {}
    if sys.argv[:1] == ["-c"]:
        found[_COMMAND] = arguments[-1]
    for (file, *_), entry in list(getattr(linecache, "_interactive_cache", {}).items()):
        found[file] = "".join(entry[2])
    sent = {each.file for each in SOURCES}
    for file, entry in list(linecache.cache.items()):
        if len(entry) > 1 and entry[1] is None and file not in sent:
            found[file] = "".join(entry[2])
    return list(found.items())


_text: Final = lru_cache(maxsize=4096)(Text)


@lru_cache(maxsize=4096)
def _sent_text(source: Source) -> Text:
    return Text(source.file, source.text, source)


@lru_cache(maxsize=16)
def _codes(text: str) -> list[CodeType]:
    """Return the code of all functions in a file."""
    try:
        with warnings.catch_warnings(action="ignore"):
            codes = [compile(text, "", "exec", dont_inherit=True)]
    except SyntaxError:
        return []
    for code in codes:  # the list grows
        codes += [each for each in code.co_consts if isinstance(each, CodeType)]
    return codes
