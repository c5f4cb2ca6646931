"""Read the chunks of a set from the nodes that hold it.

Rules:
- The reader asks for each piece, and sizes its requests so that each takes about half a second. A
  slow uplink therefore never has more than a second of data queued ahead of its heartbeats.
- Every chunk is checked against its digest. A holder that fails or sends a wrong chunk is replaced
  by the next one, and the read continues with the same chunk.
"""

from __future__ import annotations

import asyncio
from collections import defaultdict, deque
from collections.abc import AsyncGenerator, Awaitable, Callable, Iterable, Sequence
from contextlib import suppress
from functools import partial
from itertools import islice
from typing import Final

from actors import addresses, limits
from actors.core.cluster.peers import Peers
from actors.core.files.bundle import Chunk
from actors.core.files.datasets import dataset_of
from actors.core.files.listing import Read, digest_of
from actors.core.files.references import holders_of, lost_set
from actors.core.store.view import View
from actors.errors import Busy, Corrupt, JobdError, NodeUnreachable, NotFound
from actors.files.messages import ChunkData, ReadChunks
from actors.files.threads import FileThreads
from actors.runtime import LoopHost
from actors.runtime.messages.address import at_node
from actors.store.replica_messages import Barrier

AskChunks = Callable[[ReadChunks], Awaitable[ChunkData]]

_LEAST_BYTES: Final = 2 * limits.BLOB_FROM_BYTES  # so that a piece uses the bulk channel
_MOST_BYTES: Final = 2 * limits.FILE_CHUNK_BYTES
_MOST_DIGESTS: Final = 1024
_REQUEST_S: Final = 0.5
_REQUESTS_PER_HOLDER: Final = 3
_AGAIN_S: Final = 1.0


def serve(read: Read, asked: ReadChunks) -> ChunkData:
    """Answer a request from this node's own chunks. It blocks. Raises NotFound, Corrupt."""
    most_bytes = min(asked.most_bytes, _MOST_BYTES)
    first, *others = asked.digests
    chunks = [read(first)]
    size_bytes = len(chunks[0])
    if asked.offset or size_bytes > most_bytes:
        return ChunkData((size_bytes,), chunks[0][asked.offset : asked.offset + most_bytes])
    with suppress(NotFound, Corrupt, Busy):  # it is reported when it comes first
        for digest in others:
            if size_bytes + len(chunks[-1]) > most_bytes:
                break
            chunks.append(read(digest))
            size_bytes += len(chunks[-1])
    if size_bytes > most_bytes:
        chunks.pop()
    return ChunkData(tuple(map(len, chunks)), b"".join(chunks))


class _Holder:
    """What this node has learned about the link to a holder."""

    def __init__(self) -> None:
        self.requests = asyncio.Semaphore(_REQUESTS_PER_HOLDER)
        self.piece_bytes = _LEAST_BYTES
        self.failed_s = float("-inf")

    def measured(self, size_bytes: int, took_s: float) -> None:
        if took_s > _REQUEST_S:
            self.piece_bytes = max(_LEAST_BYTES, int(size_bytes * _REQUEST_S / took_s))
        elif took_s < _REQUEST_S / 2 and 2 * size_bytes >= self.piece_bytes:
            self.piece_bytes = min(_MOST_BYTES, 2 * self.piece_bytes)


class PeerChunks:
    """Reads from other nodes, through a voter if there is no direct link."""

    def __init__(self, host: LoopHost, view: View, peers: Peers, threads: FileThreads) -> None:
        self._host = host
        self._view = view
        self._peers = peers
        self._threads = threads
        self._holders: defaultdict[str, _Holder] = defaultdict(_Holder)
        self.received_bytes = 0

    async def read(
        self, digest: str, chunks: Iterable[str], patience_s: float = 0.0
    ) -> AsyncGenerator[list[Chunk], None]:
        """Yield these chunks of a set in order, several at a time.

        Raises NodeUnreachable once no holder has sent anything for `patience_s`, NotFound if the
        set has no holder, and Corrupt if no holder has a sound copy of a chunk.
        """
        wanted, count = deque(chunks), 16
        while wanted:
            received = await self._from_any(digest, tuple(islice(wanted, count)), patience_s)
            for _ in received:
                wanted.popleft()
            count = min(_MOST_DIGESTS, 2 * len(received) + 2)
            yield received

    async def _from_any(self, digest: str, chunks: tuple[str, ...], wait_s: float) -> list[Chunk]:
        deadline_s, has_waited = self._host.clock.monotonic_s() + wait_s, False
        while True:
            try:
                return await self._from_holders(digest, chunks)
            except (NotFound, Corrupt):
                known = self._others(digest)
                await self._host.ask(addresses.REPLICA, Barrier())
                if set(self._others(digest)) <= set(known):  # the view was up to date
                    raise
            except NodeUnreachable:
                if has_waited and self._host.clock.monotonic_s() >= deadline_s:
                    raise
                await asyncio.sleep(_AGAIN_S)
                has_waited = True

    async def _from_holders(self, digest: str, chunks: tuple[str, ...]) -> list[Chunk]:
        holders, reachable = self._others(digest), self._peers.reachable()
        away = [node for node in holders if node not in reachable]
        for node in (each for each in holders if each in reachable):
            try:
                ask = partial(self._host.ask, at_node(node, addresses.FILES))
                return await self.read_at(node, chunks, ask)
            except JobdError as error:
                self._holders[node].failed_s = self._host.clock.monotonic_s()
                if not isinstance(error, NotFound | Corrupt):
                    away.append(node)
        if away:
            raise self._away(digest, away[0])
        raise self._lost(digest, chunks[0])

    def _others(self, digest: str) -> list[str]:
        """Return the other holders. Those that failed last come last, and voters come first."""
        others = [node for node in holders_of(self._view, digest) if node != self._peers.node]
        voters = self._peers.voters()
        return sorted(others, key=lambda node: (self._holders[node].failed_s, node not in voters))

    def _away(self, digest: str, node: str) -> JobdError:
        if name := dataset_of(self._view, digest):
            return NodeUnreachable.at(node, f"the dataset {name}")
        if holders_of(self._view, digest) != (node,):
            return NodeUnreachable.at(node, f"the file set {digest}")
        error = NodeUnreachable.at(node, f"the only copy of the file set {digest}")
        error.remedy = (
            "Try again when that node is back. A voter copies a worker's artifacts in the "
            "background, but only up to the worker's `node.copy_artifacts_up_to`, and only "
            "while it has room."
        )
        return error

    def _lost(self, digest: str, chunk: str) -> JobdError:
        if not holders_of(self._view, digest):
            return lost_set(self._view, digest)
        return Corrupt(
            f"the file set {digest} is damaged: no node has an intact copy of its chunk {chunk}",
            remedy="Upload the files again, or run the job that made them again.",
        )

    async def read_at(self, node: str, chunks: Sequence[str], ask: AskChunks) -> list[Chunk]:
        """Return the first of these chunks from one node. Raises Corrupt, and as `ask` does."""
        chunks = tuple(chunks[:_MOST_DIGESTS])
        answer = await self._ask(node, chunks, 0, ask)
        data = answer.data
        while len(data) < sum(answer.sizes):
            data += (await self._ask(node, chunks[:1], len(data), ask)).data
        return await self._threads.run(_verified, chunks, answer.sizes, data)

    async def _ask(
        self, node: str, chunks: tuple[str, ...], offset: int, ask: AskChunks
    ) -> ChunkData:
        holder, now_s = self._holders[node], self._host.clock.monotonic_s
        async with holder.requests:
            began_s, asked = now_s(), ReadChunks(chunks, holder.piece_bytes, offset)
            answer = await ask(asked)
        if not answer.data or not answer.sizes or max(answer.sizes) > limits.FILE_CHUNK_BYTES:
            raise Corrupt(f"node {node} sent malformed chunks")
        holder.measured(len(answer.data), now_s() - began_s)
        self.received_bytes += len(answer.data)
        return answer


def _verified(digests: tuple[str, ...], sizes: tuple[int, ...], data: bytes) -> list[Chunk]:
    chunks, start = [], 0
    for digest, size_bytes in zip(digests, sizes, strict=False):
        chunk = data[start : start + size_bytes]
        if digest_of(chunk) != digest:
            raise Corrupt(f"the chunk {digest} arrived damaged")
        chunks.append((digest, chunk))
        start += size_bytes
    return chunks
