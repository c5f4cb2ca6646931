"""Download a job's files into a folder. Files that are there already aren't downloaded again."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import filterfalse
from pathlib import Path
from typing import Final

from actors import limits
from actors.core.files.bundle import HEADER_BYTES, Chunk, unbundle
from actors.core.files.links import Links
from actors.core.files.listing import FileEntry, read_listing, read_root, select
from actors.core.files.patterns import Patterns
from actors.errors import Corrupt
from actors.folders.resuming import Present
from actors.folders.unpacking import ChangedMeanwhile, check_windows_names, unpack
from actors.model.notice import Notice
from jobd.files.downloads.merge import Before, Merge
from jobd.files.downloads.received import Origin, Received
from jobd.files.downloads.replaced_runs import (
    Success,
    jobs_replaced_at,
    rest_of_replaced_runs,
    without_deleted,
)
from jobd.files.downloads.sent_sets import Sent
from jobd.files.downloads.set_aside import move_aside, setting_aside
from jobd.files.outcomes import Downloaded
from jobd.files.sizes import some_of
from jobd.files.transfer import Progress, counting, overlapped
from jobd.files.workspaces.workspace_downloads import WorkspaceDownload
from jobd.notices import mention

ReadChunks = Callable[[Sequence[str]], bytes]  # returns a bundle; safe to call from any thread
Piece = tuple[str, int]  # the digest and the size of a chunk

_CHUNKS_IN_REQUEST: Final = 4096


class Download:
    """The download of the files of a set that match `paths`, or of all of them, into a folder.

    Creating it compares them with the folder by the rules of `merge`, and writes nothing. With
    `inside`, they go into a subfolder of that name. With a `success`, they take the place of an
    earlier run by the rules of `replaced_runs`. Raises Conflict, Corrupt and InvalidInput.
    """

    def __init__(
        self,
        read_chunks: ReadChunks,
        digest: str,
        folder: Path,
        paths: Sequence[str] = (),
        *,
        job_id: str = "",
        workspace_id: str = "",
        inside: str = "",
        sent: Sent | None = None,
        received: Received | None = None,
        before: Before | None = None,
        overwrite: bool = False,
        renew: bool = False,
        is_checkpoint: bool = False,
        workspace: WorkspaceDownload | None = None,
        success: Success | None = None,
    ) -> None:
        patterns, listing = Patterns(paths or ["."]), fetch_listing(read_chunks, digest)
        wanted = [entry for entry in listing if patterns.covers(entry.path)]
        entries = select(wanted, "", inside)
        if os.name == "nt":
            check_windows_names(entries)
        self._read_chunks = read_chunks
        self._at_own_paths = {} if is_checkpoint else {entry.path: entry for entry in entries}
        sent, received = sent or Sent({}, folder), received or Received(folder)
        # The job may have been sent an empty folder for its artifacts, which is no result.
        results = (
            entry
            for entry in wanted
            if entry.kind != "directory" or before is None or not sent.everything.has(entry)
        )
        self._unmatched = Patterns(paths).unmatched([entry.path for entry in results])
        self._listed = {entry.path for entry in select(listing, "", inside)}
        self._present = Present(folder, self._listed, self._note_written)
        self._received, self._job = received, Origin(job_id, workspace_id)
        self._workspace, self._patterns = workspace, patterns
        self._success, self._inside, self._sent = success, inside, sent
        self._known = {
            entry.path: entry.size_bytes
            for entry in entries
            if workspace and workspace.is_known(entry, overwrite=overwrite)
        }
        entries = [entry for entry in entries if entry.path not in self._known]
        merge = Merge(entries, self._present, sent, received, inside, before, overwrite, renew)
        self._replaced_jobs = jobs_replaced_at(received, self._present.different)
        self._entries = sorted(merge.entries, key=lambda entry: entry.path)
        self.paths = [entry.path for entry in self._entries]
        self._unseen, self._kept = merge.unseen, merge.kept
        self.notices = list(merge.notices())
        if cut_off := Links(wanted).dangling().keys() - Links(listing).dangling().keys():
            text = f"these links lead to artifacts that you didn't ask for: {some_of(cut_off)}"
            self.notices.append(Notice("link_target_not_downloaded", text, "download those too"))

    def downloads(self) -> list[FileEntry]:
        """Return the job's files that are now in the folder as downloads, old or new."""
        paths = self._at_own_paths.keys() & {*self.paths, *self._known}
        return [self._at_own_paths[p] for p in paths if self._received.job_of(p) is not None]

    def _note_written(self, path: str) -> None:
        self._received.add(path, *self._job, replaced_jobs=self._replaced_jobs.get(path, ()))
        if path in self._at_own_paths:
            self._received.describe(self._at_own_paths[path])

    def _claim_identical_files(self) -> None:
        """Count an earlier download as part of this job's run if the job has the same file."""
        for path in (*self.paths, *self._known):
            if self._received.run_of(path) in ("", self._job.job_id):
                continue
            in_job, maker = path.removeprefix(f"{self._inside}/"), self._received.last_job_of(path)
            is_carried = self._workspace is None and self._sent.may_have_got(in_job, maker)
            self._received.pass_on(path, self._job, is_carried=is_carried)

    def _move_replaced_runs(self, success: Success, place: str) -> None:
        received, job, listed = self._received, self._job, self._listed
        rest: set[str] = set()
        for folder in success.whole_folders(self._patterns):
            local_folder = f"{self._inside}/{folder}".strip("/")
            rest.update(rest_of_replaced_runs(received, job.job_id, local_folder, listed))
        in_reach = sorted(filter(self._is_in_reach, filterfalse(self._sent.had_in_volume, rest)))
        going = list(without_deleted(in_reach, received, job, success))
        move_aside(received, going, place)
        for path in going:  # if you had deleted it already, the workspace has followed suit
            if received.version_of(path) is None:
                received.forget(path)
        for path in (*self.paths, *self._known):
            received.settle(path)

    def _is_in_reach(self, path: str) -> bool:
        """Return False if a link of yours has taken the place of a folder around a path."""
        return not self._present.obstacle(FileEntry(path.rpartition("/")[0], "directory"))

    def missing_pieces(self) -> list[Piece]:
        """Return the chunks that writing needs, in its order."""
        return [piece for entry in self._entries for piece in self._present.missing_pieces(entry)]

    def write(self, progress: Progress | None = None) -> Downloaded:
        """Write the files, which may add to `notices`. Raises as `unpack` does."""
        entries, present, missing = self._entries, self._present, self.missing_pieces()
        total = sum(size_bytes for _, size_bytes in missing)
        chunks = fetch_chunks(self._read_chunks, missing)
        skipped: list[str] = []
        with setting_aside(self._received, self._unseen) as place:
            unpack(
                entries,
                present.directory,
                partial(next_chunk, chunks),
                overwrite=True,
                progress=counting(progress, "receiving", total),
                present=present,
                skip_link=skipped.append,
            )
        self._claim_identical_files()
        if self._workspace is not None:
            identical = self._at_own_paths.keys() & present.complete
            self._workspace.note_identical(self._at_own_paths[path] for path in sorted(identical))
        if self._success is not None:
            self._move_replaced_runs(self._success, place)
        if skipped:
            text = f"left out symbolic links that can't be created here: {some_of(skipped)}"
            remedy = "They need a file system that has links, and Developer Mode on Windows"
            self.notices.append(Notice("link_not_created", text, remedy))
        if self._kept:
            mention(f"kept your changes to files that the job didn't change: {some_of(self._kept)}")
        return Downloaded(
            files=sum(entry.kind != "directory" for entry in entries)
            - len(skipped)
            + len(self._known),
            size_bytes=sum(entry.size_bytes for entry in entries) + sum(self._known.values()),
            received_bytes=total,
            unmatched=self._unmatched,
        )


def write_replanning(
    planned: Download,
    plan_again: Callable[[], Download],
    tries: int,
    warn: Callable[[Notice], object],
    progress: Progress | None = None,
) -> Downloaded:
    """Write a download and pass on its notices. If a local file changes, plan it again."""

    def pass_on() -> None:
        while planned.notices:
            warn(planned.notices.pop(0))

    pass_on()
    try:
        return planned.write(progress)
    except ChangedMeanwhile:
        if tries == 1:
            raise
    finally:
        pass_on()
    return write_replanning(plan_again(), plan_again, tries - 1, warn, progress)


def fetch_listing(read_chunks: ReadChunks, digest: str) -> list[FileEntry]:
    """Return the entries of a set. Raises Corrupt, InvalidInput."""
    return read_listing(digest, listing_chunks(read_chunks, digest).__getitem__)


def listing_chunks(read_chunks: ReadChunks, digest: str) -> dict[str, bytes]:
    """Return the root and the pages of a set. Raises Corrupt, InvalidInput."""
    chunks = dict(_read(read_chunks, [digest]))
    chunks.update(fetch_chunks(read_chunks, read_root(digest, chunks[digest]).pages))
    return chunks


def next_chunk(chunks: Iterator[Chunk], digest: str) -> bytes:
    """Return the next result of `fetch_chunks`, which must be the chunk with this digest."""
    verified, data = next(chunks)
    assert verified == digest, "chunks are fetched in the order in which they are written"
    return data


def fetch_chunks(read_chunks: ReadChunks, pieces: Sequence[Piece]) -> Iterator[Chunk]:
    """Yield verified chunks in the order of `pieces`."""
    for chunks in overlapped(lambda wanted: _read(read_chunks, wanted), _requests(pieces)):
        yield from chunks


def _requests(pieces: Sequence[Piece]) -> Iterator[list[str]]:
    """Divide chunks into groups whose bundles each fit into a response."""
    wanted: list[str] = []
    room = limits.BODY_BYTES
    for digest, size_bytes in pieces:
        if room < HEADER_BYTES + size_bytes or len(wanted) == _CHUNKS_IN_REQUEST:
            yield wanted
            wanted, room = [], limits.BODY_BYTES
        wanted.append(digest)
        room -= HEADER_BYTES + size_bytes
    if wanted:
        yield wanted


def _read(read_chunks: ReadChunks, wanted: list[str]) -> list[Chunk]:
    """Return all of these chunks, although a node may answer with only the first few, or none."""
    chunks: list[Chunk] = []
    while left := wanted[len(chunks) :]:
        more = unbundle(read_chunks(left))
        if [digest for digest, _ in more] != left[: len(more)]:
            raise Corrupt("the node sent chunks that were not requested")
        chunks += more
    return chunks
