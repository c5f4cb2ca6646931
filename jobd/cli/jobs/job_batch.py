"""Submit several jobs in one request: `jobctl job batch`, and sweeps."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, NoReturn

import click

from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.words import count
from jobd.cli.base.failure import SERVER_ERROR, Failure
from jobd.cli.base.given_input import input_key, read_argument
from jobd.cli.base.options import follow_option, input_option, wait_option
from jobd.cli.base.output import note, note_warnings, output_option, print_items
from jobd.cli.base.remarks import say_done
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.stdio import outlive_output
from jobd.cli.jobs.starting import stay_with_job
from jobd.cli.specs.documents import Document, check, file_option, read_documents, values_of
from jobd.cli.specs.working_directory import settle, settle_document
from jobd.client.endpoints import Ops
from jobd.client.operation import mint_key
from jobd.client.script_project import is_script, script_headers

if TYPE_CHECKING:
    from jobd.client.json_views import BatchItemJson, PlaceJson


@click.command()
@file_option
@click.option(
    "--idempotency-key",
    metavar="KEY",
    help="Repeating the command with the same key within 24 hours doesn't create the jobs again.",
)
@input_option
@wait_option
@follow_option
@output_option
@pass_session
def batch(
    session: Session,
    files: tuple[str, ...],
    idempotency_key: str | None,
    inputs: tuple[str, ...],
    wait: bool,
    follow: bool,
    form: str,
) -> None:
    """Create several jobs from spec files in one request.

    If any spec is invalid, no job is created. --input applies to each job, and --follow prints the
    jobs' output one after another.
    """
    if wait or follow:
        outlive_output()
    documents = read_documents(files)
    check(documents)
    jobs = [values_of(settle_document(session, document)) for document in documents]
    if len(session.origins) > 1:  # a request has only one origin for all its jobs
        session.client.origin_headers = {}
    inputs = tuple(read_argument(each).decode() for each in inputs)  # stdin can be read only once
    jobs = [job | input_key(inputs, job) for job in jobs]
    asked = Ops.submit_batch(body={"jobs": jobs}).with_key(idempotency_key)
    scripts = [each.file for each, job in zip(documents, jobs, strict=True) if is_script(job)]
    if scripts:
        asked = asked.with_headers(script_headers(Path(file).parent for file in scripts))
    reply = session.client.call(asked)
    _report(form, reply["items"], [document.place for document in documents])
    if wait or follow:
        stay_with_all(session, reply["items"], follow=follow)


def stay_with_all(session: Session, jobs: list[BatchItemJson], *, follow: bool) -> NoReturn:
    """Wait for new jobs, and exit with the code of the first that doesn't succeed."""
    codes = [stay_with_job(session.client, job["id"], follow=follow) for job in jobs]
    raise SystemExit(next(filter(None, codes), 0))


def submit_sweep(
    session: Session,
    spec: dict[str, Any] | Document,
    sweeps: Sequence[str],
    key: str | None,
    form: str,
    *,
    headers: dict[str, str],
) -> list[BatchItemJson]:
    """Send a spec's files once, and return a new job for each combination. Raises Failure."""
    from jobd.cli.specs.sweep import check_placeholders, expand, read_grid

    grid, key = read_grid(sweeps), mint_key(key)
    if isinstance(spec, Document):
        check([spec], warns=False)
        check_placeholders(values_of(spec), grid)
        settled = values_of(settle_document(session, spec))
    else:
        check_placeholders(spec, grid)
        settled = settle(session, spec, Path.cwd())
    jobs = expand(settled, grid, key)
    asked = Ops.submit_batch(body={"jobs": jobs}).with_key(key).with_headers(headers)
    items = session.client.call(asked)["items"]
    places = [" ".join(f"{name}={job['labels'][f'sweep.{name}']}" for name in grid) for job in jobs]
    by_id = {item.get("id"): place for item, place in zip(items, places, strict=True)}
    _report(form, items, places, ("VALUES", lambda item: by_id[item["id"]]))
    label = shlex.quote(f"sweep={jobs[0]['labels']['sweep']}")
    note(f"jobctl: to see the results, run `jobctl job compare --label {label}`")
    return list(items)


def _report(form: str, items: list[BatchItemJson], places: list[str], *more: Column[Any]) -> None:
    """Print the accepted jobs. Raises Failure if any job was refused."""
    made = [item for item in items if "problem" not in item]
    print_items(
        form,
        {"items": made},
        kind="job",
        columns=(("ID", lambda item: item["id"]), *more),
        layout=Layout(cells={"ID": cells.short_id()}),
    )
    if made:
        say_done(f"Submitted {count(len(made), 'job')}.")
    refused = [problem for item in items if (problem := item.get("problem"))]
    printed: list[PlaceJson] = []
    for place, item in zip(places, items, strict=True):
        warnings = [warning for warning in item.get("warnings", ()) if warning not in printed]
        note_warnings(place, warnings)
        printed += warnings
        if problem := item.get("problem"):
            note(f"{place}: {problem['detail']}")
    if refused:
        raise Failure(
            f"{len(refused)} of {len(items)} jobs were not accepted",
            remedy=refused[0].get("remedy", ""),
            exit_code=SERVER_ERROR,
        )
