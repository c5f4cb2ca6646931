"""Recognize gh's `run view ID`, with which jobctl runs a program named `view`."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import Final

import click

from actors.errors import JobdError
from actors.model.ids import NAME_RE, is_id, is_short_id
from actors.model.notice import Notice
from jobd.cli.base.client import Client
from jobd.cli.base.ending import Advice
from jobd.client.definition_names import visible_definitions
from jobd.client.endpoints import Ops
from jobd.client.retry import without_waiting
from jobd.client.short_ids import id_with_part

# Without a noun, jobctl takes either a job or a run after these verbs.
_SHOWING: Final = ("describe", "get", "inspect", "logs", "show", "status", "view", "watch")
_FOR_ANY_WORK: Final = (*_SHOWING, "cancel", "download", "rerun", "retry")
_VERBS: Final = (*_FOR_ANY_WORK, "approve", "delete", "events", "graph", "list", "ls", "wait")


def mistaken_verb_notice(client: Client, command: Sequence[str]) -> Notice | None:
    """Return jobctl's own line, if a job's command looks like a line of gh before it has run."""
    if not command or command[0] not in _VERBS:
        return None
    program, *args = command
    noun = _noun_of(client, command)
    # Nobody means Vim's `view`, but the program `watch` is useful in a job.
    watches_run = program == "watch" and ("--exit-status" in args or all(map(str.isdecimal, args)))
    is_mistaken = noun or watches_run or program == "view"
    return as_warning(verb_advice(command, noun), program) if is_mistaken else None


def as_warning(advice: Advice | None, program: str) -> Notice | None:
    """Return the advice about a program that you probably didn't mean, before it has run."""
    if advice is None:
        return None
    return Notice("mistaken_program", f"this runs a program named {program}", advice.in_one_line)


def verb_advice(command: Sequence[str], noun: str = "") -> Advice | None:
    """Return jobctl's own line, if a job's program is a verb for runs."""
    from jobd.cli.guesses.hints import counterpart  # few commands get this far

    program = command[0]
    if program not in _VERBS:
        return None
    if program in _FOR_ANY_WORK and (noun, program) != ("run", "download"):
        words = list(command)
    else:
        words = ["job" if noun == "job" else "runs", *command]
    advice, line = counterpart(click.get_current_context().find_root(), words)
    if advice:
        return Advice(advice)
    return Advice("If you meant jobctl's command:", f"jobctl {line}") if line else None


def _noun_of(client: Client, command: Sequence[str]) -> str:
    """Return the kind of thing that a command's first argument names, or ""."""
    import shutil  # it would slow down the start of every `jobctl run`

    target = next((word for word in command[1:] if not word.startswith("-")), "")
    id_ = target.removeprefix("job/").removeprefix("run/")
    with suppress(JobdError), without_waiting():
        if is_id(id_) or is_short_id(id_):
            for noun in ("job", "run"):
                if client.run(id_with_part(noun, id_)):
                    return noun
        if command[0] != "watch" or not NAME_RE.fullmatch(target):
            return ""  # another program's failure leads to the advice
        if client.run(visible_definitions(target)):
            return "definition"
        # A job is named after its program, so `watch nvidia-smi` may well match a job.
        if not shutil.which(target) and client.call(Ops.list_jobs(name=target, limit=1))["items"]:
            return "job"
    return ""
