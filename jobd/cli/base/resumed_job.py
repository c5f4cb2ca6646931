"""Choose the job that a name means to `--resume`."""

from __future__ import annotations

import os
from collections.abc import Sequence
from pathlib import Path
from typing import Any

import click

from actors.model.notice import Notice
from jobd.cli.base.client import Client
from jobd.cli.base.ending import shown_id
from jobd.cli.base.output import is_attended, note, warn
from jobd.client.endpoints import Ops

_Job = dict[str, Any]


def folder_of(job: _Job) -> str:
    """Return the folder from which a job was sent, or an empty text."""
    return str((job.get("origin") or {}).get("folder", ""))


def jobs_to_resume(client: Client, jobs: list[_Job], places: Sequence[str | Path]) -> list[_Job]:
    """Return the job to resume among the finished `jobs` of a name, which begin with the newest.

    If none was sent from `places`, the result also has the rivals from further folders.
    """
    folders = [os.path.realpath(place) for place in places]
    if own := [job for job in jobs if folder_of(job) in folders]:
        return [_newest_with_save(client, own)]
    if not jobs:
        return []
    other = folder_of(jobs[0])
    if other:
        text = (
            f"no finished job of that name comes from {folders[0]}; the newest was sent from "
            f"{other}, so its checkpoint may be another project's"
        )
        remedy = "If you mean that job, give its id"
        warn(Notice("foreign_checkpoint", text, remedy))
        if is_attended():  # a resume takes the checkpoint from that project
            click.confirm("Resume it anyway?", abort=True, err=True)
    chosen = _newest_with_save(client, [job for job in jobs if folder_of(job) == other])
    rivals = (job for job in jobs if folder_of(job) != other and job["state"] != "succeeded")
    return [chosen, *(job for job in rivals if has_checkpoint(_detail(client, job)))]


def has_checkpoint(detail: _Job) -> bool:
    """Return whether a job has saved something that a resume would get."""
    return bool(detail.get("checkpoints")) and _has_saved(detail)


def _has_saved(detail: _Job) -> bool:
    if "has_saved" not in detail:  # the node is older than 0.7.0
        return "checkpoint" in detail["spec"]
    return bool(detail["has_saved"])


def _detail(client: Client, job: _Job) -> _Job:
    detail: _Job = client.call(Ops.get_job(job["id"]))
    return detail


def _newest_with_save(client: Client, jobs: list[_Job]) -> _Job:
    with_logs = []
    for index, job in enumerate(jobs):
        detail = _detail(client, job)
        if _has_saved(detail):
            if job is not jobs[0]:
                note("jobctl: skipping the newer jobs of that name, which have saved nothing")
            _name_earlier_save(client, detail, jobs[index + 1 :])
            return job
        if detail.get("checkpoints") and detail.get("left_files"):
            with_logs.append(job)
    if with_logs:  # a script may skip the items that its log lists
        return with_logs[0]
    return jobs[0]


def _name_earlier_save(client: Client, chosen: _Job, earlier: list[_Job]) -> None:
    """No list of file names tells a checkpoint from a file of settings, so let the user compare."""
    if not (files := _saved_files(chosen)):
        return
    before = next(filter(_has_saved, (_detail(client, job) for job in earlier)), None)
    if before and (earlier_files := _saved_files(before)):
        note(
            f"jobctl: job {shown_id(chosen['id'])} saved {files}; the job before it, "
            f"{shown_id(before['id'])}, saved {earlier_files}"
        )


def _saved_files(detail: _Job) -> str:
    return ", ".join(path for left in detail.get("left_files", ()) for path in left["paths"])
