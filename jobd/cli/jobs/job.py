"""`jobctl job`: list, inspect, wait for, cancel, retry and delete jobs."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING, Any

import click

from actors.core.python.variables import REMOTE_MODULE
from actors.core.text.commits import commit_text
from actors.errors import JobdError
from jobd.cli.base.complete import JOB
from jobd.cli.base.deletion import delete_each, even_if_kept_option
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.ending import shown_id
from jobd.cli.base.gpu_text import use_text
from jobd.cli.base.job_lookup import DELETE, look_up
from jobd.cli.base.job_text import display_name, shown_type
from jobd.cli.base.kind_group import KindGroup
from jobd.cli.base.namesakes import check_name_to_delete, mention_starter
from jobd.cli.base.output import (
    age,
    field_lines,
    note,
    output_option,
    print_lines,
    print_one,
    without,
)
from jobd.cli.base.progress import why_lines
from jobd.cli.base.remarks import say_cancelled, say_changed
from jobd.cli.base.resumed_job import has_checkpoint
from jobd.cli.base.screen_reads import if_available
from jobd.cli.base.session import Session, Target, pass_session
from jobd.cli.base.watch import watch
from jobd.cli.jobs.follow import ENDED, wait_for, warn_about_job
from jobd.cli.jobs.job_batch import batch
from jobd.cli.jobs.job_compare import compare
from jobd.cli.jobs.job_create import create
from jobd.cli.jobs.job_details import (
    attempts,
    calls,
    events,
    output,
    output_files,
    shown_output,
)
from jobd.cli.jobs.job_ending import Stay, end_job
from jobd.cli.jobs.job_exec import exec_
from jobd.cli.jobs.job_files import download, files
from jobd.cli.jobs.job_forward import forward
from jobd.cli.jobs.job_keep import keep, kept_rows
from jobd.cli.jobs.job_list import list_
from jobd.cli.jobs.job_metrics import last_values, metrics, progress_text
from jobd.cli.jobs.job_screen import job_screen, why_screen
from jobd.cli.jobs.left_files import note_left_files
from jobd.cli.jobs.log_warnings import LogWarnings
from jobd.cli.jobs.queue import hold, next_, release, update
from jobd.cli.verbs.verbs import add_verbs
from jobd.client.endpoints import Ops
from jobd.client.work_notices import shown_notices

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson


def _for_people(session: Session, job: JobDetailJson, home: str | None) -> dict[str, Any]:
    """Return a job with the names of its nodes instead of their ids, and with its output."""
    nodes_by_field = {"node": job["node"], "home": home}
    names: dict[str, Any] = {
        field: session.node_name(node) for field, node in nodes_by_field.items() if node
    }
    names |= {"checkpoints": [], "has_saved": ""}
    if workspace := job.get("spec", {}).get("workspace"):
        found = if_available(session.client, Ops.get_workspace(workspace["id"]))
        node = found["node"] if found else None
        names["workspace"] = workspace["id"] + (f" on {session.node_name(node)}" if node else "")
    elif has_checkpoint(job):
        nodes = (session.node_name(checkpoint["node"]) for checkpoint in job["checkpoints"])
        names["checkpoints"] = "on " + ", ".join(nodes)
    names["copies"] = "; ".join(
        f"{age(each['taken_at'])} old, on {', '.join(map(session.node_name, each['nodes']))}"
        + (f" (partial; busy: {each['busy']})" if each.get("busy") else "")
        for each in job.get("copies", ())
    )
    names |= {"progress": progress_text(job), "metrics": last_values(job)}
    if origin := job.get("origin"):
        commit = commit_text(origin["commit"] or "", origin["has_edits"])
        names["origin"] = origin["folder"]
        if commit:
            names["origin"] += f", commit {commit}"
    if display_name(job) == job["name"]:
        names["display_name"] = ""
    if "gpu" in job.get("spec", ()) and job["node"]:
        uses = session.client.call(Ops.get_usage(job["id"])).get("gpus", ())
        names["gpu"] = "; ".join(map(use_text, uses))
    names |= _image_rows(session, job)
    if not shown_notices(job) and job.get("notices"):  # all of them are ignored
        names["warning"] = ""
    apart: tuple[str, ...] = (
        "notices",
        "left_files",
        "file_warnings",
        "skipped_caches",
        "kept",
        "result_limits",
        "deleted",
    )
    apart += ("output_kept", "output_deleted")
    shown = without(job, *apart) | names | kept_rows(job)
    spec = job.get("spec") or {}
    if spec.get("backend", {}).get("module") == REMOTE_MODULE:  # its values are packed
        readable = {key: each for key, each in spec.items() if key not in ("backend", "input")}
        return shown | {"type": shown_type(job), "spec": readable, "output": ""}
    return shown | {"output": shown_output(session.client, job)}


def _image_rows(session: Session, job: JobDetailJson) -> dict[str, str]:
    """Return the digest and the age of a container's image, with its warning."""
    image = job.get("image")
    if job["type"] == "container" and job["state"] == "running":
        with suppress(JobdError):  # a narrow token may not read the usage
            image = session.client.call(Ops.get_usage(job["id"])).get("image") or image
    if not image:
        return {}
    rows = {"image": image["digest"]}
    if image["created_at"]:
        rows["image"] += f", built {age(image['created_at'])} ago"
    if image["warning"] and not job["warning"]:
        rows["warning"] = image["warning"]
    return rows


@click.group(cls=KindGroup)
def job() -> None:
    """Create, inspect and cancel jobs."""


for _command in (
    attempts,
    calls,
    batch,
    compare,
    create,
    download,
    events,
    files,
    forward,
    metrics,
    output,
    output_files,
    hold,
    keep,
    list_,
    next_,
    release,
    update,
):
    job.add_command(_command)
job.add_copy(exec_)


def show(session: Session, job_id: str, *, watching: bool, form: str) -> None:
    """Show a job and its output.

    JOB is a name, an id, or the start or the last six characters of an id. For a pipeline step,
    write RUN/STEP. A name selects its newest job, preferably from the current folder.

    With `-o wide`, an unfinished job also shows its owner node (`home`), which handles its retries
    and timeouts.
    """

    def lines(body: JobDetailJson, home: str | None = None) -> list[str]:
        texts = _for_people(session, body, home)
        return job_screen(session, body, texts) if is_screen(form) else field_lines(form, texts)

    if watching:
        watch(
            session.client,
            form,
            Ops.get_job(job_id),
            lines=lines,
            subject=f"job/{job_id}",
            over=lambda body: body["state"] in ENDED,
        )
        return
    body = session.client.call(Ops.get_job(job_id))
    home = None
    if form == "wide" and body["state"] not in ENDED:
        home = session.client.call(Ops.explain_job(job_id))["home"]
    if form in ("table", "wide"):
        print_lines(lines(body, home))
        if not is_screen(form):
            warn_about_job(body)
        note_left_files(session.client, body)
    else:
        print_one(form, body, name=f"job/{job_id}")


def wait(
    session: Session, job_id: str, deadline: float | None, *, until: str
) -> tuple[JobDetailJson, int]:
    """Wait for a job to finish and exit with its exit code.

    If you give several jobs, the command waits for all of them. It exits with the code of the first
    job in your list that did not succeed. A sweep's name means all of its jobs.
    """
    warnings = LogWarnings()
    reached = wait_for(
        session.client, job_id, until=until, deadline=deadline, on_running=warnings.watch
    )
    if until != "terminal":
        return reached, 0
    return reached, end_job(session.client, reached, Stay(shown_codes=warnings.codes))


def cancel(session: Session, jobs: list[Target], *, reason: str) -> None:
    """Cancel jobs.

    You can give a name if exactly one unfinished job has that name. If there are several, they are
    listed and nothing is cancelled. JobD may ask before it takes another folder's job.
    """
    for reference, body in _cancel_each(session, jobs, reason):
        job_id, outcome = body["id"], str(body["state"])
        listed = session.listed.get(job_id)
        before = listed["state"] if listed else None
        if outcome in ENDED and (outcome != "cancelled" or before == outcome):
            outcome = f"had already finished ({outcome})"
        elif body.get("cancelled_locally"):
            outcome = (
                "is stopping on this node, which is cut off from the cluster. The job will be "
                "cancelled when the node is back, unless it has finished or restarted elsewhere."
            )
        elif body["cancel_requested"] and outcome == "running":
            outcome = "is stopping"
        say_cancelled(f"job/{shown_id(job_id)}", outcome)
        mention_starter(session.client, listed, reference)


def _cancel_each(
    session: Session, jobs: list[Target], reason: str
) -> Iterator[tuple[str, JobDetailJson]]:
    """Yield each response. Jobs that wait for a quorum come last, so they delay no local stop."""
    postponed = []
    for job_id, reference in [(each.name, each.typed or each.name) for each in jobs]:
        asked = Ops.cancel_job(job_id, body={"reason": reason})
        if body := session.client.call_unless_cut_off(asked):
            yield reference, body
        else:
            postponed.append((reference, asked))
    for reference, asked in postponed:
        note(f"jobctl: {reference} isn't running on this node, so cancelling it needs the voters")
        yield reference, session.client.call(asked)


@job.command()
@click.argument("reference", metavar="JOB", type=JOB)
@output_option
@pass_session
def why(session: Session, reference: str, form: str) -> None:
    """Explain a job's current state and what it is waiting for.

    To see what caused the job to be created, use `jobctl why job`.
    """
    job_id = look_up(session, reference)
    body = session.client.call(Ops.explain_job(job_id))
    if form == "table":
        print_lines(why_screen(session, body) if is_screen() else why_lines(body))
    else:
        print_one(form, body, name=f"job/{job_id}")


@job.command()
@click.argument("references", metavar="JOB…", type=JOB, nargs=-1, required=True)
@even_if_kept_option
@pass_session
def delete(session: Session, references: tuple[str, ...], even_if_kept: bool) -> None:
    """Delete finished jobs and their output.

    You can give a name if exactly one job has that name. If there are several, they are listed and
    nothing is deleted. The jobs of a definition need their ids. Kept and unfinished jobs are
    skipped and named, and the command then fails. JobD may ask before it takes another folder's
    job.
    """
    for reference in references:
        check_name_to_delete(session.client, reference)
    ids = dict.fromkeys(look_up(session, reference, DELETE) for reference in references)

    def delete_one(job_id: str) -> None:
        session.client.call(Ops.delete_job(job_id, even_if_kept=even_if_kept or None))
        say_changed(f"job/{shown_id(job_id)}", "deleted")

    delete_each(ids, delete_one)


add_verbs(job, "job")
