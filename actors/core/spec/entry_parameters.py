"""Warn about a JavaScript function that expects arguments, although it gets only a context.

This is a guess from the text, because finding out for sure would run the code.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from actors.core.spec.problems import Path
from actors.model.notice import Notice

_EXAMINED_CHARACTERS: Final = 2000  # of a list of parameters
_EXPORTS: Final = re.compile(r"^\s?export\b", re.MULTILINE)
_EXPORT_LIST: Final = re.compile(r"\bexport ?\{([^{}]*+)\}")
_PIECE: Final = re.compile(
    r"""//[^\n]*+ | /\*.*?\*/ | "(?:[^"\\]|\\.)*+" | '(?:[^'\\]|\\.)*+' | `[^`]*+` | => | \S""",
    re.VERBOSE | re.DOTALL,
)


def parameter_warnings(job: dict[str, Any]) -> Iterator[tuple[Path, Notice]]:
    """Yield a warning if the entry function of a written `js` job has several parameters."""
    code, wanted = job.get("code"), job.get("function")
    if job.get("type") not in ("js", "javascript") or not isinstance(code, str):
        return
    if notice := extra_parameters(code, wanted if isinstance(wanted, str) else None):
        yield ("module" if job.get("module") else "code",), notice


def extra_parameters(code: str, wanted: str | None) -> Notice | None:
    """Return a warning if the function that JobD will call has several parameters."""
    for name in [wanted] if wanted else ["run", "main"]:
        declaration = _declaration(code, name)
        if declaration is None:
            continue
        may_call_itself = not wanted and f"{name}(" in code.replace(declaration[0], "")
        if may_call_itself or _count_parameters(code, declaration.end()) < 2:
            return None
        return Notice(
            "extra_parameters",
            f"`{name}` has several parameters, but JobD passes only a context",
            f"write `{name}(ctx)`, and read the job's input from `ctx.input`",
        )
    return None


def _declaration(code: str, name: str) -> re.Match[str] | None:
    """Find a function that is visible outside its code, up to the bracket of its parameters."""
    if name not in code:
        return None
    is_listed = any(name in re.split(r"[\s,]+", names) for names in _EXPORT_LIST.findall(code))
    start = r"\bexport " if _EXPORTS.search(code) and not is_listed else r"^\s?"
    word = re.escape(name)
    function = rf"(?:async )?function {word} ?\("
    variable = rf"(?:const|let|var) {word} ?= ?(?:async ?)?(?:function ?)?\("
    return re.search(f"{start}(?:{function}|{variable})", code, re.MULTILINE)


def _count_parameters(code: str, start: int) -> int:
    """Count up to the closing bracket. Defaults and TypeScript's types may have commas too."""
    count, depth, is_next = 0, 0, True
    for piece in _PIECE.findall(code[start : start + _EXAMINED_CHARACTERS]):
        if piece.startswith(("//", "/*")):
            continue
        if depth == 0 and piece == ")":
            return count
        if is_next:
            count += 1
        is_next = depth == 0 and piece == ","
        if piece in ("(", "[", "{", "<"):
            depth += 1
        elif piece in (")", "]", "}", ">"):
            depth -= 1
    return 0
