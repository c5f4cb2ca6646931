"""A job's display name and sentence. A node before 0.5.0 sends neither."""

from __future__ import annotations

import re
from typing import Any, Final

_CELL_CHARS: Final = 80


def display_name(job: dict[str, Any]) -> str:
    """Return the name under which lists show a job."""
    return str(job.get("display_name") or job["name"])


def filters_for(name: str) -> dict[str, Any]:
    """Return the filters that find the jobs with a name, or with a display name."""
    plain, *values = re.split(r"(?<=.) (?=[\w.-]+=)", name)
    return {"name": plain, "label": [f"sweep.{each}" for each in values] or None}


def sentence(job: dict[str, Any]) -> str:
    """Return how a job stands, given the job or its explanation."""
    if job.get("sentence"):
        return str(job["sentence"])
    code = job.get("exit_code") and f"exit code {job['exit_code']}"
    facts = job.get("held") and "on hold", code, job.get("pool_wait"), job.get("detail")
    why = "; ".join(filter(None, facts)) or job.get("reason")
    return f"{job['state']}: {why}" if why and why != "exit" else str(job["state"])


def short_sentence(job: dict[str, Any]) -> str:
    """Return as much of the sentence as suits a table."""
    text = sentence(job)
    return text if len(text) <= _CELL_CHARS else f"{text[: _CELL_CHARS - 1]}…"


def beyond_state(job: dict[str, Any]) -> str:
    """Return the short sentence, or "" if it only repeats the job's state."""
    return "" if (text := short_sentence(job)) == job["state"] else text
