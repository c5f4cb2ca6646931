"""Find out whether the job that a name means has anything to keep or to download."""

from __future__ import annotations

from typing import TYPE_CHECKING

from actors import limits
from jobd.cli.base.client import Client
from jobd.cli.base.ending import shown_id
from jobd.cli.base.failure import NOT_FOUND, USAGE, Failure
from jobd.cli.base.resumed_job import has_checkpoint
from jobd.cli.base.screen_reads import available_items, hinted_id, if_available
from jobd.cli.base.session import STATES
from jobd.client.endpoints import Ops
from jobd.client.flow import all_items, run_flow
from jobd.client.lasting_folder import has_lasting_folder

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson


def _is_finished(job: JobJson) -> bool:
    return job["state"] in STATES["job", True]


def has_results(client: Client, job: JobJson) -> bool:
    """Return whether a job has left an output, a checkpoint or files, or may still do so."""
    if not _is_finished(job):
        return True
    detail = client.call(Ops.get_job(job["id"]))
    if job["state"] == "succeeded" and (detail.get("output_kept") or _has_output(client, job)):
        return True
    is_resumable = has_lasting_folder(detail["spec"])
    if is_resumable and job["state"] != "succeeded" and not detail.get("has_saved", True):
        return False  # its artifacts are only logs, or files that you have sent
    return bool(detail.get("left_files")) or has_checkpoint(detail) or _has_artifacts(client, job)


def _has_output(client: Client, job: JobJson) -> bool:
    detail = if_available(client, Ops.get_job(job["id"], output=True))
    return detail is not None and detail.get("output_json") not in (None, "null")


def _has_artifacts(client: Client, job: JobJson) -> bool:
    results = all_items(Ops.list_results(job["id"], limit=limits.LIST_ITEMS))
    if any(each["files"] for each in run_flow(results, client.persist)):
        return True
    uncollected = Ops.list_job_folders(job["id"], uncollected=True)
    return job["state"] != "succeeded" and bool(available_items(client, uncollected))


def check_artifacts(client: Client, jobs: list[JobJson], usage: str, *, may_run: bool) -> None:
    """Raise Failure if the first of a name's jobs has no artifacts, or failed after a success.

    `usage` precedes a job's id in the remedy. With `may_run`, an unfinished job may have files.
    """
    job, *earlier = jobs
    is_finished = _is_finished(job)
    if (is_finished or not may_run) and not _has_artifacts(client, job):
        good = next((each for each in earlier if _has_artifacts(client, each)), None)
        if good or not (may_run or job["state"] == "succeeded"):
            raise _without_artifacts(client, job, good, usage)
    else:
        check_no_better_job(client, job, jobs, usage)


def check_no_better_job(client: Client, job: JobJson, jobs: list[JobJson], usage: str) -> None:
    """Raise Failure if a job hasn't succeeded, but an earlier one has. Its files may be partial."""
    earlier = (each for each in jobs if each["id"] < job["id"])  # ids sort by time
    good = next((each for each in earlier if each["state"] == "succeeded"), None)
    if good and job["state"] not in ("running", "succeeded"):
        raise Failure(
            f"that name's newest job hasn't succeeded ({job['state']}), but an earlier one has",
            remedy=f"For the last successful job, use `{usage} {hinted_id(client, good['id'])}`.\n"
            f"For the newest job, use `{usage} {hinted_id(client, job['id'])}`.",
            exit_code=USAGE,
        )


def _without_artifacts(client: Client, job: JobJson, good: JobJson | None, usage: str) -> Failure:
    job_id = hinted_id(client, job["id"])
    cause = f"job {shown_id(job['id'])} has left no artifacts ({job['sentence']})"
    remedy = f"`jobctl get {job_id}` shows how it ended."
    if not _is_finished(job):
        cause = f"job {shown_id(job['id'])} hasn't finished, so it has no artifacts yet"
        remedy = f"To wait for it, put `jobctl wait {job_id} &&` before your command."
    elif available_items(client, Ops.list_job_folders(job["id"])):
        remedy += f" `jobctl job download {job_id} --folder` gets the files in its kept folder."
    if good:
        good_id = hinted_id(client, good["id"])
        remedy += f" For the newest job that has files, use `{usage} {good_id}`."
    return Failure(cause, remedy=remedy, exit_code=NOT_FOUND)
