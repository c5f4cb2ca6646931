"""Download a job's files, for `job download` and for `--get`."""

from __future__ import annotations

import glob
import posixpath
import shlex
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING, Any, NamedTuple

from actors.core.text.artifact_paths import all_as_collected
from actors.core.text.sizes import size_text
from actors.core.text.tensorboard_names import is_event_file
from actors.errors import JobdError
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.words import capitalized, joined
from jobd.cli.base.ending import Advice
from jobd.cli.base.failure import NOT_FOUND, of_error
from jobd.cli.base.output import note
from jobd.cli.base.remarks import is_watched, remark
from jobd.cli.base.screen_reads import hinted_id
from jobd.cli.jobs.job_ending import Arrival
from jobd.cli.jobs.leaving import staying_for_artifacts
from jobd.files.sizes import some_of
from jobd.notices import collecting_facts

if TYPE_CHECKING:
    from jobd.cli.jobs.live_files import LiveFiles
    from jobd.client.json_views import JobDetailJson, JobJson
    from jobd.files.downloads.merge import Before
    from jobd.files.outcomes import Downloaded


class Fetched(NamedTuple):
    """The result of a download, a way to view its files, and the job unless its record is gone."""

    done: Downloaded
    step: Advice | None
    job: JobDetailJson | None


def get_artifacts(client: Client, job: JobJson, before: Before | None) -> Arrival | None:
    """Download the paths of `--get` and the changes to relative volumes from a finished job."""
    if before is None or not _may_have_artifacts(job):
        return None
    changes = {f"{glob.escape(volume)}/**": volume for volume in before.volumes}
    try:
        with staying_for_artifacts(job["id"]), collecting_facts() as facts:
            paths = [*before.paths, *changes]
            done, step, detail = fetch(client, job["id"], paths, Path(), before=before)
    except JobdError as error:
        if job["state"] != "succeeded" and of_error(error) == NOT_FOUND:
            return Arrival(unmatched=before.paths)
        job_id = hinted_id(client, job["id"])
        again = f"Run `jobctl job download {job_id}` to try the download again."
        error.remedy = f"{error.remedy} {again}".strip()
        return Arrival(error=error)
    sentences = [f"{capitalized(fact)}." for fact in facts]
    if is_watched():  # they would push the outcome over several lines
        for sentence in sentences:
            remark(sentence)
        sentences = []
    names = [path for path in before.paths if path not in done.unmatched]
    if changed := [volume for pattern, volume in changes.items() if pattern not in done.unmatched]:
        names.append(f"the changes to {'this folder' if '.' in changed else some_of(changed)}")
    arrived = _arrived(done, names, has_succeeded=job["state"] == "succeeded")
    unmatched = [path for path in done.unmatched if path not in changes]  # there needn't be any
    return Arrival(joined(arrived, *sentences, by=" "), unmatched, step, job=detail)


def _may_have_artifacts(job: JobJson) -> bool:
    if job.get("reason") == "cached":
        return True
    # A process also ends with this reason if it has changed a dataset, which a container can't.
    lacked_files = job.get("reason") == "files" and job["type"] == "container"
    if (job.get("reason") == "spawn" or lacked_files) and job["attempt"] == job["tasks"] == 1:
        return False  # its program has never run, as after a failed build
    return bool(job.get("started_at"))


def _arrived(done: Downloaded, names: Sequence[str], *, has_succeeded: bool) -> str:
    if not done.files:
        return ""
    files = f"{some_of(names)} ({size_text(done.size_bytes)})"
    if done.size_bytes and not done.received_bytes:
        # After a failure, your earlier files could pass for the job's results.
        return f"You already have {files}." if has_succeeded else ""
    return f"Downloaded {files}."


def before_get(paths: Sequence[str]) -> Before | None:
    """Note the local files that `--get` may replace. Call this before any file is sent."""
    if not paths:
        return None
    from jobd.files.downloads.merge import Before

    return Before(Path(), all_as_collected(paths))


def with_volumes(before: Before | None, spec: dict[str, Any]) -> Before | None:
    """Also note the local files that the changes to a spec's relative volumes may replace."""
    if spec.get("type") != "container":  # most jobs needn't load the code for files
        return before
    from jobd.files.downloads.merge import Before
    from jobd.files.local_paths import changes_of

    if volumes := list(dict.fromkeys(changes_of(spec).values())):
        before = before or Before(Path(), ())
        before.add_volumes(volumes)
    return before


def fetch(
    client: Client,
    job_id: str,
    paths: Sequence[str],
    folder: Path,
    overwrite: bool = False,
    before: Before | None = None,
    running: tuple[LiveFiles, list[str]] | None = None,
    **source: Any,
) -> Fetched:
    """Download a job's files."""
    from jobd.cli.base.transfers import transferring
    from jobd.cli.jobs.outdated_download import edits_since_sending, warn_of_edits
    from jobd.client.job_download import JobDownload
    from jobd.files.downloads.merge import FilesDiffer

    edited = edits_since_sending(client, job_id, folder)
    with transferring("files") as meter, ExitStack() as stack:
        if running:
            note("jobctl: the job is running, so a file that it is writing may be incomplete")
            source["live"] = stack.enter_context(running[0].fetched(running[1], folder, meter))
        wanted = JobDownload(
            client.persist, meter.warn, job_id, paths, progress=meter, renew=True, **source
        )
        try:
            done = wanted.write(folder, before=before, overwrite=overwrite)
        except FilesDiffer as error:
            error.remedy = (
                "Name only the files that you need, choose another folder with --to, or add "
                "--force to replace your files."
            )
            raise
    was_here = before is not None and done.size_bytes and not done.received_bytes
    if edited and done.files and not was_here:
        warn_of_edits(edited)
    if not (events := list(filter(is_event_file, wanted.written))):
        return Fetched(done, None, wanted.job)
    logs = folder / posixpath.commonpath(list(map(posixpath.dirname, events)))
    step = Advice("To open TensorBoard:", f"tensorboard --logdir {shlex.quote(str(logs))}")
    return Fetched(done, step, wanted.job)
