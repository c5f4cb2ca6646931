"""Offer to isolate all jobs."""

from __future__ import annotations

import click

from jobd.cli.base.output import is_attended


def ask_for_isolation() -> bool | None:
    """Offer `execution.isolate`, unless nobody is there to answer."""
    question = (
        "Isolation keeps commands, Python jobs and their packages away from this node's keys.\n"
        "Such jobs then can't use Docker, and see only the system's programs and shared folders.\n"
        "Isolate all of them?"
    )
    return click.confirm(question, default=False) if is_attended(on_stdout=True) else None
