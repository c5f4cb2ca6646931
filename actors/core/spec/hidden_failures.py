"""Warn about a shell script that can succeed although one of its lines has failed.

This is a guess, not a parser. It keeps quiet if the author seems to have thought about failures.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import pairwise
from typing import Any, Final

from actors.core.spec.problems import Path

_SHEBANG: Final = re.compile(r"\ufeff?\s*#!.*")
_SHELL: Final = re.compile(r"\b(a|ba|da|k|z)?sh\b")
_EXIT_OPTION: Final = re.compile(r"\s[-+][a-zA-Z]*e|errexit")
_SET: Final = re.compile(r"\bset .*")
_CHECKS: Final = re.compile(r"\$\{?\?|PIPESTATUS|\bERR\b")
# Each alternative may end with the script, so that an unclosed one is scanned only once.
_NOT_COMMANDS: Final = re.compile(
    r"""
      \\. | '[^']*+'? | "(?:[^"\\]|\\.)*+"? | (?<!\S)\#[^\n]*
    | (?<=[$=]) \( [^)]*+ \)?
    | (?<!<) <<-? [ ]? ['"\\]? (?P<end>\w{1,60}+) ['"]? (?P<rest>[^\n]*+)
      .*? (?: \n\t*+(?P=end)(?=\n) | \Z )
    """,
    re.VERBOSE | re.DOTALL,
)
_CONTINUED: Final = re.compile(r"(&&|\|)\s+")
_CLOSES: Final = re.compile(r"(then|do|else|elif|fi|done|esac)\b|[});]|exit$")
_HARMLESS: Final = re.compile(
    r"(echo|printf|date|pwd|ls|sleep|mkdir|true|export|local|unset|set|umask|trap|exec|exit|return"
    r"|break|continue|if|for|while|until|case|function)(\s[^|]*)?$"
    r"|(if|while|until)\s|[:\[]|\w+=\S*$|.*(\|\||[&{}();]$)"
)
_WARNING: Final = (
    "the script continues after a line fails, so the job may still succeed; begin it with "
    "`set -e`, or with `set +e` if you intend this"
)


def hidden_failures(job: dict[str, Any]) -> Iterator[tuple[Path, str]]:
    """Yield a warning for the script of a command or a container, if it needs one."""
    for key in ("shell", "command"):
        script = job.get(key)
        if isinstance(script, str) and not job.get("entrypoint") and _hides_failure(script):
            yield (key,), _WARNING


def _hides_failure(script: str) -> bool:
    first = _SHEBANG.match(script)
    if first and (not _SHELL.search(first[0]) or _EXIT_OPTION.search(first[0])):
        return False
    code = _CONTINUED.sub(r"\1 ", _NOT_COMMANDS.sub(_placeholder, script))
    if _CHECKS.search(script) or any(map(_EXIT_OPTION.search, _SET.findall(code))):
        return False
    if "|| exit" in code.partition("() {")[2]:  # a function checks, as in an imported workflow
        return False
    lines = filter(None, map(str.strip, code.splitlines()))
    return any(
        not (_HARMLESS.match(line) or _CLOSES.match(line) or _CLOSES.match(following))
        for line, following in pairwise(lines)
    )


def _placeholder(found: re.Match[str]) -> str:
    """Drop a comment or an escape, and make one word of any other text that has no commands."""
    return "" if found[0][0] in "#\\" else f"_{found['rest'] or ''}"
