"""Tell a person at a terminal what a command has done. Under cron, a success stays quiet."""

from __future__ import annotations

import sys
from contextlib import suppress
from typing import Any

from actors.errors import JobdError
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.display import legible
from jobd.cli.base.drawing.words import dim, mark, relative, when
from jobd.cli.base.output import note
from jobd.client.endpoints import Ops
from jobd.client.retry import without_waiting


def is_watched() -> bool:
    """Return whether jobctl's messages go to a terminal."""
    return sys.stderr.isatty()


def remark(text: str) -> None:
    """Print a dimmed line, on a terminal only."""
    if is_watched():
        note(dim(legible(text), err=True))


def say_done(text: str) -> None:
    """Confirm a change, on a terminal only."""
    if is_watched():
        note(f"{mark('succeeded', err=True)} {legible(text)}")


def say_next_run(client: Client, schedule_name: str) -> None:
    """Print the next run and the time zone of a schedule that was just saved or resumed."""
    if is_watched():
        with suppress(JobdError), without_waiting():  # the change has succeeded anyway
            remark(_next_run(client.call(Ops.get_schedule(schedule_name))))


def _next_run(schedule: dict[str, Any]) -> str:
    name, next_at = schedule["name"], schedule["next_at"]
    # An interval is the same in every zone.
    zone = f" Its time zone is {schedule['timezone']}." if schedule["cron"] else ""
    if schedule["state"] == "paused":
        return f"{name} is paused.{zone}"
    if not next_at:
        return f"{name} has no further runs.{zone}"
    return f"{name} runs next {relative(next_at)} ({when(next_at)} your time).{zone}"
