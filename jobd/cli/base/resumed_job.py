"""Choose the job that a name means to `--resume`."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import TYPE_CHECKING

from actors.model.notice import Notice
from jobd.cli.base.client import Client
from jobd.cli.base.ending import shown_id
from jobd.cli.base.output import note, warn
from jobd.cli.base.questions import confirm_or_refuse
from jobd.cli.base.screen_reads import hinted_id
from jobd.cli.base.session import STATES
from jobd.client.endpoints import Ops
from jobd.client.job_names import folder_of, real_paths

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson, JobJson


def jobs_to_resume(
    client: Client, jobs: list[JobJson], places: Sequence[str | Path]
) -> list[JobJson]:
    """Return the job to resume among the finished `jobs` of a name, which begin with the newest.

    If none was sent from `places`, the result also has the rivals from further folders.
    """
    folders = real_paths(places)
    if not jobs:
        return []
    has_own = any(folder_of(job) in folders for job in jobs)
    other = folder_of(jobs[0])
    chosen = _newest_with_save(client, [job for job in jobs if has_own or folder_of(job) == other])
    if folder_of(chosen) not in ("", *folders):
        _confirm_foreign(client, chosen)
    if has_own:
        return [chosen]
    rivals = (job for job in jobs if folder_of(job) != other and job["state"] != "succeeded")
    return [chosen, *(job for job in rivals if has_checkpoint(_detail(client, job)))]


def _confirm_foreign(client: Client, job: JobJson) -> None:
    """Ask before a resume takes the checkpoint from another project. Raises Failure, Abort."""
    fact = (
        f"the newest job of that name was sent from {folder_of(job)}, so its checkpoint may be "
        "another project's"
    )
    remedy = (
        f"If you mean that job, use `--resume {hinted_id(client, job['id'])}`.\n"
        "To start from scratch, leave out --resume."
    )
    confirm_or_refuse(fact, "Resume it anyway?", remedy)


def warn_of_unfinished(client: Client, jobs: list[JobJson], resumed: JobJson) -> None:
    """Warn of a newer job. After a closed terminal, the job to continue may still be running."""
    newer = next((job for job in jobs if job["state"] in STATES["job", False]), None)
    if newer and newer["id"] > resumed["id"]:  # ids sort by time
        text = f"this resumes an older run, because job {shown_id(newer['id'])} has not finished"
        remedy = f"to follow that job, run `jobctl logs -f {hinted_id(client, newer['id'])}`"
        warn(Notice("newer_job_unfinished", text, remedy))


def has_checkpoint(detail: JobDetailJson) -> bool:
    """Return whether a job has saved something that a resume would get."""
    return bool(detail.get("checkpoints")) and detail["has_saved"]


def _detail(client: Client, job: JobJson) -> JobDetailJson:
    return client.call(Ops.get_job(job["id"]))


def _newest_with_save(client: Client, jobs: list[JobJson]) -> JobJson:
    with_logs = []
    for index, job in enumerate(jobs):
        detail = _detail(client, job)
        if detail["has_saved"]:
            _name_earlier_save(client, detail, jobs[index + 1 :])
            return job
        if detail.get("checkpoints") and detail.get("left_files"):
            with_logs.append(job)
    if with_logs:  # a script may skip the items that its log lists
        return with_logs[0]
    return jobs[0]


def _name_earlier_save(client: Client, chosen: JobDetailJson, earlier: list[JobJson]) -> None:
    """No list of file names tells a checkpoint from a file of settings, so let the user compare."""
    if not (files := _saved_files(chosen)):
        return
    details = (_detail(client, job) for job in earlier)
    before = next((each for each in details if each["has_saved"]), None)
    if before and (earlier_files := _saved_files(before)) not in ("", files):
        note(
            f"jobctl: job {shown_id(chosen['id'])} saved {files}; the job before it, "
            f"{shown_id(before['id'])}, saved {earlier_files}"
        )


def _saved_files(detail: JobDetailJson) -> str:
    return ", ".join(path for left in detail.get("left_files", ()) for path in left["paths"])
