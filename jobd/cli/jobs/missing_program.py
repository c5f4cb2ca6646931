"""Suggest another command when `jobctl run` was given a program that the node doesn't have."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Sequence
from typing import Any, Final

from jobd.cli.base.namesakes import peek
from jobd.cli.base.output import note
from jobd.cli.base.session import Session
from jobd.cli.commands import ENTRY_POINTS

# Unlike a script, an image has dots only in its registry and its tag.
_IMAGE: Final = r"([a-z0-9][\w.:-]*/)*[a-z0-9][a-z0-9_-]*([:@][\w.:@-]+)?"


def explain_missing_program(
    session: Session, command: Sequence[str], ended: dict[str, Any]
) -> None:
    """Point to another way to run the first word, if the job's node has no such program."""
    first, *rest = command
    problems = (f"{first!r} was not found", f"{first!r} can't be executed")
    is_missing = any(each in (ended.get("detail") or "") for each in problems)
    if is_missing and ended["type"] == "command" and (hint := _instead_of(session, first, rest)):
        note(f"  {hint}")


def _instead_of(session: Session, program: str, args: Sequence[str]) -> str:
    """Return a hint for a missing program that may be a spec, a definition or an image."""
    from pkgutil import resolve_name

    if program in resolve_name(ENTRY_POINTS["runs"]).commands:
        return f"Did you mean `jobctl runs {program}`, for pipeline runs?"
    if program in ("docker", "docker-compose", "podman"):
        return (
            f"Choose a node that has {program} with --node. A job with --image or --build finds "
            "a node with a container engine by itself."
        )
    if program.endswith((".yaml", ".yml", ".json")):
        return f"To run a spec file, use `jobctl run -f {shlex.quote(program)}`."
    if args and args[0].partition("=")[0] == "--image":
        return "Put jobctl's flags before the command: `jobctl run --image IMAGE -- COMMAND`."
    for noun in ("pipeline", "schedule", "trigger"):
        if peek(session.client, noun, name := program.removeprefix(f"{noun}/")):
            return f"To start the {noun} now, use `jobctl {noun} run {shlex.quote(name)}`."
    has_flags = bool(args) and args[0].startswith("-") and args[0] != "--"
    is_program = (has_flags and ":" not in program) or os.path.lexists(program)
    if is_program or not re.fullmatch(_IMAGE, program):
        return ""
    return f"If {program} is a container image, use `jobctl run --image {program} -- COMMAND`."
