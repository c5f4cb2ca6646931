"""The methods of both clients that upload files, and list and download the files of a job."""

from __future__ import annotations

import logging
import os
from collections.abc import Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final, TypeVar

from actors.errors import NotFound
from jobd.api.jobs.job_files import JobFilePage, JobFileView, ResultPage, ResultView
from jobd.client.flow import Call, Flow, Items, Work, pages
from jobd.client.jobs import JobLike, id_of
from jobd.client.json_value import json_of
from jobd.client.operation import body_of, read, reads_as
from jobd.client.sent_files import sent_values
from jobd.client.verb import Verbs, listing, verb
from jobd.files.download import Download, Downloaded
from jobd.files.received import Received
from jobd.files.sent_sets import Sent

C = TypeVar("C")

_log: Final = logging.getLogger("jobd.client")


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
        return pages("list_results", ResultPage, params={"id": id_of(job)})

    @listing
    def list_files(self, job: JobLike, path: str = "", *, task: int = 0) -> Items[JobFileView]:
        """Yield the files that a job has left, or those at or below a path. Raises NotFound."""
        query = {"path": path, "task": task}
        return pages("list_job_files", JobFilePage, params={"id": id_of(job)}, query=query)

    @verb
    def download_files(
        self,
        job: JobLike,
        *paths: str,
        to: str | os.PathLike[str] = ".",
        task: int = 0,
        overwrite: bool = False,
    ) -> Flow[Downloaded]:
        """Download the files that a job has left, or those that match paths or glob patterns.

        Call it again to resume an interrupted download. Raises NotFound if the job left no files
        or a path matches none, and Conflict if a local file differs and `overwrite` is false.
        If you have edited a file that the job left as it was sent, your version stays.
        """
        params = {"id": id_of(job)}
        result = yield from _result_of(params, task)
        spec = yield from _spec_of(params)

        def work(call: Call) -> Downloaded:
            chunks = partial(_read_chunks, call, params, task)
            sent = Sent(spec, folder := Path(to), partial(_read_listing_chunk, call))
            with Received(folder) as received:
                download = Download(
                    chunks,
                    result.set,
                    folder,
                    paths,
                    sent=sent,
                    received=received,
                    overwrite=overwrite,
                )
                done = download.write()
            for warning in download.warnings:
                _log.warning("%s", warning)
            for skipped in result.skipped:
                _log.warning("the node could not keep %s", skipped)
            return done

        done: Downloaded = yield Work(work)
        if done.unmatched:
            raise NotFound(f"the files of job {id_of(job)} contain no {', '.join(done.unmatched)}")
        return done


def _spec_of(params: dict[str, str]) -> Flow[dict[str, Any] | None]:
    """Return a job's spec, or None if its artifacts have outlived its record."""
    try:
        job: dict[str, Any] = yield read("get_job", reads_as(dict[str, Any]), params=params)
    except NotFound:
        return None
    spec: dict[str, Any] = job["spec"]
    return spec


def _result_of(params: dict[str, str], task: int) -> Flow[ResultView]:
    """Return the summary of a task's files. Raises NotFound with the node's explanation."""
    yield read("list_job_files", body_of, params=params, query={"task": task, "limit": 1})
    cursor = None
    while True:
        query = {"cursor": cursor, "limit": 500}
        page: ResultPage = yield read(
            "list_results", reads_as(ResultPage), params=params, query=query
        )
        for result in page.items:
            if result.task == task:
                return result
        if (cursor := page.next_cursor) is None:
            raise NotFound(f"the files of job {params['id']} have just been deleted")


def _read_chunks(call: Call, params: dict[str, str], task: int, digests: Sequence[str]) -> bytes:
    body = json_of({"digests": digests})
    data: bytes = call(
        read("read_job_chunks", body_of, params=params, query={"task": task}, body=body)
    )
    return data


def _read_listing_chunk(call: Call, digest: str, chunk: str) -> bytes:
    params = {"digest": digest, "chunk": chunk}
    data: bytes = call(read("get_listing_chunk", body_of, params=params))
    return data
