"""The port of a node's chunk store."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple, Protocol

from actors import limits
from actors.core.files.bundle import Chunk
from actors.core.files.listing import Summary


class Missing(NamedTuple):
    """The chunks that a node needs next for a set.

    `size_bytes` counts all missing chunks that are known so far, even beyond those in `digests`.
    `summary` is None until the root is there, and `has_listing` is false until all pages are.
    """

    digests: list[str]
    size_bytes: int
    summary: Summary | None
    has_listing: bool = False


class ChunkUsage(NamedTuple):
    """The bytes of all chunks, the bytes that they may take, and how many the disk can spare."""

    used_bytes: int
    budget_bytes: int
    spare_bytes: int
    is_windows_drive: bool = False  # then evictions don't add to `spare_bytes`

    @property
    def room_bytes(self) -> int:
        """How many more bytes fit. It is negative when a limit has been exceeded."""
        return min(self.budget_bytes - self.used_bytes, self.spare_bytes)

    @property
    def cache_room_bytes(self) -> int:
        """How many more bytes of caches fit. They leave a part of the share free for uploads."""
        share_bytes = self.used_bytes + self.room_bytes
        return self.room_bytes - share_bytes * limits.FILES_UPLOAD_PERCENT // 100


class ChunkStore(Protocol):
    """Chunks by digest, and the pins and marks that keep them.

    Every method may block, may be called from any thread, and may raise ReadOnly or StorageFailed.
    """

    def pin(self, digest: str, now_ms: int) -> None:
        """Keep the chunks of a set, durably, and note the time of its last use. Raises Busy."""

    def missing(self, digest: str, limit: int) -> Missing:
        """Return what a pinned set lacks: its root, else its pages, else the chunks of its files.

        Raises InvalidInput or TooLarge for a malformed listing.
        """

    def add(self, digest: str, chunks: Sequence[Chunk]) -> None:
        """Store verified chunks that `missing` has named. Raises Conflict for any other."""

    def collect(self, name: str, chunks: Sequence[Chunk]) -> None:
        """Store chunks under a pinned temporary name, while their set has no digest yet."""

    def put(self, digest: str, chunks: Mapping[str, bytes], now_ms: int) -> Summary | None:
        """Pin, store and `mark` a small set that this node has packed. Raises Busy.

        The chunks include its whole listing.
        """

    def offer(self, name: str, digests: Sequence[str]) -> list[str]:
        """Keep those of these chunks that are here under a pinned name, and return the others."""

    def collected(self, prefix: str) -> dict[str, tuple[int, int]]:
        """Return the kept bytes and the last use of each pinned name with this prefix."""

    def mark(self, digest: str) -> Summary | None:
        """Check and sync a pinned set, and keep it until `unmark`. Return None if it is incomplete.

        Raises InvalidInput or TooLarge for a listing that breaks a rule.
        """

    def unmark(self, digest: str) -> None:
        """Leave only a pin in place of a set's mark."""

    def unpin(self, name: str) -> None:
        """Remove a pin, unless the set is marked."""

    def marked(self) -> dict[str, int]:
        """Return the time of the last use of each marked set, the oldest first."""

    def damaged(self) -> list[str]:
        """Return the marked sets that lack a chunk, because a read found it damaged."""

    def read(self, digest: str) -> bytes:
        """Return a verified chunk. A damaged chunk is deleted. Raises NotFound, Corrupt."""

    def sweep(self, before_ms: int, keep: Collection[str]) -> None:
        """Remove pins last used before a time, and then all chunks that nothing keeps."""

    def freed_by(self, digests: Collection[str]) -> int:
        """Return the size of the chunks that nothing but these sets keeps."""

    def usage(self) -> ChunkUsage:
        """Return how much space the chunks take, and how much they may take."""

    def close(self) -> None:
        """Sync what has arrived, so that a transfer can resume, and close the store."""
