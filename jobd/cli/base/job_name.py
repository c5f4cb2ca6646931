"""Name a job after its command, and recognize such a name."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from itertools import pairwise
from typing import TYPE_CHECKING, Final

from jobd.client.job_names import SCRIPT_SUFFIXES, folder_of

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson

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


def name_of_source(source: str) -> str:
    """Name a job without a command after its image, its module or the folder of its build."""
    return name_of([source.rpartition("/")[2].partition(":")[0]])


def has_derived_name(job: JobJson) -> bool:
    """Return whether a job has the name that it would get without `--name`.

    The same command gets that name in every project.
    """
    name, words = job["name"], job.get("command", "").replace("'", "").split()
    if re.fullmatch(_SCRIPT, name):  # a long command is cut off, perhaps before its script
        return True
    if job["type"] != "container":
        return name == name_of(words)
    match words:
        case ["--build", context]:
            return name == name_of_source(os.path.normpath(f"{folder_of(job)}/{context}"))
        case [image]:
            return name == name_of_source(image)
        case ["--build", _, *command] | [_, *command]:
            return name == name_of(command)
    return False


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
