"""Fill in the templates in a step's strings, such as `${steps.fetch.output.rows}`.

Rules of this file:
1. A placeholder ("hole" in the code) only names data: a root and a path of names and indexes. There
   is one pass, so inserted text is never expanded again.
2. A string that consists of a single placeholder becomes the value itself, with its type. Within
   other text, a string or a number is inserted as it was written, and any other value as JSON.
   Null leaves a gap there, which `missing_values.py` judges.
3. `$${` is a literal `${`. A placeholder that is neither `${item}` nor a name followed by a dot or
   a bracket, such as `${HOME}`, is left for the shell.
4. Text that runs as a program (a shell line, a script) takes no placeholders, because data would
   become code. Pass the data in `environment` or `args` instead.
5. The total size of inserted data has a limit, above what any job or run can hold. Otherwise a
   thousand placeholders for a large output would block a node for minutes, and then the node that
   takes over. A value that is a single placeholder has no limit, so that a map can iterate over the
   whole output of another map.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Iterator
from functools import lru_cache
from typing import Any, Final, NamedTuple

import msgspec

from actors import limits
from actors.core.dag.path import Path, read_path, text_of_path
from actors.core.spec.effort import take
from actors.core.spec.problems import shown
from actors.core.text.spelling import did_you_mean
from actors.core.text.written_numbers import written_text
from actors.model.json_path import follow
from actors.model.templates import HOLE

ROOTS: Final = ("steps", "inputs", "run", "item", "map")
_MOST: Final = 2 * limits.CONTENT_BYTES  # blanks of JSON and the like included
_CHARACTERS_PER_STEP: Final = 1024  # of the effort that a decision may take
_NAMED: Final = re.compile(r"\s*([A-Za-z_][A-Za-z0-9_]*)((?:[.\[].*)?)\s*", re.DOTALL)
_STEP_PARTS: Final = ("output", "state", "job", "run")
_RUN_PARTS: Final = ("id", "pipeline", "state", "created_at", "date")
_LEFT: Final = frozenset(("input",))  # filled in by the job's own keys
_MEANT: Final = {"input": "inputs", "step": "steps"}  # what is written for what


class TemplateError(Exception):
    """A hole that can't be read, or that can't be filled; the message says why."""


class Ref(NamedTuple):
    """What a hole names: a root, for `steps` and `run` what of it, and a path into that.

    `steps`: step `name`, part output, state, job or run. `inputs`, `item`: the path. `run`: a part.
    """

    root: str
    name: str = ""
    part: str = ""
    path: Path = ()

    def __str__(self) -> str:
        words = [word for word in (self.root, self.name, self.part) if word]
        return ".".join(words) + text_of_path(self.path)


def read_ref(text: str) -> Ref | None:
    """Return what `steps.a.output.n` names, None when it is left as it stands.

    Raises TemplateError for a name that means nothing.
    """
    match = _NAMED.fullmatch(text)
    if match is None:
        return None
    root, rest = match.groups()
    rest = rest.rstrip()
    if root in _LEFT or (not rest and root != "item"):
        return None
    if root not in ROOTS:
        meant = did_you_mean(root, ROOTS) or f"; known: {', '.join(ROOTS)}"
        raise TemplateError(f"unknown name {shown(root)}{meant}")
    path = read_path(rest)
    if path is None:
        raise TemplateError(f"{shown(text)} is not a path of names and indexes")
    return _ref(root, path, text)


def _ref(root: str, path: Path, text: str) -> Ref:
    match root:
        case "steps":
            if len(path) < 2 or path[1] not in _STEP_PARTS:
                wanted = ", ".join(f"steps.NAME.{part}" for part in _STEP_PARTS)
                raise TemplateError(
                    f"{shown(text)} does not refer to a part of a step; use {wanted}"
                )
            if len(path) > 2 and path[1] != "output":
                raise TemplateError(f"{shown(text)}: only an output has nested fields")
            return Ref(root, str(path[0]), str(path[1]), path[2:])
        case "run":
            if len(path) != 1 or path[0] not in _RUN_PARTS:
                known = ", ".join(f"run.{part}" for part in _RUN_PARTS)
                raise TemplateError(f"{shown(text)} is not a field of a run; use {known}")
            return Ref(root, "", str(path[0]))
        case "map":
            if path != ("index",):
                raise TemplateError(f"{shown(text)} is not a field of a map; use map.index")
            return Ref(root, "", "index")
    return Ref(root, "", "", path)


@lru_cache(64)  # each item of a map fills the same ones
def parse(text: str) -> tuple[str | Ref, ...]:
    """Return the pieces of a template: text, and what its holes name. Raises TemplateError."""
    pieces: list[str | Ref] = []
    position = 0
    for match in HOLE.finditer(text):
        before = text[position : match.start()]
        position = match.end()
        whole, (inner, closing) = match.group(), match.groups()
        ref = None
        if whole.startswith("$$"):
            whole = whole[1:]
        elif closing:
            ref = read_ref(inner)
        elif inner.startswith(tuple(f"{root}." for root in ROOTS)):
            raise TemplateError(f"{shown(whole)} has no closing brace")
        for piece in (before, ref if ref is not None else whole):
            _add(pieces, piece)
    _add(pieces, text[position:])
    return tuple(pieces)


def without_templates(text: str) -> str:
    """Return a template whose value is exactly this text."""
    return HOLE.sub(r"$\g<0>", text)


def _add(pieces: list[str | Ref], piece: str | Ref) -> None:
    if isinstance(piece, str) and pieces and isinstance(pieces[-1], str):
        pieces[-1] += piece
    elif piece:
        pieces.append(piece)


def fill(value: Any, resolve: Callable[[Ref], Any], gaps: dict[Ref, str] | None = None) -> Any:
    """Return a JSON value with the holes of all its strings filled, keys left as they are.

    `gaps` receives each name that is null within longer text, with that text.
    Raises TemplateError, as `resolve` may.
    """
    whole = parse(value) if isinstance(value, str) else ()
    if len(whole) == 1 and isinstance(whole[0], Ref):
        return resolve(whole[0])
    return _Filling(resolve, {} if gaps is None else gaps).fill(value)


class _Filling:
    def __init__(self, resolve: Callable[[Ref], Any], gaps: dict[Ref, str]) -> None:
        self._resolve = resolve
        self._gaps = gaps
        self._known: dict[Ref, tuple[Any, str]] = {}  # (value, as text)
        self._room = _MOST

    def fill(self, value: Any) -> Any:
        if isinstance(value, str):
            return self._fill_text(value) if "${" in value else value
        if isinstance(value, list):
            return [self.fill(item) for item in value]
        if isinstance(value, dict):
            return {key: self.fill(item) for key, item in value.items()}
        return value

    def _fill_text(self, text: str) -> Any:
        pieces = parse(text)
        if len(pieces) == 1 and isinstance(pieces[0], Ref):
            return self._data(pieces[0])[0]
        return "".join([self._text_of(piece, text) for piece in pieces])

    def _text_of(self, piece: str | Ref, template: str) -> str:
        if isinstance(piece, str):
            return piece
        value, text = self._data(piece)
        if value is None:
            self._gaps.setdefault(piece, template)
        return text

    def _data(self, ref: Ref) -> tuple[Any, str]:
        if ref not in self._known:
            value = self._resolve(ref)
            self._known[ref] = value, as_text(value)
            take(len(self._known[ref][1]) // _CHARACTERS_PER_STEP)
        self._room -= len(self._known[ref][1])
        if self._room < 0:
            raise TemplateError(f"the filled-in template is longer than {_MOST} characters")
        return self._known[ref]


def as_text(value: Any) -> str:
    """Return a value as it stands within text: nothing for null, JSON for what is not a string.

    Raises TemplateError for one that is nested too deep.
    """
    if value is None:
        return ""
    try:
        if isinstance(value, str):
            return value
        if written := written_text(value):
            return msgspec.json.format(written, indent=0)
        return json.dumps(value, ensure_ascii=False)
    except RecursionError:
        raise TemplateError("a value is nested too deeply to convert to text") from None


def data_in_code(text: str) -> Iterator[str]:
    """Yield the data that code asks for by name; its own `${...}` are left out."""
    for match in HOLE.finditer(text):
        named = _NAMED.fullmatch(match[1])
        if named is None or match.group().startswith("$$") or named[1] not in ROOTS:
            continue
        if named[2] or named[1] == "item":
            yield match[1].strip()


def misnamed(value: Any, path: Path = ()) -> Iterator[tuple[Path, str]]:
    """Yield each hole that is left as it stands and hardly meant so, `${input.x}`: place, problem.

    A pipeline that was stored with one keeps it; new ones are refused.
    """
    if isinstance(value, str):
        for match in HOLE.finditer(value) if "${" in value else ():
            root, dot, rest = match[1].strip().partition(".")
            if dot and root in _MEANT and not match.group().startswith("$$"):
                problem = f"{shown(match.group())} names nothing"
                yield path, f"{problem}; did you mean ${{{_MEANT[root]}.{rest}}}?"
    elif isinstance(value, list | dict):
        for key, item in enumerate(value) if isinstance(value, list) else value.items():
            yield from misnamed(item, (*path, key))


def refs_in(value: Any, path: Path = ()) -> Iterator[tuple[Path, Ref | str]]:
    """Yield each hole of a JSON value with its place; one that can't be read as its problem."""
    if isinstance(value, str):
        if "${" not in value:
            return
        try:
            yield from ((path, piece) for piece in parse(value) if isinstance(piece, Ref))
        except TemplateError as error:
            yield path, str(error)
    elif isinstance(value, list):
        for i, item in enumerate(value):
            yield from refs_in(item, (*path, i))
    elif isinstance(value, dict):
        for key, item in value.items():
            yield from refs_in(item, (*path, str(key)))


def refs_in_text(value: Any) -> Iterator[tuple[Path, Ref]]:
    """Yield the holes of a valid JSON value that are only a part of their text, with places."""
    for path, ref in refs_in(value):
        if isinstance(ref, Ref) and len(parse(follow(value, path))) > 1:
            yield path, ref
