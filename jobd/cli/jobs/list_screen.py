"""Lay out lists of jobs on a terminal."""

from __future__ import annotations

import shutil
from typing import TYPE_CHECKING, Final

from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Cell, Layout
from jobd.cli.base.drawing.words import dim, joined, mark, relative, short, state_label, took
from jobd.cli.base.job_text import cause_text, priority_text, run_state, shown_state, shown_type
from jobd.cli.base.output import age, item_lines
from jobd.cli.base.screen_reads import JobTitles
from jobd.cli.base.session import Session
from jobd.cli.jobs.job_metrics import progress_text
from jobd.cli.jobs.listed_runs import Row, with_run_cells
from jobd.client.work_notices import shown_notices

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson, JobOverviewJson, JobRowJson, QueuedJobJson, RunJson


_FEWEST_ROWS: Final = 10
_RUN_CELLS: Final[dict[str, Cell[RunJson]]] = {
    "ID": cells.short_id(),
    "NAME": cells.text("pipeline"),
    "STATE": lambda run: state_label(run_state(run)),
    "AGE": lambda run: age(run["created_at"]),
    "TOOK": took,
    "DETAIL": lambda run: joined("pipeline", run["detail"], by=": "),
}


def jobs_layout(session: Session, *, is_filtered: bool) -> Layout[Row]:
    """Return the layout of `jobctl ps`."""
    titles = JobTitles(session.client)
    layout: Layout[JobRowJson] = Layout(
        columns=(
            ("ID", lambda job: short(_work(job)["id"])),
            ("NAME", lambda job: _folded(job).partition("/")[2] or titles.of(job)),
            ("STATE", _state),
            ("NODE", lambda job: "" if job.get("last_run") else session.place_of(job)),
            (
                "AGE",
                lambda job: age(
                    run["created_at"] if (run := job.get("last_run")) else job["submitted_at"]
                ),
            ),
            ("TOOK", lambda job: took(_work(job))),
            (
                "DETAIL",
                lambda job: joined(_actor_mark(job), kept_mark(job), _detail(job)),
            ),
        ),
        drop=("NODE", "TOOK", "AGE"),
        shorten=("NAME", "DETAIL"),
    )
    if is_filtered:
        columns = with_run_cells(layout.columns, _RUN_CELLS)
        return layout._replace(columns=columns, empty="No jobs match.")
    return layout._replace(empty="There are no jobs.", create="jobctl run -- echo hello")


def overview_lines(layout: Layout[JobRowJson], overview: JobOverviewJson) -> list[str]:
    """Return the screen of `jobctl ps`. A last line counts omitted jobs, or points to warnings."""
    lines = item_lines("table", (), overview["items"], layout)
    warned = next(filter(None, (row.get("last_warned") for row in overview["items"])), None)
    hint = f"`jobctl get {short(warned)}` shows that job's warnings" if warned else ""
    last = joined(_left_out(overview), hint, by="; ")
    return [*lines, dim(last)] if last else lines


def _left_out(overview: JobOverviewJson) -> str:
    more, unfinished = overview["more"], overview["more_unfinished"]
    if more:
        text = f"{more:,} more" if overview["is_counted"] else f"At least {more:,} more"
        return joined(text, f"{unfinished:,} of them unfinished" if unfinished else "")
    return "" if overview["is_counted"] else "The history may have more"


def rows_that_fit(most: int) -> int:
    """Return how many rows fit into the window with their titles, a last line and the prompt."""
    return min(most, max(shutil.get_terminal_size().lines - 3, _FEWEST_ROWS))


def queue_layout(session: Session) -> Layout[QueuedJobJson]:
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


def kept_mark(job: JobRowJson) -> str:
    """Return the mark of a job that `jobctl job keep` protects, or ""."""
    return "kept" if job.get("is_kept") and not _folded(job) else ""


def _actor_mark(job: JobJson) -> str:
    return "actor" if shown_type(job) == "actor" else ""


def _folded(job: JobRowJson) -> str:
    """Return the definition for whose successes a row stands, or "" for a single job."""
    return (job["definition"] or "") if job.get("last_run") or job.get("jobs", 1) > 1 else ""


def _work(job: JobRowJson) -> JobJson | RunJson:
    """Return the job that a row describes, or the newest run in the row of a pipeline."""
    return job.get("last_run") or job


def _state(job: JobRowJson) -> str:
    count = (job.get("runs") or job["jobs"]) if _folded(job) else 1
    times = f" ×{count:,}" if count > 1 else ""
    is_warned = job["state"] == "succeeded" and (job.get("warned") or shown_notices(job))
    return (mark("warning", "succeeded") if is_warned else state_label(shown_state(job))) + times


def _detail(job: JobRowJson) -> str:
    if _folded(job) and job.get("warned"):
        return f"{job['warned']:,} with warnings, most recently {short(job['last_warned'])}"
    if _folded(job).startswith("pipeline/"):
        return ""
    if job["state"] == "scheduled" and job["due_at"]:
        return joined(cause_text(job), f"due {relative(job['due_at'])}")
    if job["state"] == "succeeded":
        return joined(cause_text(job), *(notice.text for notice in shown_notices(job)), by="; ")
    return joined(cause_text(job), progress_text(job))
