"""Read the result of a call, and download the files of its large values."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import Any

from actors.core.python.marked_json import read_marked
from actors.core.python.tags import TAG
from actors.core.python.variables import RESULT_FILES
from actors.errors import NotFound
from actors.values.tagging import untagged
from actors.values.value_files import ValueFiles
from jobd.client import Client
from jobd.client.endpoints import Ops
from jobd.client.flow import Call, Flow, Work, all_items
from jobd.client.operation import body_of
from jobd.client.output_writer import read_output


def read_result(text: bytes, name: str, files: ValueFiles | None = None) -> Any:
    """Return a result with its lists of unset fields, for a `Conversion` to decode."""
    value = read_marked(text)
    if TAG.encode() in text:
        files = files or ValueFiles()
        value = untagged(value, name, files)
        files.keep_lent()
    return value


def marked_output(client: Client, job_id: str, task: int = 0, text: bytes = b"") -> Any:
    """Return a job's output as `read_result` does. Pass its `text` if you have it already."""
    return sized_output(client, job_id, task, text)[0]


def sized_output(client: Client, job_id: str, task: int = 0, text: bytes = b"") -> tuple[Any, int]:
    """Return a job's output, and its size including its files."""
    text = text or client.run(read_output(Ops.get_output(job_id, task=task)))
    files = ValueFiles(fetch=lambda folder: client.run(_fetch(job_id, task, folder)))
    return read_result(text, f"the result of job {job_id}", files), len(text) + files.size_bytes


def _fetch(job_id: str, task: int, folder: Path) -> Flow[None]:
    for each in (yield from all_items(Ops.list_results(job_id, limit=500))):
        if each["task"] == task:
            yield Work(partial(_download, job_id, task, each["set"], folder))
            return
    raise NotFound(
        f"the files of the result of job {job_id} are no longer kept",
        remedy="submit the call again, and use `cache` to keep a result for longer",
    )


def _download(job_id: str, task: int, digest: str, folder: Path, call: Call) -> None:
    from actors.core.files.listing import select
    from actors.folders.resuming import Present
    from actors.folders.unpacking import unpack
    from jobd.files.downloads.download import fetch_chunks, fetch_listing, next_chunk

    def read(digests: object) -> Any:
        request = Ops.read_job_chunks(job_id, task=task, body={"digests": digests})
        return call(request.reading(body_of))

    entries, present = select(fetch_listing(read, digest), RESULT_FILES, ""), Present(folder)
    chunks = fetch_chunks(read, [each for e in entries for each in present.missing_pieces(e)])
    unpack(entries, folder, partial(next_chunk, chunks), present=present)
