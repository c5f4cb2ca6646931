"""Lay out lists of jobs on a terminal."""

from __future__ import annotations

from typing import Any

from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Layout
from jobd.cli.base.drawing.words import joined, relative, took
from jobd.cli.base.job_text import cause_text, priority_text
from jobd.cli.base.output import age
from jobd.cli.base.screen_reads import JobTitles
from jobd.cli.base.session import Session
from jobd.cli.jobs.job_metrics import progress_text


def jobs_layout(session: Session, *, is_filtered: bool) -> Layout:
    """Return the layout of `jobctl ps`."""
    layout = Layout(
        columns=(
            ("ID", cells.short_id()),
            ("NAME", JobTitles(session.client).of),
            ("STATE", cells.state()),
            ("NODE", session.place_of),
            ("AGE", lambda job: age(job["submitted_at"])),
            ("TOOK", took),
            ("DETAIL", _detail),
        ),
        drop=("NODE", "TOOK", "AGE"),
        shorten=("NAME", "DETAIL"),
    )
    if is_filtered:
        return layout._replace(empty="No jobs match.")
    return layout._replace(empty="There are no jobs.", create="jobctl run -- echo hello")


def queue_layout(session: Session) -> Layout:
    """Return the layout of `jobctl queue`."""
    return Layout(
        cells={
            "ID": cells.short_id(),
            "NAME": JobTitles(session.client).of,
            "PRIORITY": priority_text,
            "STATUS": lambda job: job.get("obstacle") or _detail(job),
        },
        drop=("AGE", "PRIORITY"),
        shorten=("NAME", "STATUS"),
        empty="No jobs are running or waiting.",
    )


def _detail(job: dict[str, Any]) -> str:
    if job["state"] == "scheduled" and job["due_at"]:
        return joined(cause_text(job), f"due {relative(job['due_at'])}")
    if job["state"] == "succeeded":
        return cause_text(job)
    return joined(cause_text(job), progress_text(job))
