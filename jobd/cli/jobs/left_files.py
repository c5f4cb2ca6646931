"""Tell the user about the files that a job has left on its node, and how to use them."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from contextlib import suppress
from typing import TYPE_CHECKING, Final

from actors.core.text.amounts import first_few
from actors.core.text.sizes import size_text
from actors.core.text.tensorboard_names import EVENT_FILES, is_event_file
from actors.errors import JobdError
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.words import when
from jobd.cli.base.ending import Advice, jobctl_line
from jobd.cli.base.output import note
from jobd.cli.base.remarks import is_watched
from jobd.cli.base.resumed_job import has_checkpoint
from jobd.cli.base.screen_reads import hinted_id, needing_run_scope
from jobd.client.endpoints import Ops
from jobd.client.lasting_folder import has_lasting_folder
from jobd.client.work_notices import shown_notices
from jobd.files.sizes import files_text

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson, LeftFilesJson

_EXAMPLES: Final = 3  # of the paths that the tasks of a fan-out have left


def left_files_fact(job: JobDetailJson) -> str:
    """Name the files that only a job's nodes have, if there are any."""
    places = job.get("left_files", ())
    is_resumable = job["state"] != "succeeded" and has_checkpoint(job)
    if is_resumable and len(places) == 1 and not places[0]["expires_at"]:
        return f"It saved {_paths(places[0])}."
    if _is_plain_success(job):  # if the files are worth downloading, the advice names them
        return ""
    kept = "; ".join(map(_description, _groups(places)))
    return f"The {_keeper(places)} {kept}." if kept else ""


def left_files_advice(client: Client, job: JobDetailJson) -> Advice | None:
    """Return the command that fetches those files."""
    if not (places := job.get("left_files")):
        return None
    if job["state"] == "succeeded" and _has_only_checkpoints(job):
        return None
    job_id = hinted_id(client, job["id"])
    if len(_groups(places)) > 1:
        return Advice("To see how to download them:", jobctl_line("get", job_id))
    command = f"jobctl job download {job_id} {_flags(job, places)}"
    if _is_plain_success(job):
        deadline = f" by {when(places[0]['expires_at'])}" if places[0]["expires_at"] else ""
        lead = needing_run_scope(client, f"To download {_paths(places[0])}{deadline}")
        return Advice(Advice(lead, command).in_one_line)
    return Advice(needing_run_scope(client, "To download"), command)


def _is_plain_success(job: JobDetailJson) -> bool:
    """Return whether a resumable job's ending has only one line of the terminal for its files."""
    is_resumable = has_lasting_folder(job.get("spec", {}))
    is_plain = job["state"] == "succeeded" and not shown_notices(job)
    return is_resumable and is_plain and len(job.get("left_files", ())) == 1 and is_watched()


def _has_only_checkpoints(job: JobDetailJson) -> bool:
    """Return whether a job has delivered its artifacts, and left only what a resume would need."""
    spec = job.get("spec", {})
    if "artifacts" not in spec or shown_notices(job):
        return False
    places = {left["place"] for left in job["left_files"]}
    return has_lasting_folder(spec) or places <= {"checkpoint"}


def _groups(places: Sequence[LeftFilesJson]) -> list[list[LeftFilesJson]]:
    """Join the tasks of a fan-out whose files one command downloads."""
    groups: dict[tuple[str, int], list[LeftFilesJson]] = {}
    for left in places:
        attempt = left["attempt"] if left["place"] == "folder" else 0
        groups.setdefault((left["place"], attempt), []).append(left)
    return list(groups.values())


def _flags(job: JobDetailJson, group: Sequence[LeftFilesJson]) -> str:
    left = group[0]
    flags = f"--{left['place']}"
    alike = [other for other in job["left_files"] if other["place"] == left["place"]]
    if len(group) == len(alike) > 1:
        return flags  # only the first tasks are listed, and the others may have had more attempts
    if job["tasks"] > 1 and len(group) == 1:
        flags += f" --task {left['task']}"
    if left["place"] == "folder" and (job["tasks"] > 1 or left["attempt"] != job["attempt"]):
        flags += f" --attempt {left['attempt']}"
    return flags


def _keeper(places: Sequence[LeftFilesJson]) -> str:
    nodes = {left["node"] for left in places}
    return "job's nodes keep" if len(nodes) > 1 else "job's node keeps"


def _description(group: Sequence[LeftFilesJson]) -> str:
    first = min(group, key=lambda left: (not left["expires_at"], left["expires_at"]))
    until = f" until {_time(first['expires_at'])}" if first["expires_at"] else ""
    longer = ", and then while there is room" if first.get("stays_longer") else ""
    if len(group) == 1:
        return f"{files_text(first['files'], first['size_bytes'])}{until}{longer}: {_paths(first)}"
    examples = ", ".join(map(_printable, _all_paths(group)[:_EXAMPLES]))
    return f"the files of its tasks (such as {examples}){until}{longer}"


def _all_paths(group: Sequence[LeftFilesJson]) -> list[str]:
    return list(dict.fromkeys(path for left in group for path in left["paths"]))


def _printable(path: str) -> str:
    return path if path.isprintable() else repr(path)


def _paths(left: LeftFilesJson) -> str:
    paths = list(map(_printable, left["paths"]))
    return first_few(paths, len(paths), left["files"])


def _time(stamp: str) -> str:
    return when(stamp) if is_watched() else minute(stamp)


def note_left_files(client: Client, job: JobDetailJson) -> None:
    """Name the files that only a job's nodes have, and the caches that those didn't keep."""
    for group in _groups(job.get("left_files", ())):
        flags = _flags(job, group)
        note(
            f"jobctl: the {_keeper(group)} {_description(group)}",
            f"  jobctl job download {hinted_id(client, job['id'])} {flags}",
        )
        mention_tensorboard(job["id"], f" {flags}", _all_paths(group))
    if _may_have_unrecorded_folder(job):
        mention_folder(client, job["id"])
    if caches := job.get("skipped_caches"):
        named = dict.fromkeys(f"{e['path']} ({size_text(e['size_bytes'])})" for e in caches)
        note(f"jobctl: the job's node didn't keep these caches: {', '.join(named)}")


def _may_have_unrecorded_folder(job: JobDetailJson) -> bool:
    """Only its node knows whether it keeps the files of a quick job."""
    if job.get("left_files") or {"checkpoint", "workspace"} & job.get("spec", {}).keys():
        return False
    return job["state"] in ("succeeded", "cancelled")


def mention_tensorboard(job_id: str, flags: str, paths: Sequence[str]) -> None:
    """Print the line that opens TensorBoard, if some of a job's files are meant for it."""
    if events := list(filter(is_event_file, paths)):
        tops = {path.partition("/")[0] if "/" in path else "…" for path in events}
        top = f"{tops.pop()}/" if len(tops) == 1 and "…" not in tops else ""  # spares a long search
        pattern = shlex.quote(top + EVENT_FILES)
        download = f"jobctl job download {job_id}{flags} {pattern} --to tb/{job_id} --force"
        note("jobctl: to open TensorBoard:", f"  {download} && tensorboard --logdir tb")


def folder_advice(client: Client, job_id: str) -> Advice | None:
    """Return the command that lists a job's folder, if a node keeps it."""
    if not (folders := client.call(Ops.list_job_folders(job_id))["items"]):
        return None
    first = min(folders, key=lambda folder: folder["expires_at"])
    if "{until}" in (terms := first.get("terms", "until {until}")):
        terms = terms.replace("{until}", _time(first["expires_at"]))
    task = f" --task {folders[0]['task']}" if folders[0]["task"] else ""
    return Advice(
        f"The job's folder is kept {terms}. To see its files:",
        f"jobctl job files {hinted_id(client, job_id)} --folder{task}",
    )


def mention_folder(client: Client, job_id: str) -> None:
    """Print the commands that read a job's folder, if a node keeps it."""
    with suppress(JobdError):
        if advice := folder_advice(client, job_id):
            download = f"  jobctl job download {hinted_id(client, job_id)} --folder"
            note(f"jobctl: {advice.text}", *advice.command_lines, download)


def minute(stamp: str) -> str:
    """Return a timestamp to the minute."""
    return f"{stamp[:16].replace('T', ' ')} UTC"
