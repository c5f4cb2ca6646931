"""`jobctl job files` and `job download`: list and fetch the files that a job has left."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import closing
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from actors.core.text.sizes import size_text
from jobd.cli.base.client import Client
from jobd.cli.base.complete import JOB
from jobd.cli.base.failure import NOT_FOUND, Failure
from jobd.cli.base.options import cursor_option, limit_option
from jobd.cli.base.output import Column, note, output_option, print_items
from jobd.cli.base.session import Session, pass_session
from jobd.cli.jobs.job_results import task_option
from jobd.cli.jobs.leaving import staying_for_results
from jobd.cli.specs.job_spec import with_slashes
from jobd.files.sizes import files_text

if TYPE_CHECKING:
    from jobd.files.download import Download, Downloaded
    from jobd.files.merge import Before

_MERGES: Final = 3  # tries of `--get`, if local files change while they are being downloaded
_COLUMNS: Final[tuple[Column, ...]] = (
    ("PATH", lambda item: item["path"] + ("/" if item["type"] == "folder" else "")),
    ("SIZE", lambda item: size_text(item["size_bytes"]) if item["type"] == "file" else ""),
    ("LINK TO", lambda item: item["target"]),
)


@click.command()
@click.argument("reference", metavar="JOB", type=JOB)
@click.argument("path", required=False)
@task_option
@limit_option
@cursor_option
@output_option
@pass_session
def files(
    session: Session,
    reference: str,
    path: str | None,
    task: int,
    limit: int,
    cursor: str | None,
    form: str,
) -> None:
    """List the files that a job has left, or those at or below PATH."""
    query = {"path": path, "task": task, "limit": limit, "cursor": cursor}
    body = session.client.read(f"/jobs/{session.job_id(reference)}/files", query).json
    print_items(form, body, kind="file", columns=_COLUMNS, key="path")
    if body["next_cursor"] and form in ("table", "wide"):
        note(f"jobctl: there are more results; continue with --cursor {body['next_cursor']}")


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
@click.option("--force", is_flag=True, help="Replace local files whose contents differ.")
@pass_session
def download(
    session: Session,
    reference: str,
    paths: tuple[str, ...],
    folder: Path,
    task: int | None,
    force: bool,
) -> None:
    """Download the files that a job has left as artifacts.

    A PATH is a file, a folder or a glob pattern. Without one, all files are downloaded. If a
    download is interrupted, run the same command again to resume it.

    If you have edited a file that the job left as it was sent, your version stays, even with
    --force.
    """
    job_id = session.job_id(reference)
    unmatched = fetch_files(session.client, job_id, paths, folder, task=task, overwrite=force)
    if unmatched:
        raise Failure(
            f"the files of job {job_id} contain no {', '.join(unmatched)}",
            remedy=f"`jobctl job files {job_id}` lists them.",
            exit_code=NOT_FOUND,
        )


def before_get(paths: Sequence[str]) -> Before | None:
    """Note the local files that `--get` may replace. Call this before any file is sent."""
    if not paths:
        return None
    from jobd.files.merge import Before

    return Before(Path(), paths)


def get_after_end(client: Client, job: dict[str, Any], before: Before | None) -> None:
    """Download what `--get` names from a job that has finished. Raises Failure.

    If the job failed, a failure of the download is only reported, so the job's exit code is kept.
    """
    if before is None or not job["started_at"]:
        return
    again = f"Run `jobctl job download {job['id']}` to try the download again."
    try:
        with staying_for_results(client, job["id"]):
            unmatched = fetch_files(client, job["id"], before.paths, Path(), before=before)
    except Failure as failure:
        failure.remedy = f"{failure.remedy} {again}".strip()
        if job["state"] == "succeeded":
            raise
        note(
            f"jobctl: {failure.cause}", *([] if failure.exit_code == NOT_FOUND else [f"  {again}"])
        )
    else:
        for path in unmatched:
            note(f"jobctl: warning: the job left no file that matches {path!r}")


def fetch_files(
    client: Client,
    job_id: str,
    paths: Sequence[str],
    folder: Path,
    *,
    task: int | None = None,
    before: Before | None = None,
    overwrite: bool = False,
) -> list[str]:
    """Download a job's files, and return the paths that matched nothing. Raises Failure."""
    from jobd.cli.base.transfers import HttpTransfers, transferring
    from jobd.files.download import Download
    from jobd.files.received import Received
    from jobd.files.sent_sets import Sent

    results = [each for each in _results(client, job_id) if task in (None, each["task"])]
    if not results:  # the node knows why there are none
        client.get(f"/jobs/{job_id}/files", task=task, limit=1)
    job = client.find(f"/jobs/{job_id}")
    is_fan_out = job["tasks"] > 1 if job else any(result["task"] for result in results)
    is_numbered = task is None and is_fan_out
    transfers, received = HttpTransfers(client), Received(folder)
    sent = Sent(job and job["spec"], folder, transfers.read_listing_chunk)

    def plan(result: dict[str, Any]) -> Download:
        return Download(
            partial(transfers.read_chunks, job_id, result["task"]),
            result["set"],
            folder,
            paths,
            inside=str(result["task"]) if is_numbered else "",
            sent=sent,
            received=received,
            before=before,
            overwrite=overwrite,
        )

    with closing(client), transferring("files"):
        downloads = _planned(plan, results)
    done = []
    with closing(client), received:
        for result, planned in zip(results, downloads, strict=True):
            done.append(_write(planned, partial(plan, result), 1 if before is None else _MERGES))
            for skipped in result["skipped"]:
                note(f"jobctl: warning: the node could not keep {skipped}")
    if count := sum(each.files for each in done):
        amount = files_text(count, sum(each.size_bytes for each in done))
        note(f"jobctl: downloaded {amount} to {folder.absolute()}")
    return [path for path in paths if all(path in each.unmatched for each in done)]


def _planned(
    plan: Callable[[dict[str, Any]], Download], results: list[dict[str, Any]]
) -> list[Download]:
    """Compare the files of all tasks with the folder, before any of them is written."""
    from jobd.files.merge import FilesDiffer

    try:
        return [plan(result) for result in results]
    except FilesDiffer as error:
        remedy = "Add --force to replace local files, or choose another folder with --to."
        raise FilesDiffer(error.message, remedy=remedy) from None


def _write(planned: Download, plan_again: Callable[[], Download], tries: int) -> Downloaded:
    from actors.folders.unpacking import ChangedMeanwhile
    from jobd.cli.base.transfers import transferring

    with transferring("files") as progress:
        while True:
            for warning in planned.warnings:
                note(f"jobctl: warning: {warning}")
            try:
                return planned.write(progress)
            except ChangedMeanwhile:
                if not (tries := tries - 1):
                    raise
            planned = plan_again()


def _results(client: Client, job_id: str) -> list[dict[str, Any]]:
    results: list[dict[str, Any]] = []
    query = {"limit": 500, "consistency": "linearizable"}
    while True:
        page = client.wait(f"/jobs/{job_id}/results", **query)
        results += page["items"]
        if not page["next_cursor"]:
            return results
        query["cursor"] = page["next_cursor"]
