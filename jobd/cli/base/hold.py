"""The option `--hold` of the two commands that restore a backup."""

from __future__ import annotations

from typing import Final

import click

from jobd.cli.base.output import is_attended

hold_option: Final = click.option(
    "--hold/--no-hold",
    default=None,
    help="Keep the restored cluster from starting work until you adopt its workers or run "
    "`jobctl cluster release`.  [default: ask at a terminal, otherwise hold]",
)


def wants_hold(choice: bool | None) -> bool:
    """Return whether a restore is to hold. Without a choice, ask at a terminal, or else hold."""
    if choice is not None:
        return choice
    if not is_attended():
        return True
    question = (
        "Without a hold, the restored cluster starts its overdue work at once, and may repeat work "
        "that has run since the backup.\nHold it until you release it or adopt its workers?"
    )
    return click.confirm(question, default=True, err=True)
