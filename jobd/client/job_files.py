"""The methods of both clients that upload files, and list and download the files of a job."""

from __future__ import annotations

import os
from pathlib import Path
from typing import Any, TypeVar

from actors.errors import Incomplete, InvalidInput, NotFound
from jobd.api.views.file_views import (
    FolderPage,
    FolderView,
    JobFilePage,
    JobFileView,
    ResultPage,
    ResultView,
)
from jobd.client.endpoints import Ops
from jobd.client.flow import Call, Flow, Items, Work, pages
from jobd.client.jobs import JobLike, id_of
from jobd.client.operation import Operation
from jobd.client.sent_files import sent_values
from jobd.client.verb import Verbs, listing, verb
from jobd.files.outcomes import Downloaded
from jobd.notices import report

C = TypeVar("C")


class FileVerbs(Verbs[C]):
    """The methods for the files that travel with jobs."""

    @verb
    def upload(self, path: str | os.PathLike[str]) -> Flow[str]:
        """Upload a folder or a file, and return the digest of its file set.

        You need this only to use the same files in many specs, as `files: [{"set": digest}]`.
        `submit` uploads the paths in a spec's `files` by itself. Raises InvalidInput, TooLarge.
        """
        sent = yield from sent_values({"files": [path]})
        digest: str = sent["files"][0]["set"]
        return digest

    @listing
    def results(self, job: JobLike) -> Items[ResultView]:
        """Yield a summary of the files that each task of a job has left as `artifacts`."""
        return pages(Ops.list_results(id_of(job)), ResultPage)

    @listing
    def list_files(
        self,
        job: JobLike,
        path: str = "",
        *,
        task: int = 0,
        folder: bool = False,
        attempt: int = 0,
        checkpoint: bool = False,
    ) -> Items[JobFileView]:
        """Yield the files that a job has left, or those at or below a path. Raises NotFound.

        With `folder`, these are the files of its kept folder, by default of the latest `attempt`.
        With `checkpoint`, they are those of its checkpoint.
        """
        _check_source(folder, attempt, checkpoint)
        job_id, below = id_of(job), path or None
        listed = Ops.list_job_files(job_id, path=below, task=task)
        if folder or checkpoint:
            from jobd.client.job_download import open_folder

            query: dict[str, Any] = {"path": below, "task": task, "checkpoint": checkpoint or None}
            found = yield from open_folder(job_id, attempt=attempt, **query)
            listed = Ops.list_folder_files(job_id, attempt=found["attempt"], **query)
            yield from pages(listed, JobFilePage)
            return
        try:
            yield from pages(listed, JobFilePage)
        except NotFound:
            from jobd.client.job_download import uncollected_listing

            uncollected = yield from uncollected_listing(job_id, task, below)
            if uncollected is None:
                raise
            yield from pages(uncollected, JobFilePage)

    @verb
    def folders(self, job: JobLike) -> Operation[list[FolderView]]:
        """Return the working directories that the reachable nodes keep of a job's attempts."""
        return Ops.list_job_folders(id_of(job)).into_items(FolderPage)

    @verb
    def download_files(
        self,
        job: JobLike,
        *paths: str,
        to: str | os.PathLike[str] = ".",
        task: int | None = 0,
        overwrite: bool = False,
        folder: bool = False,
        attempt: int = 0,
        checkpoint: bool = False,
    ) -> Flow[Downloaded]:
        """Download the files that a job has left, or those that match paths or glob patterns.

        Call it again to resume an interrupted download. Raises NotFound if the job left no files
        or a path matches none, and Conflict if a local file differs and `overwrite` is false.
        If you have edited a file that the job left as it was sent, your version stays.
        With `task=None`, each task of a fan-out goes into a numbered folder. If the files of some
        tasks were deleted, you get the others, and then Incomplete.

        Artifacts that could not be collected come from the job's node. With `folder`, all files
        come from its kept folder, by default of the latest `attempt`. With `checkpoint`, they come
        from its checkpoint. All three need the scope `run`.
        """
        _check_source(folder, attempt, checkpoint)

        def work(call: Call) -> Downloaded:
            from jobd.client.job_download import JobDownload

            files = JobDownload(
                call,
                report,
                id_of(job),
                paths,
                task,
                folder,
                attempt or None,
                checkpoint=checkpoint,
            )
            done = files.write(Path(to), overwrite=overwrite)
            if files.lacks_tasks:
                remedy = "To download a single task, pass `task`."
                raise Incomplete("the download lacks some tasks", remedy=remedy, result=done)
            return done

        done: Downloaded = yield Work(work)
        if done.unmatched:
            raise NotFound(f"the files of job {id_of(job)} contain no {', '.join(done.unmatched)}")
        return done


def _check_source(folder: bool, attempt: int, checkpoint: bool) -> None:
    if folder and checkpoint:
        raise InvalidInput("`folder` and `checkpoint` can't be combined")
    if attempt and not folder:
        raise InvalidInput(
            "`attempt` needs `folder=True`, because only folders are kept by attempt"
        )
