"""Recognize gh's `run view ID`, with which jobctl runs a program named `view`."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress

import click

from actors.errors import JobdError
from actors.model.ids import is_id, is_short_id
from jobd.cli.base.client import Client
from jobd.cli.base.ending import Advice, jobctl_line
from jobd.client.retry import without_waiting
from jobd.client.short_ids import id_with_part


def mistaken_verb_advice(client: Client, command: Sequence[str]) -> Advice | None:
    """Return jobctl's own line, if a job's command is a verb and the id of a job or a run."""
    if len(command) < 2 or not (is_id(command[1]) or is_short_id(command[1])):
        return None
    from jobd.cli.guesses.rules import first_fitting, readings  # few commands get this far

    meant = first_fitting(readings(click.get_current_context().find_root(), command))
    if meant is None:
        return None
    program, id_ = command[:2]
    with suppress(JobdError), without_waiting():
        for noun in ("job", "run"):
            if client.run(id_with_part(noun, id_)):
                text = f"this runs a program named {program}. If you meant the {noun} {id_}:"
                return Advice(text, jobctl_line(*meant.line))
    return None
