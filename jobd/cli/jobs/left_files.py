"""Tell the user about the files that a job has left on its node, and how to use them."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from contextlib import suppress
from typing import Any

from actors.core.text.artifact_paths import relative_only
from actors.core.text.tensorboard_names import EVENT_FILES, is_event_file
from actors.errors import JobdError
from jobd.cli.base.client import Client
from jobd.cli.base.job_text import filters_for
from jobd.cli.base.output import note, warn
from jobd.cli.base.resumed_job import has_checkpoint
from jobd.cli.base.session import Session
from jobd.client.endpoints import Ops
from jobd.files.sizes import files_text


def mention_leftovers(
    client: Client, job_id: str, sent: Sequence[str], *, is_unmatched: bool
) -> None:
    """Describe the files, the folder and the checkpoint of a job that has just finished.

    `sent` are the flags that have sent its files.
    """
    with suppress(JobdError):  # the job's exit code matters more
        if (job := client.call(Ops.get_job(job_id))).get("warning"):
            warn(job["warning"])
        if job["state"] == "failed" and job["reason"] in ("exit", "spawn"):
            _mention_empty_start(job["spec"])
        note_left_files(job)
        if (is_unmatched or job["state"] == "failed") and not job.get("left_files"):
            mention_folder(client, job_id)
        if job["state"] != "succeeded" and has_checkpoint(job):
            flags = "".join(f" {shlex.quote(word)}" for word in sent)
            note(f"jobctl: to continue from the checkpoint: jobctl run --resume {job_id}{flags}")
        if is_unmatched or job["state"] == "failed":
            from jobd.cli.jobs.old_paths import mention_old_path

            mention_old_path(client, job)


def _mention_empty_start(spec: dict[str, Any]) -> None:
    # For the image's own command, the job's log has this advice.
    keys = {*spec, *spec.get("backend", ())}
    if spec["type"] != "container" or "command" not in keys:
        return
    if {"build", "cwd", "files"} & keys:
        return
    paths = spec.get("artifacts", {}).get("paths", ())
    if relative_only(path if isinstance(path, str) else path["path"] for path in paths):
        note(
            "jobctl: the job has artifacts, so it may have started in an empty working directory",
            "  If it needs the files in its image's directory, name that directory with --cwd.",
        )


def note_left_files(job: dict[str, Any]) -> None:
    """Print a job's warnings about files, and name the files that only its nodes have."""
    for warning in job.get("file_warnings", ()):
        warn(warning)
    for left in job.get("left_files", ()):
        flags = f"--{left['place']}" + f" --task {left['task']}" * (job["tasks"] > 1)
        if left["place"] == "folder" and (job["tasks"] > 1 or left["attempt"] != job["attempt"]):
            flags += f" --attempt {left['attempt']}"
        amount = files_text(left["files"], left["size_bytes"])
        until = f" until {minute(left['expires_at'])}" if left["expires_at"] else ""
        others = left["files"] - len(left["paths"])
        paths = ", ".join(path if path.isprintable() else repr(path) for path in left["paths"])
        note(
            f"jobctl: the job's node keeps {amount}{until}: {paths}"
            + f" and {others:,} more" * (others > 0),
            f"  jobctl job download {job['id']} {flags}",
        )
        mention_tensorboard(job["id"], f" {flags}", left["paths"])


def mention_tensorboard(job_id: str, flags: str, paths: Sequence[str]) -> None:
    """Print the line that opens TensorBoard, if some of a job's files are meant for it."""
    if events := list(filter(is_event_file, paths)):
        tops = {path.partition("/")[0] if "/" in path else "…" for path in events}
        top = f"{tops.pop()}/" if len(tops) == 1 and "…" not in tops else ""  # spares a long search
        pattern = shlex.quote(top + EVENT_FILES)
        download = f"jobctl job download {job_id}{flags} {pattern} --to tb/{job_id} --force"
        note("jobctl: to open TensorBoard:", f"  {download} && tensorboard --logdir tb")


def mention_last_success(session: Session, name: str, job_id: str) -> None:
    """Warn if the newest job of a name has not succeeded, but an earlier job has."""
    state = session.listed.get(job_id, {}).get("state")
    if state in (None, "running", "succeeded"):
        return
    filters = filters_for(name) | {"name": session.listed[job_id]["name"]}
    named = Ops.list_jobs(limit=1, state=["succeeded"], **filters)
    for good in session.client.call(named)["items"]:
        warn(f"{name} means the newest job of that name, whose state is {state}")
        note(f"  To fetch the last successful job instead: jobctl job download {good['id']}")


def mention_folder(client: Client, job_id: str) -> None:
    """Print the commands that read a job's folder, if a node keeps it."""
    with suppress(JobdError):
        if folders := client.call(Ops.list_job_folders(job_id))["items"]:
            until = minute(min(each["expires_at"] for each in folders))
            task = f" --task {folders[0]['task']}" if folders[0]["task"] else ""
            note(
                f"jobctl: the job's folder is kept until {until}. To list or fetch its files:",
                f"  jobctl job files {job_id} --folder{task}",
                f"  jobctl job download {job_id} --folder",
            )


def minute(stamp: str) -> str:
    """Return a timestamp to the minute."""
    return f"{stamp[:16].replace('T', ' ')} UTC"
