"""Tell a person at a terminal what a command has done. Under cron, a success stays quiet."""

from __future__ import annotations

import re
import sys
from contextlib import suppress
from typing import TYPE_CHECKING, Final

import click

from actors.errors import JobdError
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.display import legible
from jobd.cli.base.drawing.words import as_sentence, capitalized, dim, mark, relative, when
from jobd.cli.base.output import note
from jobd.client.endpoints import Ops
from jobd.client.retry import without_waiting

if TYPE_CHECKING:
    from jobd.client.json_views import AcceptedJson, DefinitionPutJson, ScheduleJson, UnpinnedJson


_KIND: Final = re.compile(r"^([a-z-]+)/")


def is_watched() -> bool:
    """Return whether jobctl's messages go to a terminal."""
    return sys.stderr.isatty()


def remark(text: str) -> None:
    """Print a dimmed line, on a terminal only."""
    if is_watched():
        note(dim(legible(text), err=True))


def say_done(text: str, *, plain: str = "") -> None:
    """Confirm a success on a terminal. A pipe or a file gets only the `plain` line, if any."""
    if is_watched():
        note(f"{mark('succeeded', err=True)} {legible(text)}")
    elif plain:
        note(plain)


def say_place(saved: AcceptedJson | DefinitionPutJson, *, with_flags: bool = False) -> None:
    """Say where a definition will run, and take that out of the node's response.

    Output for scripts thus keeps its shape. An unchanged definition gets no line.
    """
    runs_on = saved.pop("runs_on", None)
    if not runs_on or saved.get("result") == "unchanged":
        return
    message = runs_on["message"]
    if with_flags and runs_on["unpinned"]:
        message = _advice_with_flags(runs_on["unpinned"])
    note(legible(as_sentence(message)))


def _advice_with_flags(unpinned: UnpinnedJson) -> str:
    """Reword a node's advice on placement for a definition that has no spec file."""
    import msgspec  # which most commands needn't load

    from actors.core.text.placement_advice import with_advice
    from actors.model.unpinned import Unpinned

    return with_advice(msgspec.convert(unpinned, Unpinned), "flags")


def say_changed(key: str, verb: str, effect: str = "") -> None:
    """Confirm a change: `Paused the schedule nightly.`, or else `schedule/nightly paused`."""
    say_done(f"{verb.capitalize()} {_in_words(key)}{effect}.", plain=f"{key} {verb}{effect}")


def say_outcome(line: str) -> None:
    """Confirm a success with a line, which a terminal gets as a sentence."""
    words = _in_words(line.removeprefix("jobctl: "))
    say_done(as_sentence(capitalized(words)), plain=line)


def say_cancelled(key: str, outcome: str) -> None:
    """Confirm a cancellation. The `outcome` is `cancelled`, or words such as `is stopping`."""
    if outcome == "cancelled":
        say_changed(key, outcome)
    else:
        say_outcome(f"{key} {outcome}")


def print_revision(key: str, revision: int) -> None:
    """Confirm on stderr that an object was stored, and print its revision for scripts."""
    say_changed(key, "stored", f" at revision {revision}")
    if not (sys.stdout.isatty() and is_watched()):
        click.echo(revision)


def _in_words(text: str) -> str:
    """Spell out the key at the start of a text: `join-token/a` is `the join token a`."""
    return _KIND.sub(lambda found: f"the {found[1].replace('-', ' ')} ", text)


def say_next_run(client: Client, schedule_name: str) -> None:
    """Print the next run and the time zone of a schedule that was just saved or resumed."""
    if is_watched():
        with suppress(JobdError), without_waiting():  # the change has succeeded anyway
            remark(_next_run(client.call(Ops.get_schedule(schedule_name))))


def _next_run(schedule: ScheduleJson) -> str:
    name, next_at = schedule["name"], schedule["next_at"]
    # An interval is the same in every zone.
    zone = f" Its time zone is {schedule['timezone']}." if schedule["cron"] else ""
    if schedule["state"] == "paused":
        return f"{name} is paused.{zone}"
    if not next_at:
        return f"{name} has no further runs.{zone}"
    return f"{name} runs next {relative(next_at)} ({when(next_at)} your time).{zone}"
