"""`jobctl queue`, and the commands of `jobctl job` that steer submitted jobs."""

from __future__ import annotations

import time
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

import click

from actors.errors import Conflict, Forbidden
from actors.limits import LIST_ITEMS
from jobd.cli.base.complete import JOB, NODE, POOL
from jobd.cli.base.drawing.layout import Column
from jobd.cli.base.ending import shown_id
from jobd.cli.base.failure import Failure
from jobd.cli.base.job_lookup import UNFINISHED, look_up
from jobd.cli.base.job_text import display_name, short_sentence
from jobd.cli.base.options import limit_option
from jobd.cli.base.output import age, because, note, output_option, print_items, warn
from jobd.cli.base.remarks import say_changed
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.whole_lists import wants_every_item
from jobd.cli.jobs.list_screen import queue_layout
from jobd.client.change_notices import warn_of_left_volumes
from jobd.client.endpoints import Ops
from jobd.client.operation import Operation
from jobd.client.work_notices import shown_notices

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson, JobJson, QueuedJobJson


_LOOK_S: Final = 0.5


def _status(job: QueuedJobJson) -> str:
    return "; ".join(filter(None, (short_sentence(job), job.get("obstacle"))))


_COLUMNS: Final[tuple[Column[QueuedJobJson], ...]] = (
    ("PLACE", lambda job: str(job["position"] or job["standing"])),
    ("ID", lambda job: job["id"]),
    ("NAME", display_name),
    ("PRIORITY", lambda job: str(job["priority"])),
    ("AGE", lambda job: age(job["submitted_at"])),
    ("STATUS", _status),
)
_jobs_argument: Final = click.argument(
    "references", metavar="JOB…", type=JOB, nargs=-1, required=True
)


@click.command()
@limit_option
@output_option
@pass_session
def queue(session: Session, limit: int, form: str) -> None:
    """List running and waiting jobs in starting order.

    A job can start before its turn if the jobs ahead of it don't fit the free capacity. Jobs that
    are held, or wait for something other than capacity, come last. Jobs that wait for the same
    concurrency key are listed in their order too.
    """
    is_whole = wants_every_item(form)
    body = session.client.call(Ops.get_queue(limit=LIST_ITEMS if is_whole else limit))
    if is_whole and body["total"] > len(body["items"]):
        raise Failure(
            f"the queue has {body['total']:,} jobs, but only {LIST_ITEMS} can be listed in order",
            remedy="Add --limit for the first ones, or use `jobctl job list --state pending`.",
        )
    print_items(
        form,
        body,
        kind="job",
        columns=_COLUMNS,
        wide=[("NODE", session.place_of)],
        layout=queue_layout(session),
    )
    for job in body["items"]:
        for notice in shown_notices(job):
            warn(notice._replace(text=f"job/{shown_id(job['id'])}: {notice.text}"))
    if body["total"] > len(body["items"]) and form in ("table", "wide"):
        note(f"jobctl: showing the first {len(body['items'])} of {body['total']} jobs")


@click.command("next")
@click.argument("reference", metavar="JOB", type=JOB)
@pass_session
def next_(session: Session, reference: str) -> None:
    """Move a waiting job to the front of the queue.

    No running job is interrupted. To undo the move, set a priority with `jobctl job update`.
    """
    job_id = look_up(session, reference, UNFINISHED)
    session.client.call(Ops.start_job_next(job_id))
    say_changed(f"job/{shown_id(job_id)}", "moved", " to the front")
    with suppress(Forbidden):  # the token may lack the scope `read`
        for reason in session.client.call(Ops.explain_job(job_id))["reasons"]:
            if reason["code"] == "lent":
                note(f"jobctl: {reason['message']}")


@click.command()
@_jobs_argument
@pass_session
def hold(session: Session, references: tuple[str, ...]) -> None:
    """Keep jobs from running until you release them.

    You can hold a running job only if it has a checkpoint. The job is then interrupted.
    """
    for job_id in _unfinished(session, references):
        session.client.call(Ops.hold_job(job_id))
        say_changed(f"job/{shown_id(job_id)}", "held")


@click.command()
@_jobs_argument
@pass_session
def release(session: Session, references: tuple[str, ...]) -> None:
    """Return held jobs to their places in the queue."""
    for job_id in _unfinished(session, references):
        session.client.call(Ops.release_job(job_id))
        say_changed(f"job/{shown_id(job_id)}", "released")


@click.command()
@_jobs_argument
@click.option("--priority", type=click.IntRange(0, 100), help="The new priority.")
@click.option(
    "--timeout", metavar="DURATION", help="The new time limit, counted from the attempt's start."
)
@click.option("--node", type=NODE, help="Move the jobs to this node.")
@click.option("--pool", type=POOL, help="Move the jobs to this pool.")
@pass_session
def update(
    session: Session,
    references: tuple[str, ...],
    priority: int | None,
    timeout: str | None,
    node: str | None,
    pool: str | None,
) -> None:
    """Change the priority, timeout or place of unfinished jobs.

    A running job needs a checkpoint to move. It is interrupted, and continues in the new place.
    """
    place = {key: name for key, name in (("node", node), ("pool", pool)) if name}
    if len(place) > 1:
        raise click.UsageError("Give either --node or --pool.")
    if priority is None and timeout is None and not place:
        raise click.UsageError(
            "Give --priority, --timeout, --node or --pool. To change a definition, use "
            "`jobctl apply -f FILE`."
        )
    for job_id in _unfinished(session, references):
        change = Ops.update_job(job_id, body={"priority": priority, "timeout": timeout, **place})
        try:
            job = session.client.call(change)
        except Conflict:
            job = session.client.call(Ops.get_job(job_id))
            if not place or (job["state"] != "running" and job["tasks"] == 1):
                raise
            _while_held(session, job, change)
        say_changed(f"job/{shown_id(job_id)}", "updated")
        if node:
            warn_of_left_volumes(job["spec"], shown_id(job_id), node)


def _while_held(session: Session, job: JobJson, change: Operation[Any]) -> None:
    """Stop a job for a change, and then leave its hold as it was."""
    reasons = session.client.call(Ops.explain_job(job_id := job["id"]))["reasons"]
    session.client.call(Ops.hold_job(job_id))
    try:
        lost = (f"  {because(each)}" for each in reasons if each["code"] == "node_lost")
        note(f"waiting for job/{shown_id(job_id)} to stop", *lost)
        while _has_attempts(session.client.persist(Ops.get_job(job_id))):
            time.sleep(_LOOK_S)
        session.client.call(change)
    finally:
        if not job["held"]:
            with suppress(Conflict):  # it has finished meanwhile
                session.client.persist(Ops.release_job(job_id))


def _has_attempts(job: JobDetailJson) -> bool:
    return bool(
        job["task_states"].get("running") if job["tasks"] > 1 else job["state"] == "running"
    )


def _unfinished(session: Session, references: tuple[str, ...]) -> list[str]:
    """Resolve all references first, so that an ambiguous name changes nothing."""
    return [look_up(session, each, UNFINISHED) for each in references]
