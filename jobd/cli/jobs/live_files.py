"""Read the files of a running job, through commands in the job, as the UI does.

Its node lists one folder at a time. The contents come from `tar` through a tunnel, and become a
file set in a temporary file, so that the usual rules of a download apply to them.
"""

from __future__ import annotations

import asyncio
import os
import posixpath
import tempfile
import threading
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, contextmanager, suppress
from functools import partial
from pathlib import Path
from typing import IO, TYPE_CHECKING, Any, Final
from urllib.parse import quote

from actors import limits
from actors.core.files.bundle import bundle
from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.patterns import Patterns, names_of
from actors.errors import Conflict, InvalidInput, NotFound, ReadOnly
from actors.folders.archives import pack_tar
from actors.folders.packing import Packed, dangling_links
from actors.model.job_files import FileSource
from actors.model.notice import Notice
from jobd.cli.base.client import Client
from jobd.client.endpoints import Ops
from jobd.client.job_download import incomplete_download, skipped_file
from jobd.client.lasting_folder import has_lasting_folder
from jobd.client.task_chunks import TaskFiles
from jobd.files.transfer import Progress, in_thread
from jobd.notices import ignoring, report

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson, JobFileJson


_COMPLAINT_BYTES: Final = 64 * 1024
_OF_KERNEL: Final = frozenset({"./proc", "./sys"})  # tar can't read these
_CHANGED: Final = 1  # the exit code of tar if a file has changed while it was being read


class LiveFiles:
    """The working directory of a running task, or its checkpoint. Methods raise JobdError."""

    def __init__(self, client: Client, job: JobDetailJson, task: int, checkpoint: bool) -> None:
        self._client, self._job, self._task, self._checkpoint = client, job, task, checkpoint
        if checkpoint and has_lasting_folder(job["spec"]):
            self._checkpoint = bool(self._items(""))  # or else its folder is its checkpoint

    def listing(self, path: str) -> list[JobFileJson]:
        """Return the entries of a folder, or those that match a pattern."""
        found = list(self._matches(Patterns([path]), ())) if names_of(path) else self._items("")
        is_folder = [(e["type"], e["path"]) for e in found] == [
            ("folder", posixpath.normpath(path))
        ]
        return (is_folder and self._items(found[0]["path"])) or found

    def matching(self, patterns: Sequence[str]) -> list[str]:
        """Return the topmost matches, without the job's secrets and datasets."""
        hidden = () if self._checkpoint else list(_borrowed(self._job["spec"]))
        return [each["path"] for each in self._matches(Patterns(patterns), hidden)]

    def _matches(
        self, patterns: Patterns, hidden: Sequence[str], top: str = ""
    ) -> Iterator[JobFileJson]:
        for item in self._items(top):
            if (path := item["path"]) in hidden:
                continue
            if patterns.covers(path) and not any(each.startswith(f"{path}/") for each in hidden):
                yield item
            elif item["type"] == "folder" and patterns.may_cover_inside(path):
                yield from self._matches(patterns, hidden, path)

    def _items(self, folder: str) -> list[JobFileJson]:
        query = {"task": self._task, "path": folder, "checkpoint": self._checkpoint or None}
        with suppress(NotFound):  # the job may have deleted it
            page = self._client.call(Ops.list_live_folder(self._job["id"], **query))
            if page["truncated"]:
                text = f"only a part of {folder or '.'} was searched (LIVE_LISTING_BYTES)"
                self._report(
                    incomplete_download(text, "name the whole folder instead of a pattern")
                )
            return list(page["entries"])
        return []

    @contextmanager
    def fetched(self, paths: list[str], folder: Path, progress: Progress) -> Iterator[TaskFiles]:
        """Give files and whole folders as a set. They wait on the disk of `folder`, not in /tmp."""
        with ExitStack() as stack:
            try:
                folder.mkdir(parents=True, exist_ok=True)
                spool = stack.enter_context(tempfile.TemporaryFile(dir=folder))
                files = self._fetch(paths, spool, progress)
            except OSError as error:
                raise ReadOnly(f"can't write to {folder}: {error.strerror}") from None
            yield files

    def _fetch(self, paths: list[str], spool: IO[bytes], progress: Progress) -> TaskFiles:
        places: dict[str, tuple[int, int]] = {}
        lock = threading.Lock()

        def store(digest: str, data: bytes) -> None:
            if digest not in places:
                places[digest] = spool.tell(), spool.write(data)

        def read(digest: str) -> bytes:
            with lock:
                start, size_bytes = places[digest]
                spool.seek(start)
                return spool.read(size_bytes)

        packed = Packed([], [], {})
        for words in _batches(paths):
            pack = partial(
                pack_tar,
                store=store,
                progress=lambda _: progress("reading", spool.tell(), 0),
                strict=False,
            )
            packed = packed.overlaid(self._archived(words, pack))
        for chunk in packed.listing.items():
            store(*chunk)
        spool.flush()
        for path, reason in (*packed.skipped, *dangling_links(packed)):
            self._report(skipped_file(f"{path}: {reason}"))
        return TaskFiles(
            self._task, packed.summary.digest, [], lambda all_: bundle((d, read(d)) for d in all_)
        )

    def _archived(self, words: list[str], pack: Callable[[IO[bytes]], Packed]) -> Packed:
        source, sink = os.pipe()
        running = in_thread(lambda: asyncio.run(self._tar(words, sink)))
        try:
            with open(source, "rb") as archive:  # noqa: PTH123 - a descriptor
                packed = pack(archive)
        except InvalidInput:  # the archive is incomplete, and the command knows why
            with suppress(OSError):
                if complaint := running.result():
                    raise _unreadable(complaint, words) from None
            raise
        if complaint := running.result():
            text = f"some files may be incomplete: {complaint}"
            self._report(incomplete_download(text, "download them again"))
        return packed

    def _report(self, notice: Notice) -> None:
        with ignoring(self._job["spec"]):
            report(notice)

    async def _tar(self, words: list[str], sink: int) -> str:
        """Write an archive to a descriptor, close that, and return the warnings of tar."""
        with open(sink, "wb") as archive:
            from jobd.client.tunnels import open_tunnel
            from jobd.tunnel.command_output import collect_output

            script = 'exec tar -cf - "$@"'
            if self._checkpoint:
                script = f'cd "$JOBD_CHECKPOINT" && {script}'
            command = ("sh", "-c", script, "sh", *words)
            tunnel = Ops.exec_in_job(self._job["id"], command=command, task=self._task)
            async with open_tunnel(self._client.nodes, tunnel) as shell:
                output = await collect_output(shell, _COMPLAINT_BYTES, archive.write)
        if output.code > _CHANGED:
            raise _unreadable(output.complaint or f"exit code {output.code}", words)
        return output.complaint if output.code else ""


def _unreadable(complaint: str, words: Sequence[str]) -> Conflict:
    remedy = "Try again, and check that the job can read the files and run tar."
    if _OF_KERNEL.issubset(words):
        remedy = "The job works in /, which includes /proc and /sys. Name the paths that you need."
    return Conflict(
        f"the job can't send its files, so nothing was written: {complaint}", remedy=remedy
    )


def _borrowed(spec: dict[str, Any]) -> Iterator[str]:
    """Yield the paths of a written spec's secrets, and of the datasets that it only reads."""
    for each in spec.get("files", ()):
        given = {key: each[key] for key in ("secret", "dataset", "target") if key in each}
        source = FileSource(**given)
        if source.secret or (source.dataset and not each.get("copy")):
            path = source.secret_path if source.secret else posixpath.normpath(source.folder)
            yield path.removeprefix(f"/{CONTAINER_WORK}/")


def _batches(paths: list[str]) -> Iterator[list[str]]:
    """Yield lists of arguments that each fit into the URL of a command."""
    words: list[str] = []
    room = most = limits.SHELL_COMMAND_BYTES - 200  # the script takes the rest
    for word in (f"./{path}" for path in paths):
        size = len(f"&command={quote(word, safe='')}")
        if words and size > room:
            yield words
            words, room = [], most
        words.append(word)
        room -= size
    yield words
