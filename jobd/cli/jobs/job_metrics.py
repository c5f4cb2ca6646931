"""`jobctl job metrics`, and the progress in lists of jobs."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import click

from jobd.cli.base.complete import JOB
from jobd.cli.base.csv_text import print_csv
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.failure import Failure
from jobd.cli.base.job_lookup import look_up
from jobd.cli.base.options import task_option
from jobd.cli.base.output import item_lines, note, print_lines, print_one
from jobd.cli.base.session import Session, pass_session
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson, MetricSeriesJson


_COLUMNS: Final[tuple[Column[MetricSeriesJson], ...]] = (
    ("NAME", lambda series: series["name"]),
    ("LAST", lambda series: _number(series["last"])),
    ("MIN", lambda series: _number(series["min"])),
    ("MAX", lambda series: _number(series["max"])),
    ("POINTS", lambda series: str(len(series["points"]))),
)
_LAYOUT: Final[Layout[MetricSeriesJson]] = Layout(drop=("POINTS", "MAX", "MIN"), shorten=("NAME",))


@click.command()
@click.argument("reference", metavar="JOB", type=JOB)
@task_option
@click.option(
    "-o",
    "--output",
    "form",
    type=click.Choice(["table", "csv", "json", "yaml"]),
    default="table",
    show_default=True,
    help="The output format. All formats but `table` include the points of the curves.",
)
@pass_session
def metrics(session: Session, reference: str, task: int, form: str) -> None:
    """Show the numbers that a job has printed, such as its loss."""
    job_id = look_up(session, reference)
    body = session.client.call(Ops.get_job_metrics(job_id, task=task))
    if form == "csv":
        fields = ("name", "time", "attempt", "step", "value", "job")
        points = ({**series, **point} for series in body["series"] for point in series["points"])
        rows = [["" if row.get(key) is None else str(row[key]) for key in fields] for row in points]
        print_csv([list(fields), *rows], exact_form="json")
    elif form != "table":
        print_one(form, body, name=f"job/{job_id}")
    elif body["series"]:
        print_lines(item_lines(form, _COLUMNS, body["series"], _LAYOUT))
    else:
        note('No metrics were found. A job can print a line such as ::report {"loss": 0.31}')
    for attempt in body["unreachable"]:
        note(f"jobctl: attempt {attempt} is missing: its node is away, or an upgrade is unfinished")
    if body["truncated"]:
        note("jobctl: some values may be missing, because the log exceeds a METRIC_* limit")
    session.mention_task(job_id)
    # `truncated` is no certain gap, because any long line that mentions a loss sets it.
    if form != "table" and body["unreachable"]:
        raise Failure("the exported metrics are incomplete", remedy="Try again later.")


def progress_text(job: JobJson) -> str:
    """Return a job's progress, such as `Epoch 2/5 30%, 1h05m left`, or "" if it has none."""
    if not (progress := job.get("progress")):
        return ""
    done, total = progress["done"], progress["total"]
    if not (done or total) and progress["label"]:
        return str(progress["label"])
    amount = f"{100 * done // total:.0f}%" if total else f"{done:.15g} done"
    text = f"{progress['label']} {amount}".lstrip()
    if not (seconds := round(progress["remaining_s"] or 0)):
        return text
    hours, minutes = divmod(seconds // 60, 60)
    left = f"{hours}h{minutes:02}m" if hours else f"{minutes}m" if minutes else f"{seconds}s"
    return f"{text}, {left} left"


def last_values(job: JobJson) -> str:
    """Return the last value of each of a job's metrics, on one line."""
    return " ".join(f"{k}={_number(v['last'])}" for k, v in job.get("metrics", {}).items())


def _number(value: float | str | None) -> str:
    return f"{value:g}" if isinstance(value, float) else value or ""
