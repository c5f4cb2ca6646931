"""List the advice for a job that has failed or was stopped."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from actors.core.text.artifact_paths import relative_only
from actors.errors import JobdError
from actors.model.build import NOT_BUILT
from jobd.cli.base.client import Client
from jobd.cli.base.ending import Advice, jobctl_line
from jobd.cli.base.resumed_job import has_checkpoint
from jobd.cli.base.screen_reads import hinted_id, needing_run_scope
from jobd.cli.jobs.advice.missing_dataset import missing_dataset_advice
from jobd.cli.jobs.advice.missing_files import missing_files_advice
from jobd.cli.jobs.advice.missing_packages import end_of_log, missing_packages_advice
from jobd.cli.jobs.advice.missing_program import missing_program_advice
from jobd.cli.jobs.advice.old_paths import old_path_advice
from jobd.cli.jobs.advice.typed_line import TypedLine
from jobd.cli.jobs.advice.unsent_download import omitted_download_advice, unsent_download_advice

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson, JobJson


_OF_COMMAND: Final = ("exit", "fail_fast", "spawn", "tasks")  # the reasons that blame the command
_NO_ROOM: Final = re.compile("No space left on device|disk is full")


def remedies(
    client: Client, job: JobDetailJson, typed: TypedLine | None
) -> Iterator[Advice | None]:
    """Yield the advice for a job that didn't succeed, beginning with the most useful."""
    # In a workspace, you continue by repeating your command.
    is_resumable = has_checkpoint(job) and "workspace" not in job["spec"]
    if job["state"] == "failed" and job["reason"] in _OF_COMMAND:
        if typed:
            yield missing_dataset_advice(client, job, typed)
            yield unsent_download_advice(client, job, typed)
        # A job that has saved its work must have found its script.
        if typed and (job["reason"] == "spawn" or not is_resumable):
            yield missing_files_advice(typed, _readable_log(client, job["id"]))
        yield missing_packages_advice(client, job, typed)
        if typed:
            yield missing_program_advice(client, job, typed)
        yield _empty_start_advice(job["spec"])
    if typed and job["state"] == "failed" and job["detail"].startswith(NOT_BUILT):
        yield omitted_download_advice(client, job, typed)
    if job["state"] == "failed":
        yield old_path_advice(client, job)
    if is_resumable:
        yield _resume_advice(client, job, typed)


def _readable_log(client: Client, job_id: str) -> str:
    with suppress(JobdError):
        return end_of_log(client, job_id)
    return ""


def _empty_start_advice(spec: dict[str, Any]) -> Advice | None:
    # For the image's own command, the job's log has this advice.
    keys = {*spec, *spec.get("backend", ())}
    if spec["type"] != "container" or "command" not in keys:
        return None
    if {"build", "cwd", "files"} & keys:
        return None
    paths = spec.get("artifacts", {}).get("paths", ())
    if not relative_only(path if isinstance(path, str) else path["path"] for path in paths):
        return None
    return Advice(
        "The job has artifacts, so it may have started in an empty working directory. If it needs "
        "the files in its image's directory, name that directory with --cwd."
    )


def _resume_advice(client: Client, job: JobJson, typed: TypedLine | None) -> Advice:
    flags = typed.sending_flags if typed else ()
    command = jobctl_line("run", "--resume", hinted_id(client, job["id"]), *flags)
    lead = "To continue from the checkpoint"
    if job["state"] == "failed" and _NO_ROOM.search(job["detail"] + end_of_log(client, job["id"])):
        lead = "Free some space on the node first. Then continue from the checkpoint"
    return Advice(needing_run_scope(client, lead), command)
