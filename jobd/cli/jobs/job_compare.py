"""`jobctl job compare`: print the parameters and results of jobs as one table."""

from __future__ import annotations

import sys
from functools import partial
from operator import itemgetter
from pathlib import Path
from typing import TYPE_CHECKING, Final, Literal

import click

from actors.errors import JobdError
from actors.model.ids import is_id
from jobd.cli.base.client import Client
from jobd.cli.base.complete import JOB
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Cell, Column, Layout
from jobd.cli.base.drawing.values import json_text
from jobd.cli.base.drawing.words import span, state_label
from jobd.cli.base.ending import jobctl_line
from jobd.cli.base.failure import Failure
from jobd.cli.base.job_lookup import WHOLE_SWEEP, look_up, with_sweep
from jobd.cli.base.job_text import shown_state
from jobd.cli.base.output import (
    duration,
    note,
    number_column,
    output_option,
    print_items,
    state,
    warn,
)
from jobd.cli.base.screen_reads import hinted_id
from jobd.cli.base.session import Session, pass_session
from jobd.client.endpoints import Ops
from jobd.client.job_names import jobs_named, sweep_filter
from jobd.client.lost_data import incomplete_comparison
from jobd.client.work_notices import shown_notices
from jobd.files.sizes import some_of

if TYPE_CHECKING:
    from jobd.client.json_views import ComparedJobJson, ComparisonJson


_IDS_IN_URL: Final = 200
_OFFERED: Final = 10  # jobs in a hint


@click.command()
@click.argument("references", metavar="[JOB]…", type=JOB, nargs=-1)
@click.option(
    "--label", "labels", multiple=True, metavar="K=V", help="Compare the jobs with this label."
)
@click.option(
    "--sort",
    metavar="NAME",
    help="Sort by this column, lowest first. -NAME puts the highest first.",
)
@output_option
@pass_session
def compare(
    session: Session,
    references: tuple[str, ...],
    labels: tuple[str, ...],
    sort: str | None,
    form: str,
) -> None:
    """Compare the parameters and results of jobs.

    The results are the numbers in each job's output and log. The jobs are ranked by the first
    result, which is a validation metric if there is one. Failed jobs come last. `--sort` chooses
    another result. The top job is marked `best`, or `lowest` or `highest` if the result's name
    doesn't show which direction is better. `-o wide` shows all results, with each metric's best
    value in the column NAME.best. The column `files` numbers the versions of the sent files, and
    names the files that differ from the first version.

    A fan-out has a row for each task. For the items of a Python map, use `--label map=ID`. A name
    means its newest job, or that job's whole sweep.
    """
    if not (references or labels):
        raise click.UsageError("Name some jobs, or give --label.")
    newest = [look_up(session, each, WHOLE_SWEEP) for each in references]
    ids = [
        id_ for each in zip(references, newest, strict=True) for id_ in with_sweep(session, *each)
    ]
    if len(ids) > _IDS_IN_URL and len(references) == 1 and not labels:
        ids, labels = [], tuple(sweep_filter(session.listed[newest[0]], references[0]))
    body = session.client.call(Ops.compare_jobs(job=ids, label=labels, sort=sort))
    results = body["main_metrics" if form == "table" else "results"]
    if form in ("table", "wide") and "files" in body["parameters"]:
        _name_changed_files(session.client, body["items"])
    print_items(form, body, kind="job", columns=_columns(body, results), layout=_layout(body))
    hidden = [name for name in body["results"] if name.removesuffix(".best") not in results]
    if form == "table" and hidden and sys.stdout.isatty():
        note("jobctl: `-o wide` shows all results")
    if len(references) == len(body["items"]) == 1 and not labels:
        _offer_other_runs(session.client, references[0], newest[0])
    for warning in shown_notices(body):
        warn(incomplete_comparison(warning))
    if body.get("truncated") and form not in ("table", "wide"):
        raise Failure("the comparison is incomplete")


def _offer_other_runs(client: Client, name: str, job_id: str) -> None:
    """Print the line that compares the job of a name with the earlier jobs of its folder."""
    if is_id(name) or "/" in name:
        return
    named = client.run(jobs_named(name, whole=True))
    folders = {job["id"]: named.sent_from(job) for job in named.jobs}
    ids = [id_ for id_, folder in folders.items() if folder == folders.get(job_id)]
    if len(ids) > 1:
        shown = [hinted_id(client, id_) for id_ in ids[:_OFFERED]]
        line = jobctl_line("job", "compare", *shown)
        note(f"jobctl: this is the newest job; to compare the last {len(shown)}, run `{line}`")


def _name_changed_files(client: Client, rows: list[ComparedJobJson]) -> None:
    """Replace the digests in the column `files` with the paths that differ from the oldest job."""
    from jobd.client.job_download import read_listing_chunk
    from jobd.files.downloads.sent_sets import Sent, Tree

    trees: dict[str | None, Tree] = {}  # by the column's value, oldest first
    try:
        for row in sorted(rows, key=itemgetter("id")):
            if (files := row["parameters"].get("files")) not in trees:
                spec = client.call(Ops.get_job(row["id"]))["spec"]
                trees[files] = Sent(
                    spec, Path(), partial(read_listing_chunk, client.call)
                ).everything
    except JobdError:  # the digests still show which jobs differ
        return
    (oldest, base), *later = trees.items()
    texts = {files: some_of(tree.changes_from(base)) for files, tree in later}
    if not all(texts.values()):  # a listing has expired, or the jobs differ in a dataset
        return
    numbers = {files: number for number, files in enumerate(trees, 1)}
    for row in rows:
        files = row["parameters"].get("files")
        row["parameters"]["files"] = (
            "v1" if files == oldest else f"v{numbers[files]}: {texts[files]}"
        )


def _columns(body: ComparisonJson, results: list[str]) -> list[Column[ComparedJobJson]]:
    rows = body["items"]
    parts = [part for part in ("task", "item") if any(row[part] is not None for row in rows)]
    mark: Column[ComparedJobJson] = ("RANK", lambda row: row["mark"])
    return [
        ("ID", lambda row: row["id"]),
        *[number_column(part.upper(), part) for part in parts],
        ("NAME", lambda row: row["name"]),
        ("STATE", state),
        ("DURATION", _duration),
        *[_column("parameters", name) for name in body["parameters"]],
        *[_column("results", name) for name in results],
        *([mark] if any(map(mark[1], rows)) else []),
    ]


def _layout(body: ComparisonJson) -> Layout[ComparedJobJson]:
    def took(row: ComparedJobJson) -> str:
        return "" if row["duration_ms"] is None else span(row["duration_ms"] / 1000)

    def label(row: ComparedJobJson) -> str:
        return state_label(shown_state(row))

    def parameter(name: str) -> Cell[ComparedJobJson]:
        _, text = _column("parameters", name)
        return lambda row: json_text(text(row) or "")

    # A layout knows a column by its title, which a result may share with a parameter.
    names = [name for name in body["parameters"] if name not in body["results"]]
    parameters = {name: parameter(name) for name in names}
    # The results are the purpose of the table, so parameters make room for them.
    return Layout(
        cells={"ID": cells.short_id(), "STATE": label, "DURATION": took, **parameters},
        titles={"DURATION": "TOOK"},
        drop=("DURATION", "NAME"),
        drop_last=names[::-1],
        shorten=("NAME", *names),
        empty="No jobs match.",
    )


def _column(kind: Literal["parameters", "results"], name: str) -> Column[ComparedJobJson]:
    def text(row: ComparedJobJson) -> str:
        value = row[kind].get(name, "")
        return f"{value:.6g}" if isinstance(value, float) else str(value)

    return name, text


def _duration(row: ComparedJobJson) -> str:
    ms = row["duration_ms"]
    return "" if ms is None else duration(ms / 1000)
