"""Fetch the chunks of a job's tasks ahead of their downloads, so that few requests wait in turn.

The artifacts of many tasks share a request. A kept folder or a checkpoint needs requests of its
own, which overlap. Nothing depends on this: a download reads by itself whatever hasn't arrived.
"""

from __future__ import annotations

from collections import ChainMap
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import takewhile
from typing import Final, NamedTuple

from actors import limits
from actors.core.files.bundle import HEADER_BYTES, bundle, unbundle
from actors.errors import NotFound
from jobd.client.endpoints import Ops
from jobd.client.flow import Call
from jobd.client.operation import body_of
from jobd.files.downloads.download import Piece, ReadChunks, fetch_chunks, listing_chunks
from jobd.files.transfer import MANY_AT_ONCE, overlapped

_UNASKED_BYTES: Final = 128 * 1024  # come with the listings, although you may have those files
_GROUP_BYTES: Final = limits.BODY_BYTES // 2
_NAME_BYTES: Final = 2 * HEADER_BYTES  # of a chunk in a request


class TaskFiles(NamedTuple):
    """A file set of one task. Only collected artifacts have a `size_bytes`."""

    task: int
    set: str
    skipped: list[str]
    read_chunks: ReadChunks
    size_bytes: int | None = None


class _Wanted(NamedTuple):
    files: TaskFiles
    pieces: Sequence[Piece] | None = None  # None means the listing

    @property
    def first(self) -> str:
        return self.pieces[0][0] if self.pieces else self.files.set


class TaskChunks:
    """The chunks that have arrived for one job."""

    def __init__(self, call: Call, job_id: str, sets: Sequence[TaskFiles]) -> None:
        self._call, self._job_id, self._sets = call, job_id, sets
        has_folders = any(files.size_bytes is None for files in sets)
        self._at_once = limits.FOLDER_READINGS if has_folders else MANY_AT_ONCE
        self._listings: dict[str, bytes] = {}
        self._arrived = ChainMap(self._listings)  # and the data of the current group

    def reader(self, files: TaskFiles) -> ReadChunks:
        """Return a function that reads a task's chunks, from memory if they have arrived."""

        def read(wanted: Sequence[str]) -> bytes:
            arrived = self._arrived
            here = takewhile(arrived.__contains__, wanted)
            return bundle((digest, arrived[digest]) for digest in here) or files.read_chunks(wanted)

        return read

    def fetch_listings(self) -> None:
        """Fetch the listings, and the files too if all of them together are small."""
        with_data = sum(files.size_bytes or 0 for files in self._sets) <= _UNASKED_BYTES
        fetch = partial(self._fetch, with_data=with_data)
        for _, chunks in overlapped(fetch, _groups(map(_Wanted, self._sets)), self._at_once):
            self._listings |= chunks

    def in_turn(self, needs: Iterable[Sequence[Piece]]) -> Iterator[TaskFiles]:
        """Yield each task once the pieces that it needs have arrived, unless they are large."""
        wanted = map(_Wanted, self._sets, map(self._worth_fetching, needs))
        for group, chunks in overlapped(self._fetch, _groups(wanted), self._at_once):
            self._arrived = ChainMap(chunks, self._listings)
            yield from (files for files, _ in group)

    def _worth_fetching(self, pieces: Sequence[Piece]) -> list[Piece]:
        """Leave large files to their download, which overlaps its requests and shows progress."""
        lacking = [piece for piece in pieces if piece[0] not in self._listings]
        return lacking if _bytes_of(lacking) <= _GROUP_BYTES else []

    def _fetch(
        self, group: list[_Wanted], *, with_data: bool = False
    ) -> tuple[list[_Wanted], dict[str, bytes]]:
        if group[0].files.size_bytes is None:
            return group, _fetch_alone(*group[0])
        chunks: dict[str, bytes] = {}
        left = [wanted for wanted in group if wanted.pieces != []]
        with suppress(NotFound):  # a task's own request says why, or the node awaits its upgrade
            while left:
                chunks.update(unbundle(self._request(left, with_data=with_data)))
                if left[0].first not in chunks:  # a later attempt has replaced its artifacts
                    break
                left = [wanted for wanted in left if wanted.first not in chunks]
        return group, chunks

    def _request(self, group: list[_Wanted], *, with_data: bool) -> bytes:
        tasks = [
            {"task": files.task, "digests": [digest for digest, _ in pieces or ()]}
            for files, pieces in group
        ]
        asked = Ops.read_result_chunks(self._job_id, body={"tasks": tasks, "with_data": with_data})
        return bytes(self._call(asked.reading(body_of)))


def _fetch_alone(files: TaskFiles, pieces: Sequence[Piece] | None) -> dict[str, bytes]:
    if pieces is None:
        return listing_chunks(files.read_chunks, files.set)
    return dict(fetch_chunks(files.read_chunks, pieces))


def _groups(all_wanted: Iterable[_Wanted]) -> Iterator[list[_Wanted]]:
    """Divide tasks into requests, in their order. Only collected artifacts can share one."""
    group: list[_Wanted] = []
    room = 0
    for wanted in all_wanted:
        size_bytes, can_share = _bytes_of(wanted.pieces or ()), wanted.files.size_bytes is not None
        if group and not (can_share and size_bytes < room and len(group) < limits.LIST_ITEMS):
            yield group
            group = []
        if not group:
            room = _GROUP_BYTES if can_share else 0
        group.append(wanted)
        room -= size_bytes
    if group:
        yield group


def _bytes_of(pieces: Iterable[Piece]) -> int:
    return sum(_NAME_BYTES + size_bytes for _, size_bytes in pieces)
