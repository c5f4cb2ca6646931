"""`jobctl job files` and `job download`: list and fetch the files of a job."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NoReturn, TypeVar

import click

from actors.core.text.sizes import size_text
from actors.errors import Forbidden, JobdError, NotFound
from jobd.cli.base.client import Client
from jobd.cli.base.complete import JOB
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.ending import Advice, shown_id
from jobd.cli.base.failure import NOT_FOUND, USAGE, Failure
from jobd.cli.base.job_lookup import DOWNLOAD, NEWEST, look_up
from jobd.cli.base.options import cursor_option, limit_option, task_option
from jobd.cli.base.output import note, output_option, print_items, warned_codes
from jobd.cli.base.remarks import say_outcome
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.whole_lists import read_list, wants_every_item
from jobd.cli.jobs.fetching import fetch
from jobd.cli.jobs.left_files import mention_folder, mention_tensorboard
from jobd.cli.specs.job_options import with_slashes
from jobd.client.endpoints import Ops
from jobd.client.flow import all_items
from jobd.files.sizes import files_text
from jobd.notices import collecting_facts, ignoring, report

if TYPE_CHECKING:
    from jobd.cli.jobs.live_files import LiveFiles
    from jobd.client.json_views import JobFileJson, JobFilePageJson
    from jobd.files.outcomes import Downloaded

_T = TypeVar("_T")
_COLUMNS: Final[tuple[Column[JobFileJson], ...]] = (
    ("PATH", lambda item: item["path"] + ("/" if item["type"] == "folder" else "")),
    ("SIZE", lambda item: size_text(item["size_bytes"]) if item["type"] == "file" else ""),
    ("LINK TO", lambda item: item["target"]),
)
_LAYOUT: Final[Layout[JobFileJson]] = Layout(drop=("LINK TO",), empty="There are no files.")

_folder_option = click.option(
    "--folder",
    "is_kept",
    is_flag=True,
    help="Use the files in the job's working directory. This works while the job runs, and for as "
    "long as its node keeps the directory.",
)
_checkpoint_option = click.option(
    "--checkpoint", is_flag=True, help="Use the files in the job's checkpoint."
)
_attempt_option = click.option(
    "--attempt",
    type=click.IntRange(1),
    help="With --folder, the number of the attempt.  [default: the latest that has a folder]",
)


def _check_source(is_kept: bool, attempt: int | None, checkpoint: bool) -> None:
    if is_kept and checkpoint:
        raise Failure("--folder can't be combined with --checkpoint", exit_code=USAGE)
    if attempt is not None and not is_kept:
        raise Failure("--attempt works only with --folder", exit_code=USAGE)


def _while_running(
    client: Client,
    job_id: str,
    task: int | None,
    checkpoint: bool,
    read: Callable[[LiveFiles, dict[str, Any]], _T],
) -> tuple[LiveFiles, _T] | None:
    """Read a job's current files, given its spec. Return None if only stored files can be read."""
    try:
        job = client.call(Ops.get_job(job_id))
    except JobdError:  # its artifacts may have outlived its record
        return None
    if job["state"] != "running" or (task is None and job["tasks"] > 1):
        return None
    from jobd.cli.jobs.live_files import LiveFiles

    try:
        live = LiveFiles(client, job, task or 0, checkpoint)
        return live, read(live, job["spec"])
    except JobdError as error:
        if job["tasks"] == 1:  # a fan-out's task may have finished
            from jobd.client.job_download import incomplete_download

            text = f"the current files of the running job can't be read: {error.message}"
            with ignoring(job["spec"]):
                remedy = error.remedy if isinstance(error, Forbidden) else ""
                report(incomplete_download(text, remedy or "try again when the job has finished"))
        return None


@click.command()
@click.argument("reference", metavar="JOB", type=JOB)
@click.argument("path", required=False)
@_folder_option
@_checkpoint_option
@_attempt_option
@task_option
@limit_option
@cursor_option
@output_option
@pass_session
def files(
    session: Session,
    reference: str,
    path: str | None,
    is_kept: bool,
    checkpoint: bool,
    attempt: int | None,
    task: int,
    limit: int,
    cursor: str | None,
    form: str,
) -> None:
    """List the files that a job has left, or those at or below PATH.

    For a running job, this lists one folder of its working directory.
    """
    _check_source(is_kept, attempt, checkpoint)
    client, job_id = session.client, look_up(session, reference)
    running = not (attempt or cursor) and _while_running(
        client, job_id, task, checkpoint, lambda live, _: live.listing(path or "")
    )
    if running and (running[1] or is_kept or checkpoint):
        if path and not running[1]:
            raise _unwritten(job_id, [path])
        note("jobctl: the job is running, so its files may change; name a folder to look inside")
        limit = len(running[1]) if wants_every_item(form) else limit
        if len(running[1]) > limit:
            note(f"jobctl: there are {len(running[1]):,} entries; raise --limit, or give a pattern")
        body: JobFilePageJson = {"items": running[1][:limit], "next_cursor": None}
    elif is_kept or checkpoint:
        from jobd.cli.base.transfers import transferring
        from jobd.client.job_download import mention_later_runs, open_folder

        query = {"path": path or None, "task": task, "checkpoint": checkpoint or None}
        with transferring("files") as progress:
            found = client.run(open_folder(job_id, progress, attempt=attempt, **query))
        listed = Ops.list_folder_files(job_id, attempt=found["attempt"], **query)
        body = read_list(client, listed.with_query(limit=limit, cursor=cursor), form)
        if is_kept and (job := client.find(Ops.get_job(job_id))):
            with collecting_facts() as facts:
                mention_later_runs(client.call, job)
            for fact in facts:
                note(f"jobctl: {fact}")
    else:
        body = _artifacts_page(client, job_id, task, path, form, limit=limit, cursor=cursor)
    print_items(form, body, kind="file", columns=_COLUMNS, key="path", layout=_LAYOUT)
    flags = _source_flags(is_kept=is_kept, checkpoint=checkpoint)
    if task:
        flags += f" --task {task}"
    if attempt:
        flags += f" --attempt {attempt}"
    mention_tensorboard(job_id, flags, [each["path"] for each in body["items"]])
    session.mention_task(job_id)
    if not (body["items"] or is_kept or checkpoint):
        mention_folder(session.client, job_id)


def _artifacts_page(
    client: Client, job_id: str, task: int, path: str | None, form: str, **page: Any
) -> JobFilePageJson:
    """List a task's artifacts, even if they are only in its kept folder."""
    try:
        return read_list(
            client, Ops.list_job_files(job_id, path=path, task=task).with_query(**page), form
        )
    except NotFound:
        from jobd.client.job_download import uncollected_listing

        uncollected = client.run(uncollected_listing(job_id, task, path or None))
        if uncollected is None:
            raise
        note("jobctl: the artifacts weren't collected, so this list comes from the job's node")
        return read_list(client, uncollected.with_query(**page), form)


@click.command()
@click.argument("reference", metavar="JOB", type=JOB)
@click.argument("paths", metavar="[PATH]…", nargs=-1, callback=with_slashes)
@click.option(
    "--to",
    "folder",
    type=click.Path(file_okay=False, path_type=Path),
    default=".",
    help="The folder to write to.  [default: the current folder]",
)
@click.option(
    "--task",
    type=click.IntRange(min=0),
    help="Download only this task's files.  [default: all, each task into a numbered folder]",
)
@_folder_option
@_checkpoint_option
@_attempt_option
@click.option("--force", is_flag=True, help="Replace your own files too, not only downloads.")
@pass_session
def download(
    session: Session,
    reference: str,
    paths: tuple[str, ...],
    folder: Path,
    task: int | None,
    is_kept: bool,
    checkpoint: bool,
    attempt: int | None,
    force: bool,
) -> None:
    """Download a job's artifacts, its kept folder (--folder) or its checkpoint (--checkpoint).

    A PATH is a file, a folder or a glob pattern. Without one, all files are downloaded. If a
    download is interrupted, run the same command again to resume it. Artifacts that could not be
    collected come from the job's node.

    For a running job, you get the files as they are now, and the job keeps running. This needs
    `tar` in the job and twice the files' size on your disk, and can't be resumed.

    If you have edited a file since you sent it, and the job didn't change that file, your version
    is kept, even with --force.
    """
    _check_source(is_kept, attempt, checkpoint)
    job_id = look_up(session, reference, NEWEST if is_kept or checkpoint else DOWNLOAD)

    def matches(live: LiveFiles, spec: dict[str, Any]) -> list[str]:
        from jobd.files.local_paths import artifact_paths

        patterns = paths or (["."] if is_kept or checkpoint else artifact_paths(spec))
        return live.matching(patterns) if patterns else []

    running = None if attempt else _while_running(session.client, job_id, task, checkpoint, matches)
    if running and not running[1]:
        if is_kept or checkpoint:
            raise _unwritten(job_id, paths)
        note("jobctl: the running attempt has no such artifacts yet in its working directory")
        running = None  # an earlier attempt may have left them
    with collecting_facts() as facts:
        done, step, _ = fetch(
            session.client,
            job_id,
            paths,
            folder,
            force,
            running=running,
            task=task,
            is_kept=is_kept,
            attempt=attempt,
            checkpoint=checkpoint,
        )
    _confirm(done, folder, facts, step)
    flag = _source_flags(is_kept=is_kept, checkpoint=checkpoint)
    if done.unmatched:
        _reject_unmatched(session.client, job_id, done.unmatched, flag)
    if not (done.files or running or flag):
        _check_artifacts(session.client, job_id, task)
    if is_kept and not done.files:
        _explain_empty_folder(session.client, job_id)
    _reject_deleted_tasks()


def _reject_deleted_tasks() -> None:
    if "task_files_deleted" in warned_codes():
        remedy = "To download a single task, add --task."
        raise Failure("the download lacks some tasks", remedy=remedy, exit_code=NOT_FOUND)


def _explain_empty_folder(client: Client, job_id: str) -> None:
    """After a restore, nothing says whether a forgotten job ran in a workspace."""
    if client.find(Ops.get_job(job_id)) is None:
        note(
            "jobctl: the job's own folder has no files; if the job ran in a workspace, they are "
            "there, and `jobctl job download JOB --folder` gets them through any other run of it"
        )


def _confirm(done: Downloaded, folder: Path, facts: list[str], step: Advice | None) -> None:
    if done.files:
        amount = files_text(done.files, done.size_bytes)
        facts = [f"downloaded {amount} to {folder.absolute()}", *facts]
    if facts:
        say_outcome(f"jobctl: {'; '.join(facts)}")
    if step:
        note(f"jobctl: {step.text}", *step.command_lines)


def _reject_unmatched(client: Client, job_id: str, paths: Sequence[str], flag: str) -> NoReturn:
    if not flag:
        mention_folder(client, job_id)
    raise Failure(
        f"the files of job {job_id} contain no {', '.join(paths)}",
        remedy=f"`jobctl job files {job_id}{flag}` lists them.",
        exit_code=NOT_FOUND,
    )


def _check_artifacts(client: Client, job_id: str, task: int | None) -> None:
    """Say if a job's artifacts are empty. That is an error unless the job has succeeded."""
    results = client.run(all_items(Ops.list_results(job_id, limit=500)))
    if not any(each["files"] for each in results if task in (None, each["task"])):
        job = client.call(Ops.get_job(job_id))
        mention_folder(client, job_id)
        if job["state"] != "succeeded":
            raise NotFound(f"job {job_id} has left no artifacts ({job['sentence']})")
        note(f"jobctl: job {shown_id(job_id)} has left no artifacts")


def _unwritten(job_id: str, paths: Sequence[str]) -> NotFound:
    return NotFound(
        f"job {job_id} is running, and has written no {', '.join(paths) or 'files'} there yet",
        remedy=f"`jobctl job files {job_id}` lists its working directory.",
    )


def _source_flags(*, is_kept: bool, checkpoint: bool) -> str:
    """Return the flags with which a suggested command reaches the same files."""
    flags = " --folder" if is_kept else ""
    if checkpoint:
        flags += " --checkpoint"
    return flags
