"""`jobctl job keep`, and the rows in which `jobctl job get` says what is kept."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from typing import TYPE_CHECKING, TypeVar

import click

from actors.errors import Forbidden, NotFound
from jobd.cli.base.complete import JOB
from jobd.cli.base.drawing.details import Facts, facts
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.words import day
from jobd.cli.base.ending import shown_id
from jobd.cli.base.job_lookup import KEEP, look_up
from jobd.cli.base.output import field_lines, note, print_lines
from jobd.cli.base.remarks import say_changed, say_outcome
from jobd.cli.base.session import Session, pass_session
from jobd.cli.jobs.left_files import minute
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import DeletedJson, JobDetailJson, KeptJson


Part = TypeVar("Part", "KeptJson", "DeletedJson")


@click.command()
@click.argument("reference", metavar="JOB", type=JOB)
@click.argument("duration", required=False)
@click.option("--undo", is_flag=True, help="Let the usual ages and limits apply again.")
@pass_session
def keep(session: Session, reference: str, duration: str | None, undo: bool) -> None:
    """Keep a job with its artifacts, output, folders, checkpoints and logs.

    They stay for DURATION from now, or else until you delete the job, even if a disk runs short.
    A cache of them on another node can still go. A name skips finished jobs that have no results.
    You need the write scope.

    \b
    Example:
      jobctl job keep train 90d
    """
    if undo and duration is not None:
        raise click.UsageError("Give either DURATION or --undo.")
    job_id = look_up(session, reference, KEEP)
    if undo:
        session.client.call(Ops.unkeep_job(job_id))
    else:
        session.client.call(Ops.keep_job(job_id, body={"duration": duration}))
    if undo:
        say_outcome(f"job/{shown_id(job_id)} is no longer kept")
    else:
        say_changed(f"job/{shown_id(job_id)}", "kept")
    with suppress(Forbidden, NotFound):  # the token can't read, or only the artifacts are left
        job = session.client.call(Ops.get_job(job_id))
        if is_screen():
            print_lines(facts(kept_facts(job)))
        elif rows := kept_rows(job):
            print_lines(field_lines("table", rows))
        if _deleted(job) and not undo:
            note("jobctl: keeping the job doesn't bring back the files that were already deleted")


def kept_rows(job: JobDetailJson) -> dict[str, str]:
    """Return a row for each kept or deleted part of a job."""
    rows = {f"{kind}_deleted": part["detail"] for kind, part in _deleted(job)}
    for kind, part in _kept(job):
        rows[f"{kind}_kept"] = _terms(part, minute)
    if limits := job.get("result_limits"):
        rows["kept_within"] = "; ".join(limits)
    return rows


def kept_facts(job: JobDetailJson) -> Facts:
    """Return where and how long a job's main result is kept, for a terminal.

    The node lists that part first. The other parts and the limits are left to `kept_rows`.
    """
    parts = [(kind, _terms(part, day)) for kind, part in _kept(job)]
    kinds = [kind for kind, terms in parts if terms == parts[0][1]]
    return {
        "Kept": f"{', '.join(kinds)} {parts[0][1]}" if parts else "",
        "Deleted": [f"{kind}: {part['detail']}" for kind, part in _deleted(job)],
    }


def _kept(job: JobDetailJson) -> list[tuple[str, KeptJson]]:
    return _by_kind(job.get("output_kept"), job.get("kept", []))


def _deleted(job: JobDetailJson) -> list[tuple[str, DeletedJson]]:
    return _by_kind(job.get("output_deleted"), job.get("deleted", []))


def _by_kind(output: Part | None, others: list[Part]) -> list[tuple[str, Part]]:
    """Return the parts of a job with their kinds, beginning with its large output."""
    parts: list[tuple[str, Part]] = [("output", output)] if output else []
    return parts + [(part["kind"], part) for part in others]


def _terms(part: KeptJson, time_text: Callable[[str], str]) -> str:
    terms: str = part.get("terms", "until {until}" if part["until"] else "")
    return terms.replace("{until}", time_text(part["until"])) if part["until"] else terms
