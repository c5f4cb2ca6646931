"""Convert systemd's command lines, which have their own quoting and no shell, to shell commands."""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable
from typing import Final

_PIECE: Final = re.compile(r""""((?:[^"\\]|\\.)*)"|'((?:[^'\\]|\\.)*)'|((?:[^\s"'\\]|\\.)+)""")
_WORD: Final = re.compile(f"(?:{_PIECE.pattern})+")
_ESCAPE: Final = re.compile(r"""\\([abfnrtvs\\"']|x[0-9a-fA-F]{2}|[0-3][0-7]{2}|u[0-9a-fA-F]{4})""")
_VARIABLE: Final = re.compile(r"(\$\$|\$\{[A-Za-z_]\w*\})")


def words_of(line: str) -> list[str]:
    """Split a line into words, without quotes and escapes. Raises ValueError."""
    if _WORD.sub("", line).strip():
        raise ValueError("a quote is not closed")
    words = ["".join(map("".join, _PIECE.findall(word[0]))) for word in _WORD.finditer(line)]
    return [_ESCAPE.sub(_unescaped, word) for word in words]


def _unescaped(escape: re.Match[str]) -> str:
    return " " if escape[1] == "s" else escape[0].encode().decode("unicode_escape")


def command_of(line: str, fill: Callable[[str], str], *, has_user: bool) -> str:
    """Return a command for `sh -ef`; `fill` replaces specifiers. Raises ValueError."""
    first, *arguments = map(fill, words_of(line))
    program = first.lstrip("-@:+!|")
    prefixes = set(first.removesuffix(program))
    if unknown := prefixes & set("@|+!" if has_user else "@|"):
        raise ValueError(f"the prefix {min(unknown)} has no equivalent")
    if any(word[0] == ";" for word in _WORD.finditer(line)):
        raise ValueError("write each command on its own line")
    quote: Callable[[str], str] = shlex.quote if ":" in prefixes else _with_variables
    words = [shlex.quote(program), *(quote(";" if word == "\\;" else word) for word in arguments)]
    return " ".join(words) + (" || true" if "-" in prefixes else "")


def _with_variables(word: str) -> str:
    """Quote a word. `${A}` expands anywhere, but `$A` only as a whole word, which is then split."""
    if re.fullmatch(r"\$[A-Za-z_]\w*", word):
        return word
    parts = _VARIABLE.split(word)
    parts[::2] = [part and shlex.quote(part) for part in parts[::2]]
    parts[1::2] = ["\\$" if part == "$$" else f'"{part}"' for part in parts[1::2]]
    return "".join(parts) or "''"
