"""A job's display name and sentence."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING, Any, Final

from actors.model.labels import ACTOR
from jobd.cli.base.drawing.words import short, when

if TYPE_CHECKING:
    from jobd.client.json_views import (
        ComparedJobJson,
        ForeignProcessJson,
        GpuHolderJson,
        JobJson,
        RunJson,
    )


_CELL_CHARS: Final = 80
_DEFAULT_PRIORITY: Final = 50


def display_name(job: JobJson | GpuHolderJson | ForeignProcessJson) -> str:
    """Return the name under which lists show a job."""
    return str(job.get("display_name") or job["name"])


def shown_type(job: JobJson) -> str:
    """Return a job's type for people. For the API, an actor is a Python job."""
    return "actor" if ACTOR in job["labels"] else str(job["type"])


def shown_state(job: JobJson | ComparedJobJson) -> str:
    """Return a job's state for people. For the API, a job that waits in its pool is running."""
    return "waiting" if job.get("pool_wait") else str(job["state"])


def short_sentence(job: JobJson) -> str:
    """Return as much of the sentence as suits a table."""
    text = str(job["sentence"])
    return text if len(text) <= _CELL_CHARS else f"{text[: _CELL_CHARS - 1]}…"


def beyond_state(job: JobJson) -> str:
    """Return the short sentence, or "" if it only repeats the job's state."""
    return "" if (text := short_sentence(job)) == job["state"] else text


def cause_text(job: JobJson) -> str:
    """Return the sentence without the job's state, for a screen that shows the state beside it."""
    text = str(job["sentence"])
    return "" if text == job["state"] else text.removeprefix(f"{job['state']}: ")


def priority_text(job: JobJson) -> str:
    """Return a job's priority, unless it is the default."""
    return "" if job["priority"] == _DEFAULT_PRIORITY else str(job["priority"])


def other_date(date: str | None, created_at: str) -> str:
    """Return the date for which work runs, unless it is the day of its creation."""
    return date if date and not created_at.startswith(date) else ""


def starter_text(cause: Mapping[str, Any] | None) -> str:
    """Return the schedule, event or other work that has started a job or a run."""
    if not cause or cause["kind"] in ("request", "retry", "run"):  # other facts name the last two
        return ""
    if cause["kind"] in ("schedule", "backfill"):
        schedule, _, nominal = cause["id"].partition("@")
        return f"{cause['kind']} {schedule}, for {when(nominal)}"
    return f"{cause['kind']} {short(cause['id'])}".rstrip()


def run_state(run: RunJson) -> str:
    """Return a run's state, or `needs_approval` if it waits at a gate."""
    return "needs_approval" if run["state"] == "running" and run.get("gates") else run["state"]
