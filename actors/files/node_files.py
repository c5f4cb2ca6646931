"""`NodeFiles`: everything that the API and the slots do with file sets on their node.

Its methods run on the event loop and hand the work on chunks to threads. To cancel an operation,
cancel its task. The chunks that have arrived stay for a while, so a repeated operation resumes.
"""

from __future__ import annotations

import asyncio
import io
import secrets
from collections import deque
from collections.abc import AsyncGenerator, AsyncIterator, Callable, Iterable, Sequence
from contextlib import AsyncExitStack, aclosing, asynccontextmanager, nullcontext, suppress
from functools import cache, partial
from itertools import islice
from typing import Final, Literal, NamedTuple

from actors import limits
from actors.core.cluster.peers import Peers
from actors.core.files.bundle import Chunk, unbundle
from actors.core.files.holders import record_of
from actors.core.files.listing import (
    FileEntry,
    Summary,
    check_new,
    digest_of,
    read_listing,
    read_root,
)
from actors.core.files.port import ChunkStore, Missing
from actors.core.files.references import times_of
from actors.core.files.times import with_times
from actors.core.files.work_port import Check
from actors.core.store.view import View
from actors.errors import Busy, Corrupt, InvalidInput, NotFound
from actors.files.durability import Durability
from actors.files.holdings import Guard, Holdings
from actors.files.messages import ChunkData, FileRoom, ReadChunks, SetCopied
from actors.files.narrow_uploads import NarrowUploads
from actors.files.peer_chunks import PeerChunks, serve
from actors.files.threads import FileThreads, Lane, Worker
from actors.files.transfers import Progress, Transfer, Transfers, Work, together
from actors.folders.archives import TAR_END, pack_tar, tar_header, tar_padding
from actors.folders.packing import Packed, Store
from actors.runtime import LoopHost

_STREAMS: Final = 3  # of one fetch, so that the network, hashing and the disk overlap
_BATCH_BYTES: Final = 4 * 1024 * 1024
_BATCH_CHUNKS: Final = 1024
_PIECE_BYTES: Final = 256 * 1024
_COPY_WAIT_S: Final = 2.0
_SHARED_MS: Final = 1000  # for which attempts share a listing
_SHARED_LISTINGS: Final = 8
_SHARED_ENTRIES: Final = 500  # in one of them
_UNCOUNTED: Final = nullcontext(lambda _size_bytes, _digest: None)


class _Listing(NamedTuple):
    digest: str
    times: bytes | None
    entries: tuple[FileEntry, ...]
    read_ms: int


class _Stream:
    """Reads from pieces of any size. An empty piece is the end."""

    def __init__(self, next_piece: Callable[[], bytes]) -> None:
        self._next_piece = next_piece
        self._piece = io.BytesIO()

    def read(self, size: int, /) -> bytes:
        if data := self._piece.read(size):
            return data
        self._piece = io.BytesIO(self._next_piece())
        return self._piece.read(size)


async def _in_chunks(pieces: AsyncIterator[bytes]) -> AsyncIterator[bytes]:
    data = bytearray()
    async for piece in pieces:
        data += piece
        while len(data) >= limits.FILE_CHUNK_BYTES:
            yield bytes(data[: limits.FILE_CHUNK_BYTES])
            del data[: limits.FILE_CHUNK_BYTES]
    if data:
        yield bytes(data)


def _is_small(summary: Summary | None) -> bool:
    return (
        summary is not None
        and summary.size_bytes <= limits.FILE_REREAD_BYTES
        and summary.files <= limits.FILE_REREAD_FILES
    )


class NodeFiles:
    """One per node. No voter copies artifacts that are larger than `copied_bytes`."""

    def __init__(
        self,
        host: LoopHost,
        view: View,
        peers: Peers,
        store: ChunkStore,
        copied_bytes: int = limits.FILE_SET_BYTES,
    ) -> None:
        self._copied_bytes = copied_bytes
        self._view = view
        self._clock = host.clock
        self.store = store
        self.threads = FileThreads()
        self.holdings = Holdings(host, view, peers, store, self.threads)
        self.narrow = NarrowUploads(view, store, self.holdings, self.threads, host.clock.now_ms)
        self.others = PeerChunks(host, view, peers, self.threads)
        self.fetches = Transfers()
        self.checks = Transfers()  # of pushed datasets
        self.durability = Durability(host, view, peers, self.holdings, self.copy)
        self.using = self.holdings.using
        self.make_durable = self.durability.ensure
        self.uploaded_bytes = 0
        self.served_bytes = 0
        self._archives = 0
        self._arguments = 0
        self._recent: deque[_Listing] = deque(maxlen=_SHARED_LISTINGS)

    async def close(self) -> None:
        """Cancel all transfers, and close the store."""
        await self.durability.close()
        await self.fetches.close()
        await self.checks.close()
        await self.holdings.close()
        await self.threads.run(self.store.close)
        self.threads.close()

    # -- receiving from a client

    async def receive(
        self, digest: str, guard: Guard | None = None, *, rereads: bool = False
    ) -> Missing:
        """Pin a set and return what it lacks. If it lacks nothing, this node now holds it.

        With `rereads`, a small set also lacks its damaged chunks, so that its sender replaces them.
        Raises InvalidInput, TooLarge, ReadOnly, Busy.
        """
        self.holdings.check_recordable(digest)
        with self.using(digest):
            while True:
                try:
                    missing = await self.holdings.missing(digest)
                    if missing.digests:
                        await self.holdings.make_room(missing.size_bytes, digest)
                        return missing
                    if rereads and _is_small(missing.summary):
                        rereads = False
                        if not await self.threads.run(self.verify, digest):
                            continue
                    if record_of(self._view, digest) is None:
                        await self.threads.run(check_new, await self.entries(digest))
                    if self.holdings.is_held(digest) or await self.holdings.hold(
                        digest, guard=guard
                    ):
                        return missing
                except InvalidInput:  # sending more can't help
                    await self.threads.run(self.store.unpin, digest)
                    raise

    async def add(self, digest: str, bundle: bytes, narrow_token: str = "") -> None:
        """Store a bundle of missing chunks. Raises InvalidInput, Conflict, ReadOnly."""
        if narrow_token:
            await self.narrow.add(narrow_token, digest, bundle)
        else:
            await self.holdings.add(digest, len(bundle), partial(unbundle, bundle))
        self.uploaded_bytes += len(bundle)

    async def take(
        self, make: Callable[[Store], Packed], copies: Literal["none", "one"] = "none"
    ) -> Packed:
        """Run `make` in a thread, store the chunks that it passes on, and hold its set.

        With `copies` "one", a voter copies the set once it has a reference, unless it is too large.
        Raises what `make` raises, and TooLarge, ReadOnly, Busy.
        """
        return await self.take_from("disk", lambda store, _: make(store), copies)

    async def take_archive(
        self, pieces: AsyncIterator[bytes], guard: Guard | None = None
    ) -> Packed:
        """Store a tar archive as it arrives, and hold its set. Raises what `take` raises."""
        if self._archives >= limits.FILE_ARCHIVES:
            raise Busy(
                f"{self._archives} archives are already being uploaded (FILE_ARCHIVES)",
                remedy="try again when one of them has arrived",
            )

        async def next_piece() -> bytes:
            piece = await anext(pieces, b"")
            self.uploaded_bytes += len(piece)
            return piece

        def make(store: Store, worker: Worker) -> Packed:
            def read() -> bytes:
                worker.check()  # an archive may go on for long without a chunk to store
                return worker.call(next_piece())

            return pack_tar(_Stream(read), store=store)

        self._archives += 1
        try:
            return await self.take_from("archive", make, guard=guard)
        finally:
            self._archives -= 1

    async def take_from(
        self,
        lane: Lane,
        make: Callable[[Store, Worker], Packed],
        copies: Literal["none", "one"] = "none",
        guard: Guard | None = None,
        *,
        at_any_size: bool = False,
    ) -> Packed:
        """Like `take`, for a `make` that needs its worker, or that waits for the network."""
        self.holdings.check_recordable()
        async with AsyncExitStack() as names:

            def collect(worker: Worker) -> tuple[Packed, list[Chunk]]:
                name = cache(lambda: worker.call(names.enter_async_context(self.temporary_name())))
                return self._collect(name, make, worker)

            packed, unstored = await self.threads.run_long(lane, collect)
            if packed.summary.size_bytes > self._copied_bytes and not at_any_size:
                copies = "none"
            await self._hold(packed.summary.digest, unstored, copies, guard)
        return packed

    async def take_argument(
        self, pieces: AsyncIterator[bytes], file_name: str, guard: Guard, narrow_token: str
    ) -> Packed:
        """Store a call's file as it arrives, and hold its set. Raises what `take` raises."""
        if self._arguments >= limits.CALL_UPLOADS:
            raise Busy(
                f"{self._arguments} calls are already sending their files (CALL_UPLOADS)",
                remedy="try again when one of them has arrived",
            )

        async def collect(name: str) -> Packed:
            digests, size_bytes = [], 0
            async for data in _in_chunks(pieces):
                note(size_bytes := size_bytes + len(data), "")
                self.uploaded_bytes += len(data)
                await self.holdings.make_room(len(data), stored_bytes=size_bytes - len(data))
                digests.append(digest := await self.threads.run(digest_of, data))
                await self.threads.run(self.store.collect, name, [(digest, data)])
            path = f"{digest_of(''.join(digests).encode())}/{file_name}"
            packed = Packed([FileEntry(path, "file", size_bytes, tuple(digests))], [], {})
            await self.threads.run(self.store.collect, name, list(packed.listing.items()))
            note(size_bytes, packed.summary.digest)
            return packed

        self._arguments += 1
        try:
            with self.narrow.streaming(narrow_token) if narrow_token else _UNCOUNTED as note:
                async with self.temporary_name() as name:
                    packed = await collect(name)
                    await self._hold(packed.summary.digest, (), "none", guard)
                return packed
        finally:
            self._arguments -= 1

    async def _hold(
        self,
        digest: str,
        unstored: Sequence[Chunk],
        copies: Literal["none", "one"],
        guard: Guard | None,
    ) -> None:
        with self.using(digest):
            if not unstored:
                await self.holdings.pin(digest)
            if await self.holdings.hold(digest, copies, guard, unstored) is None:
                raise Corrupt(f"chunks of the file set {digest} were lost on this disk")

    @asynccontextmanager
    async def temporary_name(self) -> AsyncIterator[str]:
        """Yield a pinned name, under which chunks stay until their set is held. Raises Busy."""
        name = secrets.token_hex(32)
        self.holdings.check_recordable()
        with self.using(name):
            await self.holdings.pin(name)
            try:
                yield name
            finally:
                await self.threads.run(self.store.unpin, name)

    def _collect(
        self, name: Callable[[], str], make: Callable[[Store, Worker], Packed], worker: Worker
    ) -> tuple[Packed, list[Chunk]]:
        """Store a set in batches under a temporary name, or return the chunks of a small set.

        A small set needs no such name, because its digest is known before any chunk is stored.
        """
        batch: list[Chunk] = []
        size_bytes = stored_bytes = 0

        def store(digest: str, data: bytes) -> None:
            nonlocal size_bytes
            worker.check()
            batch.append((digest, data))
            size_bytes += len(data)
            if size_bytes >= _BATCH_BYTES or len(batch) >= _BATCH_CHUNKS:
                write()

        def write() -> None:
            nonlocal size_bytes, stored_bytes
            self.holdings.make_room_in(worker, size_bytes, stored_bytes)
            self.store.collect(name(), batch)
            batch.clear()
            stored_bytes += size_bytes
            size_bytes = 0

        packed = make(store, worker)
        for digest, data in packed.listing.items():
            store(digest, data)
        if stored_bytes or not _is_small(packed.summary):
            write()
        else:
            self.holdings.make_room_in(worker, size_bytes, stored_bytes)
        return packed, batch

    # -- fetching from other nodes

    async def fetch(self, digest: str, progress: Progress | None = None) -> None:
        """Return once this node holds a set, fetching what it lacks from any holder.

        Raises NodeUnreachable after `FILE_SILENT_S` without progress, NotFound if no holder is
        left, Corrupt, and TooLarge or ReadOnly if there is no room.
        """
        await self.fetches.finish(digest, partial(self._fetch, digest), progress)

    async def copy(self, digest: str) -> SetCopied:
        """Fetch a set in the background, and return how far it has got after a moment."""
        return await self._advance(digest, partial(self._fetch, digest))

    async def take_over(self, digest: str) -> SetCopied:
        """Like `copy`, but no result is deleted to make room."""

        async def fetch(transfer: Transfer) -> None:
            with self.holdings.sparing_results(digest):
                await self._fetch(digest, transfer)

        return await self._advance(digest, fetch)

    async def room(self) -> FileRoom:
        """Return how many more files fit."""
        return FileRoom((await self.threads.run(self.store.usage)).room_bytes)

    async def _advance(self, digest: str, work: Work) -> SetCopied:
        transfer = await self.fetches.advance(digest, work, _COPY_WAIT_S)
        return SetCopied(transfer.task.done(), transfer.done_bytes)

    async def _fetch(self, digest: str, transfer: Transfer) -> None:
        with self.using(digest):
            while (missing := await self.receive(digest)).digests:
                if missing.summary is not None:
                    transfer.total_bytes = missing.summary.size_bytes
                    if missing.has_listing:
                        transfer.done_bytes = max(0, transfer.total_bytes - missing.size_bytes)
                shares = [missing.digests[start::_STREAMS] for start in range(_STREAMS)]
                await together(self._pull(digest, share, transfer) for share in shares)
        assert missing.summary is not None, "a complete set has its root"
        transfer.done_bytes = transfer.total_bytes = missing.summary.size_bytes

    async def _pull(self, digest: str, chunks: Sequence[str], transfer: Transfer) -> None:
        async with aclosing(self.others.read(digest, chunks, limits.FILE_SILENT_S)) as batches:
            async for batch in batches:
                size_bytes = sum(len(data) for _, data in batch)
                await self.holdings.add(digest, size_bytes, batch.copy)
                transfer.done_bytes = min(transfer.total_bytes, transfer.done_bytes + size_bytes)

    async def serve(self, asked: ReadChunks) -> ChunkData:
        """Answer another node's request for chunks. Raises NotFound, Corrupt, InvalidInput."""
        if not asked.digests or asked.most_bytes <= 0 or asked.offset < 0:
            raise InvalidInput("the request for chunks is malformed")
        answer = await self.threads.run(serve, self.store.read, asked)
        self.served_bytes += len(answer.data)
        return answer

    # -- reading

    def verify(self, digest: str, check: Check = lambda: None) -> bool:
        """Return whether a set is intact here. It blocks, and deletes all damaged chunks."""
        try:
            entries = read_listing(digest, self.store.read)
        except (NotFound, Corrupt):
            return False
        is_intact = True
        for chunk in {chunk for entry in entries for chunk in entry.chunks}:
            check()
            try:
                self.store.read(chunk)
            except (NotFound, Corrupt):
                is_intact = False
        return is_intact

    async def entries(self, digest: str) -> list[FileEntry]:
        """Return the entries of a set, without fetching its files. Raises what `read` raises."""
        (root,) = [data async for data in self.read(digest, [digest])]
        listing = {digest: root}
        pages = [page for page, _ in read_root(digest, root).pages]
        listing.update(zip(pages, [data async for data in self.read(digest, pages)], strict=True))
        return await self.threads.run(read_listing, digest, listing.__getitem__)

    async def fetch_entries(self, digest: str, *, is_sent: bool) -> list[FileEntry]:
        """Hold a set, and return its entries. Those of a sent set have their times.

        A set that is already here isn't checked, so whoever reads its files must repair any damage.
        Raises what `fetch` raises.
        """
        times = times_of(self._view, digest) if is_sent else None
        if self.holdings.is_held(digest):
            with suppress(NotFound, Corrupt):  # a fetch replaces a damaged listing
                return await self._held_entries(digest, times)
        await self.fetch(digest)
        return await self._held_entries(digest, times)

    async def _held_entries(self, digest: str, times: bytes | None) -> list[FileEntry]:
        """Note the use of a set, and read its listing. The tasks of a fan-out share that work."""
        now_ms = self._clock.now_ms()
        for recent in self._recent:
            is_fresh = 0 <= now_ms - recent.read_ms < _SHARED_MS
            if is_fresh and (recent.digest, recent.times) == (digest, times):
                return list(recent.entries)

        def read() -> list[FileEntry]:
            self.store.pin(digest, now_ms)
            entries = read_listing(digest, self.store.read)
            return with_times(entries, times) if times else entries

        entries = await self.threads.run(read)
        if len(entries) <= _SHARED_ENTRIES:
            self._recent.append(_Listing(digest, times, tuple(entries), now_ms))
        return entries

    async def read(self, digest: str, chunks: Iterable[str]) -> AsyncGenerator[bytes, None]:
        """Yield verified chunks of a set in order, from this node or else from any holder.

        Raises NodeUnreachable, NotFound, Corrupt.
        """
        wanted = deque(chunks)
        with self.using(digest):
            while wanted and (
                found := await self.threads.run(
                    self._read_here, list(islice(wanted, _BATCH_CHUNKS))
                )
            ):
                for data in found:
                    wanted.popleft()
                    yield data
        async with aclosing(self.others.read(digest, wanted)) as batches:
            async for batch in batches:
                for _, data in batch:
                    yield data

    def _read_here(self, digests: list[str]) -> list[bytes]:
        found: list[bytes] = []
        size_bytes = 0
        for digest in digests:
            try:
                found.append(self.store.read(digest))
            except (NotFound, Corrupt):
                break
            size_bytes += len(found[-1])
            if size_bytes >= _BATCH_BYTES:
                break
        return found

    def tar(self, digest: str, entries: Sequence[FileEntry]) -> AsyncGenerator[bytes, None]:
        """Yield a tar archive of some entries of a set. Raises what `read` raises."""
        return tar_of(entries, partial(self.read, digest))


async def tar_of(
    entries: Sequence[FileEntry], read: Callable[[Iterable[str]], AsyncGenerator[bytes, None]]
) -> AsyncGenerator[bytes, None]:
    """Yield a tar archive of entries. `read` yields the chunks that it is given."""
    piece = bytearray()
    chunks = read(chunk for entry in entries for chunk in entry.chunks)
    async with aclosing(chunks):
        for entry in entries:
            piece += tar_header(entry)
            for _ in entry.chunks:
                piece += await anext(chunks)
                if len(piece) >= _PIECE_BYTES:
                    yield bytes(piece)
                    piece.clear()
            piece += tar_padding(entry.size_bytes)
            if len(piece) >= _PIECE_BYTES:
                yield bytes(piece)
                piece.clear()
                await asyncio.sleep(0)  # entries without data never wait
    yield bytes(piece) + TAR_END
