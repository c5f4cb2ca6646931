"""Download a job's files into a folder. Files that are there already aren't downloaded again."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Sequence
from functools import partial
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
from jobd.files.downloads.mixed_downloads import Mixture
from jobd.files.downloads.received import Received
from jobd.files.downloads.sent_sets import Sent
from jobd.files.downloads.set_aside import setting_aside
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
    `inside`, they go into a subfolder of that name. Raises Conflict, Corrupt and InvalidInput.
    """

    def __init__(
        self,
        read_chunks: ReadChunks,
        digest: str,
        folder: Path,
        paths: Sequence[str] = (),
        *,
        job_id: str = "",
        inside: str = "",
        sent: Sent | None = None,
        received: Received | None = None,
        before: Before | None = None,
        overwrite: bool = False,
        renew: bool = False,
        workspace: WorkspaceDownload | None = None,
    ) -> None:
        patterns, listing = Patterns(paths or ["."]), fetch_listing(read_chunks, digest)
        wanted = [entry for entry in listing if patterns.covers(entry.path)]
        entries = select(wanted, "", inside)
        if os.name == "nt":
            check_windows_names(entries)
        self._read_chunks = read_chunks
        sent, received = sent or Sent({}, folder), received or Received(folder)
        # The job may have been sent an empty folder for its artifacts, which is no result.
        results = (
            entry
            for entry in wanted
            if entry.kind != "directory" or before is None or not sent.everything.has(entry)
        )
        self._unmatched = Patterns(paths).unmatched([entry.path for entry in results])
        taken = {entry.path for entry in select(listing, "", inside)}
        self._present = Present(folder, taken, partial(received.add, job_id=job_id))
        self._received, self._job_id, self._sent = received, job_id, sent
        self._prefix = f"{inside}/" if inside else ""
        self._workspace, self._patterns = workspace, patterns
        files = [entry for entry in entries if entry.kind != "directory"]
        self._known = {
            entry.path: entry.size_bytes
            for entry in entries
            if workspace and workspace.is_known(entry, overwrite=overwrite)
        }
        self._brought_before = [entry for entry in entries if entry.path in self._known]
        entries = [entry for entry in entries if entry.path not in self._known]
        merge = Merge(entries, self._present, sent, received, inside, before, overwrite, renew)
        earlier = {entry.path: self._last_job_of(entry.path) for entry in files}
        carried = (entry.path for entry in files if self._is_carried(entry, earlier[entry.path]))
        self._mixture = Mixture(received, job_id, earlier, carried, sent.continues)
        self._entries = sorted(merge.entries, key=lambda entry: entry.path)
        self.paths = [entry.path for entry in self._entries]
        self._unseen, self._maybe_seen, self._kept = merge.unseen, merge.maybe_seen, merge.kept
        self.notices = list(merge.notices())
        if cut_off := Links(wanted).dangling().keys() - Links(listing).dangling().keys():
            text = f"these links lead to artifacts that you didn't ask for: {some_of(cut_off)}"
            self.notices.append(Notice("link_target_not_downloaded", text, "download those too"))

    def downloads(self) -> list[FileEntry]:
        """Return the job's files that are now in the folder as downloads, old or new."""
        entries = (*self._entries, *self._brought_before)
        return [entry for entry in entries if self._received.job_of(entry.path) is not None]

    def _last_job_of(self, path: str) -> str:
        """A workspace remembers the job that made a file, even if later jobs have had it too."""
        maker = self._workspace.job_of(path) if self._workspace else ""
        return maker or self._received.last_job_of(path)

    def _is_carried(self, entry: FileEntry, other_id: str) -> bool:
        """Return whether the job may have started with a file, as an earlier job has left it."""
        if not "" < other_id < self._job_id:  # ids sort by time
            return False
        if self._workspace is not None and self._workspace.job_of(entry.path):
            return self._workspace.has_brought(entry)
        if not self._prefix and self._sent.originals.has(entry):
            return True
        is_same = entry.path not in self._present.different and self._received.job_of(entry.path)
        return bool(is_same) and self._may_have_got(entry.path, other_id)

    def _may_have_got(self, path: str, other_id: str) -> bool:
        return self._sent.may_have_got(path.removeprefix(self._prefix), other_id)

    def _is_left_over(self, path: str) -> bool:
        if path in self._present.taken or not path.startswith(self._prefix):
            return False
        if not self._patterns.covers(path.removeprefix(self._prefix)):
            return False
        return self._workspace is None or not self._workspace.is_from_earlier_run(path)

    def _claim_identical_files(self) -> None:
        """Count an earlier download as this job's if the job, or its workspace, made it too."""
        for path in (*self.paths, *self._known):
            other_id = self._received.last_job_of(path)
            if other_id in ("", self._job_id):
                continue
            if self._workspace is not None or not self._may_have_got(path, other_id):
                self._received.pass_on(path, self._job_id)

    def write(self, progress: Progress | None = None) -> Downloaded:
        """Write the files, which may add to `notices`. Raises as `unpack` does."""
        entries, present = self._entries, self._present
        missing = [piece for entry in entries for piece in present.missing_pieces(entry)]
        total = sum(size_bytes for _, size_bytes in missing)
        chunks = fetch_chunks(self._read_chunks, missing)
        skipped: list[str] = []
        with setting_aside(self._received, self._unseen, self.notices.append, self._maybe_seen):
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
            self._workspace.finish(entries, present.taken, self._patterns, self._received)
        in_workspace = self._workspace is not None
        if mixture := self._mixture.notice(self._is_left_over, in_workspace=in_workspace):
            self.notices.append(mixture)
        if carried := self._mixture.fact():
            mention(carried)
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
    chunks = dict(_read(read_chunks, [digest]))
    chunks.update(fetch_chunks(read_chunks, read_root(digest, chunks[digest]).pages))
    return read_listing(digest, chunks.__getitem__)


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
