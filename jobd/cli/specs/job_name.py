"""Name a job after its command."""

from __future__ import annotations

import re
from collections.abc import Sequence
from itertools import pairwise
from typing import Final

from jobd.client.job_names import SCRIPT_SUFFIXES

_INTERPRETER: Final = (
    r"python[\d.]*|(ba|z)?sh|node|deno|bun|ruby|perl|julia|Rscript|uv|torchrun|accelerate"
)
_SCRIPT: Final = rf"(?:[^=]*/)?([\w.-]+\.(?:{'|'.join(SCRIPT_SUFFIXES)}))"
_TAKES_VALUE: Final = r"-[A-Za-z]*[CfIoW]|--(directory|(make|just)?file|include-dir)"


def name_of(words: Sequence[str]) -> str:
    """Return a name for a command without one: its script's, its target's or its program's."""
    first, *rest = " ".join(words).split() or [""]
    program = first.rpartition("/")[2]
    if re.fullmatch(_INTERPRETER, program):
        program = _script_in(rest) or program
    elif program in ("make", "gmake", "just"):
        program = _target_in(rest) or program
    name = re.sub(r"[^a-z0-9._-]+", "-", program.lower()).strip("-._")
    return name[:63] or "run"


def _script_in(args: Sequence[str]) -> str:
    """Return the name of the script or module in an interpreter's arguments, or ""."""
    for before, word in pairwise(["", *args]):
        if re.fullmatch(r"-[a-z]*c|--eval", word):  # code follows
            break
        if before == "-m":
            return word
        if script := re.fullmatch(_SCRIPT, word):
            return script[1]
    return ""


def _target_in(args: Sequence[str]) -> str:
    """Return the first target in the arguments of `make`, or ""."""
    for before, word in pairwise(["", *args]):
        is_value = re.fullmatch(_TAKES_VALUE, before) or re.fullmatch(r"[\d.]+", word)
        if not (is_value or word.startswith("-") or "=" in word):
            found = re.fullmatch(r"(?:[\w./-]*/)?(\w[\w.-]*);?", word)
            return found[1] if found else ""
    return ""
