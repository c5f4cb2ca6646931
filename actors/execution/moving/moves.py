"""Fetch the saved state of jobs from other nodes (see `actors/core/job/files/moves.py`)."""

from __future__ import annotations

import asyncio
import logging
import secrets
from collections import deque
from collections.abc import Awaitable, Callable, Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from functools import partial
from typing import Final, Protocol, TypeVar

from actors import limits
from actors.core.cluster.adoption import is_member
from actors.core.cluster.node_names import name_of, with_node_names
from actors.core.files.bundle import Chunk
from actors.core.files.kept import Selection, Source, is_workspace
from actors.core.files.listing import FileEntry, Read, read_listing, read_root
from actors.core.files.saved_state import MANIFEST, Recipient
from actors.core.files.work_port import Check
from actors.core.job.files.checkpoint import resumed_on
from actors.core.job.files.leftovers import own_folder
from actors.core.job.files.moves import (
    Move,
    arrive,
    awaited_by,
    is_abandoned,
    is_current,
    moved_work,
)
from actors.core.job.files.workspace import workspaces_on
from actors.core.job.kept_files.artifacts import recorded_work
from actors.core.job.kept_files.folder_dates import job_folder_of
from actors.core.job.work import load
from actors.core.spec.job_types import JOB_TYPES
from actors.errors import Busy, Conflict, JobdError, NodeUnreachable, NotFound
from actors.execution.folder_service.keeper import SweepWorkspaces
from actors.execution.folder_service.kept import KeptFolders, Membership
from actors.execution.folder_service.remote import JobFolders
from actors.files.node_files import NodeFiles
from actors.files.threads import Worker
from actors.files.transfers import together
from actors.model import keys
from actors.model.spec import JobSpec
from actors.runtime import Clock

T = TypeVar("T")
_log: Final = logging.getLogger(__name__)
_AT_ONCE: Final = 2  # moves, which leaves some of the source's FOLDER_READINGS to others
_STREAMS: Final = 4  # of one move, so that the network, hashing and the disk overlap
_BATCH_BYTES: Final = 2 * limits.FILE_CHUNK_BYTES
_AGAIN_S: Final = 0.2


class Arrival(Protocol):
    """A job folder that is being written. Methods block, and raise JobdError."""

    def begin(self, manifest: bytes, files: Sequence[FileEntry], check: Check) -> dict[str, int]:
        """Create all entries without their contents, and return the size of each needed chunk."""

    def write(self, chunks: Iterable[Chunk], check: Check) -> None:
        """Write chunks wherever they occur."""

    def complete(self, check: Check) -> None:
        """Restore the owners, modes and times, and make everything durable."""

    def install(self, keeps_old: bool) -> None:
        """Replace the state in the job folder."""

    def set_aside(self) -> None:
        """Add earlier states to the job folder, in which an attempt may be running."""

    def discard(self) -> None:
        """Delete the incomplete or the replaced state."""


class Fetch:
    """The progress of a move. `total_bytes` is 0 until its source has read the files once."""

    def __init__(self, move: Move, source: Source) -> None:
        self.move, self.source = move, source
        self.done_bytes = self.total_bytes = 0


class Moves:
    """One per node."""

    def __init__(
        self,
        arrival: Callable[[str, Recipient], Arrival],
        fill: Callable[[str, Sequence[FileEntry], Read, Check], None],
        others: JobFolders,
        kept: KeptFolders,
        membership: Membership,
        files: NodeFiles,
        clock: Clock,
    ) -> None:
        self._arrival = arrival
        self._fill = fill
        self._others = others
        self._kept = kept
        self._node, self._view, _, self._submit = membership
        self._files = files
        self._threads = files.threads
        self._clock = clock
        self._turns = asyncio.Semaphore(_AT_ONCE)
        self.fetches: set[Fetch] = set()

    @property
    def sent_bytes(self) -> int:
        """A count that changes as long as other nodes are fetching files from this node."""
        return self._files.served_bytes + self._kept.readings.busy_bytes

    async def copy_folder(self, node: str, attempt: str) -> None:
        """Keep the files that a download would get from an attempt's folder. Raises JobdError."""
        source = Source(node, Selection(attempt, (".",)))

        async def read(digests: Iterable[str]) -> dict[str, bytes]:
            chunks = [data async for data in self._others.read(source, digests)]
            return dict(zip(digests, chunks, strict=True))

        def fill(worker: Worker) -> None:
            self._fill(attempt, entries, lambda e: worker.call(read([e]))[e], worker.check)

        entries = await self._entries(await self._others.digest(source), read)
        await self._fit_into_share(entries)
        await self._threads.run_long("disk", fill)
        work_ms = recorded_work(self._view, attempt)
        await self._kept.keep(attempt, is_uncollected=True, work_ms=work_ms)
        if left := own_folder(self._view, attempt):
            await self._kept.record(attempt, left)

    async def _fit_into_share(self, files: Sequence[FileEntry]) -> None:
        """Refuse the files of an evacuation if they would fill this node. Raises ReadOnly."""
        workspaces_bytes = sum(each.size_bytes for each in workspaces_on(self._view, self._node))
        folders_bytes = workspaces_bytes + await self._kept.total_bytes()
        size_bytes = sum(each.size_bytes for each in files)
        await self._files.holdings.fit_into_share(size_bytes, folders_bytes)

    async def bring(self, attempt: str) -> str:
        """Fetch the state that an attempt awaits, if any. Return why that failed, or ""."""
        if (move := awaited_by(self._view, attempt)) is None:
            return ""
        work = load(self._view, move.job_id, move.task)
        is_resumed = work is not None and resumed_on(self._view, work.job, move.task)
        if is_resumed and not (move.copy or is_member(self._view, move.source)):
            return ""  # it fails, because a resumed job never starts without its checkpoint
        try:
            await self.fetch(move)
        except JobdError as error:
            cause = with_node_names(self._view, error.message)
            if move.copy:
                remedy = (
                    f"`jobctl job retry {move.job_id} --resume --older-copy` tries the older copy"
                )
                return f"the copy of its saved state can't be fetched: {cause}; {remedy}"
            return (
                f"its saved state can't move from node {name_of(self._view, move.source)}: {cause}"
            )
        return ""

    async def fetch(self, move: Move) -> None:
        """Return once this node has the state that a move names. Raises JobdError."""
        self._check(move)
        work = moved_work(self._view, move)
        spec = work.spec if work else JobSpec(name="", type="command")
        attempt = keys.attempt(move.job_id, move.task, move.n)
        folder, datasets = job_folder_of(self._view, attempt), (e.folder for e in spec.datasets)
        selection = Selection(
            folder, tuple(datasets), move=secrets.token_hex(8), is_aside=move.earlier == "aside"
        )
        is_container = JOB_TYPES[spec.type].files == "container"
        arrival = self._arrival(folder, Recipient(is_container, spec.user))
        self.fetches.add(fetch := Fetch(move, Source(move.source, selection)))
        try:
            await self._sweep_workspace(folder, self._node)
            async with self._turns:
                await self._receive(fetch, arrival)
            await self._patiently(move, partial(self._install, move, attempt, arrival))
        finally:
            self.fetches.remove(fetch)
            with suppress(JobdError):  # the next start of the node deletes the rest
                await self._threads.run_long("disk", lambda _: arrival.discard())
        _log.info("the saved state of job %s has arrived", move.job_id)
        # A restore that undoes the move must find the new copy marked, and the old one gone.
        await self._sweep_workspace(folder, self._node)
        await self._sweep_workspace(folder, move.source)

    async def _sweep_workspace(self, folder: str, node: str) -> None:
        if is_workspace(folder):
            with suppress(JobdError):  # that node's own sweep catches up
                await self._others.ask(node, SweepWorkspaces(self._view.revision))

    def _check(self, move: Move) -> None:
        if not is_current(self._view, move):
            raise Conflict("the job was started, stopped, resumed or deleted meanwhile")

    async def _patiently(self, move: Move, step: Callable[[], Awaitable[T]]) -> T:
        """Repeat a step while a node is busy or away, for up to `FILE_SILENT_S`."""
        until_s = self._clock.monotonic_s() + limits.FILE_SILENT_S
        while True:
            self._check(move)
            try:
                return await step()
            except (Busy, NodeUnreachable):
                if not (move.copy or is_member(self._view, move.source)):
                    raise NotFound("that node has been removed") from None
                if self._clock.monotonic_s() >= until_s:
                    raise
            await asyncio.sleep(_AGAIN_S)

    async def _receive(self, fetch: Fetch, arrival: Arrival) -> None:
        on_disk = self._threads.run_long
        manifest, files = await self._listing(fetch)
        if not fetch.move.is_awaited:
            await self._fit_into_share(files)
        await self._files.holdings.spare_disk(sum(each.size_bytes for each in files))
        sizes = await on_disk("disk", lambda worker: arrival.begin(manifest, files, worker.check))
        fetch.total_bytes, batches = sum(sizes.values()), _batches(sizes)

        async def write(chunks: Mapping[str, bytes]) -> None:
            await on_disk("disk", lambda worker: arrival.write(chunks.items(), worker.check))
            fetch.done_bytes += sum(map(len, chunks.values()))

        async def stream() -> None:
            for batch in batches:
                await write(await self._read(fetch, batch))

        await together(stream() for _ in range(_STREAMS))
        await on_disk("disk", lambda worker: arrival.complete(worker.check))

    async def _listing(self, fetch: Fetch) -> tuple[bytes, list[FileEntry]]:
        """Return the manifest and the other files of a state."""
        hashing = partial(self._others.digest, fetch.source)
        digest = fetch.move.copy or await self._patiently(fetch.move, hashing)
        entries = await self._entries(digest, partial(self._read, fetch))
        files = {entry.path: entry for entry in entries}
        chunks = await self._read(fetch, parts := files.pop(MANIFEST).chunks)
        return b"".join(chunks[each] for each in parts), list(files.values())

    async def _entries(
        self, digest: str, read: Callable[[Iterable[str]], Awaitable[dict[str, bytes]]]
    ) -> list[FileEntry]:
        chunks = await read([digest])
        chunks |= await read(dict(read_root(digest, chunks[digest]).pages))
        return await self._threads.run(read_listing, digest, chunks.__getitem__)

    async def _read(self, fetch: Fetch, digests: Iterable[str]) -> dict[str, bytes]:
        wanted, chunks = deque(digests), {}
        while wanted:
            read = partial(self._first_chunks, fetch, list(wanted))
            for data in await self._patiently(fetch.move, read):
                chunks[wanted.popleft()] = data
        return chunks

    async def _first_chunks(self, fetch: Fetch, digests: list[str]) -> list[bytes]:
        if fetch.move.copy:
            return [data async for data in self._files.read(fetch.move.copy, digests)]
        return [data for _, data in await self._others.chunks(fetch.source, digests)]

    async def _install(self, move: Move, attempt: str, arrival: Arrival) -> None:
        view, node = self._view, self._node
        creator = keys.attempt_parts(folder := job_folder_of(view, attempt))[0]

        async def install(is_protected: bool) -> None:
            self._check(move)
            keeps_old = is_protected or is_abandoned(view, node, creator, move.task)
            # A workspace's copy that has outlasted the sweep may have work of its own.
            keeps_old = keeps_old or bool(move.copy) or is_workspace(folder)
            await self._threads.run(arrival.install, keeps_old)

        if move.earlier:
            await self._threads.run(arrival.set_aside)
            await self._record(move)
            return
        async with self._kept.replacing(folder, attempt if move.is_awaited else "", install):
            await self._record(move)

    async def _record(self, move: Move) -> None:
        while txn := arrive(self._view, move, self._node, self._clock.now_ms()):
            with suppress(JobdError):  # the view will show whether it has committed
                await self._submit(txn)
            if is_current(self._view, move):
                await asyncio.sleep(_AGAIN_S)


def _batches(sizes: Mapping[str, int]) -> Iterator[list[str]]:
    batch, batch_bytes = [], 0
    for digest, size_bytes in sizes.items():
        batch.append(digest)
        batch_bytes += size_bytes
        if batch_bytes >= _BATCH_BYTES or len(batch) == limits.LIST_ITEMS:
            yield batch
            batch, batch_bytes = [], 0
    yield batch
