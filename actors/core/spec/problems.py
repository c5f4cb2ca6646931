"""Collect the validation errors of one spec.

Rules of this file:
1. One pass finds all problems: a failed check adds a problem, and validation continues.
2. Validation stops after `SPEC_PROBLEMS` problems. Nobody reads more, and hostile text costs less.
3. Only the first problem of each path is kept, so the consequences of a mistake are not reported.
4. Untrusted text is never echoed verbatim: values and keys are quoted as JSON and truncated.
"""

from __future__ import annotations

import json
import re
from collections.abc import Callable, Container, Iterable
from itertools import islice
from typing import Any, Final

from actors.errors import InvalidSpec, Problem
from actors.limits import SPEC_PROBLEMS
from actors.model.notice import Notice
from actors.model.spec_warning import SpecWarning

Path = tuple[str | int, ...]
Place = Callable[[Path], tuple[int, int]]

_PLAIN_KEY: Final = re.compile(r"[A-Za-z_][A-Za-z0-9_-]*")
_SHOWN_CHARACTERS: Final = 60


class TooManyProblemsError(Exception):
    """SPEC_PROBLEMS were found; the search for more ends here."""


class Problems:
    """Problems in the order they were found, each with the path it is about."""

    def __init__(self) -> None:
        self._found: dict[Path, str] = {}

    def __bool__(self) -> bool:
        return bool(self._found)

    def add(self, path: Path, message: str) -> None:
        """Note a problem. Raises TooManyProblemsError when there are SPEC_PROBLEMS already."""
        if path in self._found:
            return
        if len(self._found) == SPEC_PROBLEMS:
            raise TooManyProblemsError
        self._found[path] = message

    def add_example(self, path: Path, example: str) -> None:
        """Show a valid example, if the value at a path isn't the kind of value that is expected."""
        if self._found.get(path, "").startswith("expected "):
            self._found[path] += f"; for example, `{example}`"

    def take(self, other: Problems, where: Path) -> None:
        """Add the problems of a part that lies at `where`. Raises TooManyProblemsError."""
        for path, message in other._found.items():
            self.add((*where, *path), message)

    def leave_out(self, is_none: Callable[[Path, str], bool]) -> None:
        """Drop those that turned out to be none."""
        self._found = {path: text for path, text in self._found.items() if not is_none(path, text)}

    def relocate(self, moved: Callable[[Path], Path]) -> None:
        """Change the paths of the problems. Only the first problem of each new path stays."""
        found, self._found = self._found, {}
        for path, message in found.items():
            self.add(moved(path), message)

    def has(self, path: Path, message: str) -> bool:
        """Return whether this was found."""
        return self._found.get(path) == message

    def listed(self, place: Place) -> list[Problem]:
        """Return them in the order of the text."""
        listed = [Problem(format_path(p), *place(p), message) for p, message in self._found.items()]
        listed.sort(key=lambda problem: (problem.line, problem.column))
        return listed

    def clean(self, *keys: str) -> bool:
        """Return whether nothing was found under these top-level keys."""
        return not self._found or not any(path and path[0] in keys for path in self._found)

    def raise_if_any(self, place: Place, kind: str = "") -> None:
        """Raise InvalidSpec with every problem, in the order of the text.

        `kind` is the spec's name in `jobctl explain`. Errors of syntax have no kind.
        """
        if not self._found:
            return
        listed = self.listed(place)
        if len(listed) == SPEC_PROBLEMS:
            listed.append(Problem("$", 0, 0, f"validation stopped after {SPEC_PROBLEMS} problems"))
        raise InvalidSpec(listed, remedy=keys_remedy(kind) if kind else "")


def keys_remedy(kind: str) -> str:
    """Return the remedy that leads to the keys of a kind of spec."""
    return f"`jobctl explain {kind}` lists every key."


def nowhere(path: Path) -> tuple[int, int]:
    """Return the position of a value that has no text."""
    return 0, 0


def placed_warnings(
    found: Iterable[tuple[Path, Notice]], place: Place = nowhere, ignore: Container[str] = ()
) -> list[SpecWarning]:
    """Return the first `SPEC_PROBLEMS` warnings with their positions."""
    return [
        SpecWarning(format_path(path), notice, *place(path), is_ignored=notice.code in ignore)
        for path, notice in islice(found, SPEC_PROBLEMS)
    ]


def format_path(path: Path) -> str:
    """Return a path as text: `$.retry.max_attempts`, `$.args[0]`, `$["a b"]`."""
    parts = ["$"]
    for step in path:
        if isinstance(step, int):
            parts.append(f"[{step}]")
        elif _PLAIN_KEY.fullmatch(step):
            parts.append(f".{_cut(step)}")
        else:
            parts.append(f"[{shown(step)}]")
    return "".join(parts)


def shown(value: Any) -> str:
    """Return a value as it may be shown in a message: JSON, cut, without control characters."""
    if isinstance(value, str):
        return json.dumps(_cut(value))
    if isinstance(value, dict):
        return "a mapping"
    if isinstance(value, list | tuple):
        return "a list"
    if value is None or isinstance(value, bool | float):
        return json.dumps(value)
    if isinstance(value, int) and value.bit_length() <= 64:
        return str(value)
    return f"a value of type {type(value).__name__}"


def _cut(text: str) -> str:
    return text if len(text) <= _SHOWN_CHARACTERS else text[: _SHOWN_CHARACTERS - 1] + "…"
