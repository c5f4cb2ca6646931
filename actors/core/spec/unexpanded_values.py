"""Warn about variables and arguments that look as if a shell should expand them."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from actors.core.spec.problems import Path
from actors.model.notice import Notice

_EXPANSION: Final = re.compile(
    r"""
      (?<!\$) \$\{ (?!item\}) [A-Za-z_]\w{0,60} (?: [-:%\#/] [ -|]{0,60} )? \}
    | (?<!\$) \$[A-Z_][A-Z0-9_]{0,60} \b
    | (?<![\w$]) \$[a-z_]\w{0,60} (?=[/:]|$)
    | \$\( [a-z/][\w/-]{0,60} (?: [ ] [ -(*-~]{0,60} )? \)
    | `(?:date|pwd|hostname|whoami|cat)\b [ -_a-~]{0,60} `
    | (?<![^:=]) ~ (?=/|$)
    """,
    re.VERBOSE | re.ASCII,
)
# These programs and options take code, or pass their arguments to a shell.
_TAKES_CODE: Final = re.compile(r"(.*/)?(\w{0,3}sh|.?awk|jq|envsubst|rsync|scp)|-[a-z]{0,3}[ce]")
_OPTION: Final = re.compile(r"^[\w-]+=")


def unexpanded_values(job: dict[str, Any]) -> Iterator[tuple[Path, Notice]]:
    """Yield the values in which `$NAME`, `$(command)` or `~` will reach the program unchanged."""
    environment = job.get("environment")
    for name, value in environment.items() if isinstance(environment, dict) else ():
        if isinstance(value, str) and (found := _EXPANSION.search(value)):
            yield ("environment", name), _warning(found[0], "export the variable in a shell script")
    for path, word in command_words(job):
        if _TAKES_CODE.fullmatch(word):
            return
        if found := _EXPANSION.match(_OPTION.sub("", word)):
            yield path, _warning(found[0], "run the command in a shell")


def command_words(job: dict[str, Any]) -> list[tuple[Path, str]]:
    """Return the words of a job's command line, each with its path in the spec."""
    words: list[tuple[Path, Any]] = [(("cmd",), job.get("cmd"))]
    for key in ("entrypoint", "command", "args"):
        given = job.get(key)
        words += [((key, i), word) for i, word in enumerate(given if type(given) is list else ())]
    return [(path, word) for path, word in words if type(word) is str]


def _warning(text: str, remedy: str) -> Notice:
    return Notice(
        "unexpanded_variable", f"{text} is not expanded here", f"write the full value, or {remedy}"
    )
