"""The option `--hold` of the two commands that restore a backup."""

from __future__ import annotations

from typing import Final

import click

from actors.model.notice import Notice
from jobd.cli.base.output import is_attended, warn

hold_option: Final = click.option(
    "--hold/--no-hold",
    default=None,
    help="Keep the restored cluster from starting work until you adopt its workers or run "
    "`jobctl cluster release`.  [default: ask at a terminal, otherwise no hold]",
)


def wants_hold(choice: bool | None) -> bool:
    """Return whether a restore is to hold. Without a choice, ask at a terminal, or else warn."""
    if choice is not None:
        return choice
    risk = "starts its overdue work at once, and may repeat work that has run since the backup"
    if is_attended():
        question = f"Without a hold, the restored cluster {risk}.\nHold it until you release it"
        return click.confirm(f"{question} or adopt its workers?", default=True, err=True)
    text = f"without --hold, the restored cluster {risk}"
    remedy = "choose with --hold or --no-hold"
    warn(Notice("restore_without_hold", text, remedy))
    return False
