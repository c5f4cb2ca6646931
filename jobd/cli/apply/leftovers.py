"""Name and prune the objects that the files of an `apply` no longer contain."""

from __future__ import annotations

import json
import sys
from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, Any, Final

import click

from actors.errors import Conflict, PreconditionFailed
from actors.model.mark import WITHDRAWN
from jobd.cli.apply.applied import Applied, name_of, operation_on
from jobd.cli.apply.spec_tree import SpecTree
from jobd.cli.base.client import Client
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.output import note
from jobd.cli.specs.documents import Document, noun_of, values_of
from jobd.client.endpoints import Ops, endpoint_named
from jobd.client.flow import all_items
from jobd.files.sizes import some_of

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson, JobJson


_REGISTERING_S: Final = 10  # how long a script may take to register its functions again


def is_waiting(job: JobJson | None) -> bool:
    """Return whether a job still waits for its `at` or `delay`."""
    return job is not None and job["state"] == "scheduled" and not job["started_at"]


def starts_job(definition: dict[str, Any]) -> bool:
    """Return whether a schedule or a trigger is the definition of a job."""
    return str(definition.get("starts")).partition("/")[0] == "job"


def registrations(client: Client) -> dict[str, str]:
    """Return the job that registered each schedule or trigger."""
    ids = [
        f"{noun}/{item['name']}"
        for noun in ("schedule", "trigger")
        for item in client.run(all_items(endpoint_named(f"list_{noun}s")()))
    ]
    found = {id_: client.find(operation_on("get", id_)) or {} for id_ in ids}
    return {id_: each["registered_by"] for id_, each in found.items() if each.get("registered_by")}


def without_running(client: Client, marks: Applied, document: Document) -> Document:
    """Return a job's document as manual, if its trigger has been removed since it was applied."""
    values = values_of(document)
    if noun_of(document) != "job" or values.get("trigger"):
        return document
    saved = (
        client.find(operation_on("get", id_)) if marks.adopts else marks.marked(id_)
        for id_ in marks.given_up_for(document)
    )
    if not any(map(starts_job, filter(None, saved))):
        return document
    note(
        f"{document.place}: {values['name']} no longer has a trigger, so it runs only by hand",
        "  Add `trigger: manual`. Without that, a cluster that doesn't know the job runs it.",
    )
    return document._replace(text=json.dumps(values | {"trigger": "manual"}).encode())


def cancel_replaced_jobs(client: Client, marks: Applied, document: Document) -> None:
    """Cancel the jobs that earlier versions of a document have left waiting."""
    for id_, jobs in marks.dropped_jobs(values_of(document)["name"]).items():
        if jobs and _cancel(client, jobs[0]):
            note(
                f"{document.place}: this replaces job {jobs[0]}, which hadn't started and is now "
                "cancelled"
            )
            marks.forget(id_)


def leftovers(client: Client, marks: Applied) -> list[str]:
    """Return the definitions, waiting jobs and registrations that the files no longer contain."""
    found, dropped = list(marks.dropped()), marks.dropped_jobs()
    registered = registrations(client) if any(map(_code_of, dropped)) else {}
    codes, outdated = set(map(_code_of, marks.contained)), set[str]()
    for id_, jobs in dropped.items():
        newest = client.find(Ops.get_job(jobs[0])) if jobs else None
        if is_waiting(newest):
            found.append(f"job/{jobs[0]}")
        elif set(jobs) & set(registered.values()):
            outdated.update(jobs if _code_of(id_) not in codes else ())
        elif newest is None or newest["finished_at"]:
            marks.forget(id_)
    if outdated and _have_scripts_run(client, marks):
        found += [id_ for id_, job in registrations(client).items() if job in outdated]
    return found


def check_unneeded(client: Client, gone: Sequence[str]) -> None:
    """Raise Conflict if a definition that stays still names one of those to be pruned."""
    for id_ in (each for each in gone if not each.startswith("job/")):
        hook = client.find(Ops.get_hook(name_of(id_))) if id_.startswith("hook/") else None
        job = hook["spec"].get("job") if hook else None  # it has a name of its own
        for key in (id_, f"job/{job['name']}") if job else (id_,):
            referrers = client.call(Ops.list_referrers(to=key))["definitions"]
            if staying := [each for each in referrers if each not in gone]:
                raise Conflict(
                    f"nothing was deleted, because {key} is still needed by {some_of(staying)}",
                    remedy="To keep it, put its spec back.\n"
                    f"To delete it anyway, run `jobctl delete {id_}`.",
                )


def is_agreed(tree: SpecTree, gone: Sequence[str], *, prunes: bool, yes: bool) -> bool:
    """Name what the files no longer contain, and return whether to delete it. Raises Failure."""
    for id_ in gone:
        note(f"{id_} is no longer in the files{'' if prunes else '; `apply --prune` deletes it'}")
    if not (gone and prunes):
        return False
    if not tree.is_complete:
        raise Failure(
            "nothing was deleted, because a spec may have moved to a folder that wasn't searched",
            remedy="Follow the warning above, or delete each definition with `jobctl delete NAME`.",
            exit_code=USAGE,
        )
    if not yes and not sys.stdin.isatty():
        raise Failure(
            f"nothing was deleted: {len(gone)} to delete, but there is no terminal to ask for "
            "confirmation",
            remedy="Add --yes to delete them.",
            exit_code=USAGE,
        )
    return yes or click.confirm(f"Delete {len(gone)}?", err=True)


def prune(client: Client, marks: Applied, gone: Sequence[str]) -> Iterator[dict[str, Any]]:
    """Delete definitions and cancel waiting jobs, and yield the results."""
    for id_ in gone:
        if not id_.startswith("job/"):
            marks.delete(id_)
            yield deleted_row(id_)
        elif job := _cancel(client, name_of(id_)):
            for spec, jobs in marks.dropped_jobs(job["name"]).items():
                if job["id"] in jobs:
                    marks.forget(spec)
            yield {"result": "cancelled", "name": job["name"], "id": job["id"], "file": ""}


def deleted_row(id_: str) -> dict[str, Any]:
    """Return the row of a pruned definition in the output."""
    return {"result": "deleted", "name": name_of(id_), "id": id_, "file": ""}


def _cancel(client: Client, job_id: str) -> JobDetailJson | None:
    """Cancel and return a job, unless it has stopped waiting."""
    job = client.find(Ops.get_job(job_id))
    if job is None or not is_waiting(job):
        return None
    cancel = Ops.cancel_job(job_id, body={"reason": WITHDRAWN})
    try:
        client.call(cancel.only_if(job["revision"]))
    except PreconditionFailed:
        return _cancel(client, job_id)
    return job


def _have_scripts_run(client: Client, marks: Applied) -> bool:
    """Return whether the files' scripts have succeeded. Only then are their registrations known."""
    for id_ in filter(_code_of, marks.contained):
        if not (jobs := marks.jobs.get(id_, marks.mark(id_).made).split()):
            return False
        job = client.find(Ops.get_job(jobs[0], wait=f"{_REGISTERING_S}s"))
        if job is not None and job["state"] != "succeeded":
            note(f"earlier registrations stay until job {jobs[0]} has succeeded; then apply again")
            return False
    return True


def _code_of(id_: str) -> str:
    return id_.partition(":")[2].partition(":")[2]
