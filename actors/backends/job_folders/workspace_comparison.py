"""Compare the files in a workspace with the user's. No step follows a link."""

from __future__ import annotations

from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path

from msgspec.structs import replace

from actors.backends.job_folders.sent_files import Stamp, read_sent, stamp_at
from actors.core.disk.workspace_paths import last_deletion_ms
from actors.core.files.listing import check_path
from actors.core.files.work_port import DIGESTS, FILES, Check
from actors.core.files.workspace_conflicts import OutOfTime, differs_by_stamp
from actors.core.files.workspace_update import contents_in
from actors.errors import InvalidInput
from actors.folders.known_digests import KnownDigests
from actors.folders.packing import pack
from actors.folders.walking import walk
from actors.model.workspace_files import AskedFile, HeldFile, There
from actors.system.replace_file import replace_file


class _Mismatch(Exception):
    pass


def stamp_text(stamp: Stamp | None) -> str:
    """Return a file's stamp as clients get it."""
    return f"{stamp.size_bytes}@{stamp.modified_ns}" if stamp else "missing"


class Comparison:
    """Reads the workspace in `folder`, in which a job may be running."""

    def __init__(self, folder: Path, check: Check) -> None:
        self._top, self._check = folder / FILES, check
        self._sent = read_sent(folder)
        self._digests = KnownDigests(folder / DIGESTS)

    def answers(self, questions: Iterable[AskedFile]) -> dict[str, HeldFile]:
        """Return what the workspace has at each path. Raises InvalidInput."""
        held: dict[str, HeldFile] = {}
        undecided: list[AskedFile] = []
        with suppress(OutOfTime):
            for asked in questions:
                self._check()
                check_path(asked.path)
                with suppress(OSError):  # a job has just changed the path, or has locked us out
                    answer = held[asked.path] = self._by_stamp(asked)
                    if asked.chunks is not None and answer.differs is None:
                        undecided.append(asked)
            for asked in sorted(undecided, key=lambda asked: asked.size_bytes):
                with suppress(InvalidInput):  # a job is writing the file
                    differs = not self._has_contents(asked)
                    held[asked.path] = replace(held[asked.path], differs=differs)
        return held

    def remember(self) -> None:
        """Store the digests of the files that were read. No job may be running."""
        with suppress(OSError):
            replace_file(self._digests.file, self._digests.encoded(with_others=True))

    def _by_stamp(self, asked: AskedFile) -> HeldFile:
        stamp = stamp_at(self._top, asked.path)
        received = self._sent.files.get(asked.path)
        held = HeldFile(
            self._origin(asked.path, stamp),
            stamp_text(stamp),
            deleted_ms=last_deletion_ms(self._sent.deleted, asked.path),
            received=contents_in(received.version) if received else "",
            settled=self._sent.settled.get(asked.path, ""),
        )
        if asked.chunks is None:
            return held
        return replace(
            held, differs=differs_by_stamp(asked, held, stamp.size_bytes if stamp else 0)
        )

    def _origin(self, path: str, stamp: Stamp | None) -> There:
        if stamp is None:
            return "missing"
        return "sent" if self._sent.find(path, stamp) else "written"

    def _has_contents(self, asked: AskedFile) -> bool:
        """Stop reading at the first chunk that differs."""
        wanted = iter(asked.chunks or ())

        def compare(digest: str, _: bytes) -> None:
            if digest != next(wanted, None):
                raise _Mismatch

        self._check()
        found = [next(walk(self._top / asked.path, asked.path))]
        try:
            packed = pack(
                found, store=compare, cache=self._digests, progress=lambda _: self._check()
            )
        except _Mismatch:
            return False
        contents = [(entry.chunks, entry.target) for entry in packed.entries]
        return contents == [(asked.chunks, asked.target)]
