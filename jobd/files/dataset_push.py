"""Push a folder to a node as a dataset.

A scan finds the size and any bad name before anything is sent, and lists the packs in a temporary
file. Batches of chunks are then read, hashed and offered ahead of the requests that send them, so
the network never waits for a hash. Each file is read at most once.
"""

from __future__ import annotations

import tempfile
import threading
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import IO, Any, Final, Literal

import msgspec

from actors import limits
from actors.core.files.bundle import Chunk, bundles
from actors.core.files.listing import FileEntry, build_listing, digest_of
from actors.core.files.packs import MARKER, check_dataset_size, index_of, paths_of
from actors.errors import InvalidInput, ReadOnly, Unavailable
from actors.folders.dataset_reading import LocalPack, scan
from actors.folders.known_digests import SETTLED_NS
from actors.folders.packing import FileChanged
from jobd.files.cache_files import cache_of, name_for, save
from jobd.files.outcomes import Pushed
from jobd.files.transfer import Progress, counting, in_any_order, overlapped

Step = Literal["begin_push", "offer_chunks", "push_chunks", "finish_push"]
# Performs an operation for a node's id, with bytes or JSON as its body. Any thread may call it.
Request = Callable[[Step, str, Any], Any]

_BATCH_BYTES: Final = 8 * 1024 * 1024
_BATCH_CHUNKS: Final = 256
_PASSES: Final = 5  # a node that crashes loses its last chunks, so they are offered again
_SPECIAL_TOLD: Final = 20


@dataclass(slots=True)
class _Piece:
    """A chunk on its way. If its digest is known, `load` is called only if the node lacks it."""

    digests: list[str]  # of its file in the set; an unknown digest is empty
    number: int
    data: bytes = b""
    load: Callable[[], bytes] = lambda: b""
    counted_bytes: int = 0  # for the progress, which leaves out indexes and the listing

    @property
    def digest(self) -> str:
        return self.digests[self.number]


def push(
    request: Request,
    folder: Path,
    node: str,
    progress: Progress | None = None,
    *,
    follow_links: bool = False,
) -> Pushed:
    """Push a folder, and return once the dataset has its contents.

    Raises InvalidInput, TooLarge, ReadOnly, and the errors of the requests.
    """
    if not folder.is_dir():
        problem = "is not a folder" if folder.exists() else "does not exist"
        raise InvalidInput(f"{folder} {problem}", remedy="Name the folder that has the data.")
    begun = request("begin_push", "", {"node": node})  # fails before a long scan
    with tempfile.TemporaryFile() as spool:
        scanned = _Scanned(folder, spool, progress, follow_links=follow_links)
        size = {"files": scanned.files, "size_bytes": scanned.size_bytes}
        request("begin_push", "", {"node": begun["node"], **size})
        sent_bytes = 0
        for _ in range(_PASSES):
            sender = _Sender(request, begun["node"], scanned, progress)
            end = {"set": sender.send_all(), "replaces": begun["replaces"]}
            sent_bytes += sender.sent_bytes
            while (state := request("finish_push", begun["node"], end)["state"]) == "checking":
                pass
            if state == "stored":
                totals = (scanned.files, scanned.size_bytes, sent_bytes)
                return Pushed(end["set"], begun["node_name"], *totals, scanned.special)
    raise Unavailable(
        f"node {begun['node_name']} keeps losing parts of the dataset",
        remedy=f"Check it with `jobctl node doctor {begun['node_name']}`, and push again.",
    )


class _Scanned:
    """The packs of a folder, and the digests of their chunks as far as they are known."""

    def __init__(
        self, folder: Path, spool: IO[bytes], progress: Progress | None, *, follow_links: bool
    ) -> None:
        self.folder = folder
        self._follow_links = follow_links
        self.files = self.size_bytes = 0
        self.special: list[str] = []
        self._spool = spool
        self._packs: list[tuple[int, list[str]]] = []  # the length in the spool, and the digests
        self._cache = cache_of("packs") / name_for(folder)
        self._settled: dict[str, list[str]] = {}  # by a hash of the members and their versions
        try:
            self._scan(progress)
        except OSError as error:
            raise ReadOnly(f"can't write to {tempfile.gettempdir()}: {error.strerror}") from None
        if not self.files:
            raise InvalidInput(f"{folder} has no files", remedy="Check that its disk is mounted.")

    def _scan(self, progress: Progress | None) -> None:
        known: dict[str, list[str]] = {}
        with suppress(OSError, ValueError, msgspec.DecodeError):
            known = msgspec.msgpack.decode(self._cache.read_bytes(), type=dict[str, list[str]])
        members, settled_ns = 0, time.time_ns() - SETTLED_NS
        for pack in scan(
            str(self.folder.resolve()), self._leave_out, follow_links=self._follow_links
        ):
            self.files += sum(member.kind != "directory" for member in pack.members)
            self.size_bytes += pack.size_bytes
            check_dataset_size(members := members + len(pack.members), self.size_bytes)
            data = msgspec.msgpack.encode(pack)
            key, chunks = digest_of(data), -(-pack.size_bytes // limits.FILE_CHUNK_BYTES)
            digests = known.pop(key, None) or [""] * chunks
            if max(pack.versions)[0] < settled_ns:
                self._settled[key] = digests
            self._packs.append((self._spool.write(data), digests))
            if progress is not None:
                progress("scanning", self.size_bytes, 0)
        self._spool.flush()

    def _leave_out(self, path: str) -> None:
        if len(self.special) < _SPECIAL_TOLD:
            self.special.append(path)

    def packs(self) -> Iterator[tuple[LocalPack, list[str]]]:
        self._spool.seek(0)
        for length, digests in self._packs:
            yield msgspec.msgpack.decode(self._spool.read(length), type=LocalPack), digests

    def save_digests(self) -> None:
        save(self._cache, msgspec.msgpack.encode(self._settled))


class _Sender:
    """One pass over all chunks of a dataset."""

    def __init__(
        self, request: Request, node: str, scanned: _Scanned, progress: Progress | None
    ) -> None:
        self._request = request
        self._node = node
        self._scanned = scanned
        self._count = counting(progress, "sending", scanned.size_bytes)
        self._reading = threading.Lock()  # several readers would compete for the disk and the GIL
        self._files: list[tuple[str, int, list[str]]] = []  # of the set
        self.sent_bytes = 0

    def send_all(self) -> str:
        """Send the chunks that the node lacks, and return the digest of the set."""
        try:
            self._send(self._pieces())
            entries = (FileEntry(path, "file", size, tuple(d)) for path, size, d in self._files)
            summary, chunks = build_listing([MARKER, *entries])
            self._send(_Piece([""], 0, data) for data in chunks.values())
        finally:
            self._scanned.save_digests()  # also after Ctrl-C, so that resuming reads less
        return summary.digest

    def _pieces(self) -> Iterator[_Piece]:
        for position, (pack, digests) in enumerate(self._scanned.packs()):
            yield (index := _Piece([""], 0, index_of(pack.members)))
            index_path, path = paths_of(position)
            self._files += (
                (index_path, len(index.data), index.digests),
                (path, pack.size_bytes, digests),
            )
            for number, start in enumerate(range(0, pack.size_bytes, limits.FILE_CHUNK_BYTES)):
                load = partial(pack.read, start)
                size_bytes = min(limits.FILE_CHUNK_BYTES, pack.size_bytes - start)
                yield _Piece(digests, number, b"", load, size_bytes)

    def _send(self, pieces: Iterable[_Piece]) -> None:
        offered = overlapped(self._offer, _batches(pieces))
        chunks = (chunk for batch, missing in offered for chunk in self._chunks(batch, missing))
        self.sent_bytes += sum(in_any_order(self._push, bundles(chunks)))

    def _offer(self, batch: list[_Piece]) -> tuple[list[_Piece], set[str]]:
        """Complete the digests of a batch, and return it with the digests that the node lacks."""
        unknown = [piece for piece in batch if not piece.digest]
        with self._reading:
            for piece in unknown:
                piece.data = piece.data or piece.load()
        for piece in unknown:
            piece.digests[piece.number] = digest_of(piece.data)
        offer = {"digests": [piece.digest for piece in batch]}
        return batch, set(self._request("offer_chunks", self._node, offer)["missing"])

    def _chunks(self, batch: list[_Piece], missing: set[str]) -> Iterator[Chunk]:
        for piece in batch:
            if (digest := piece.digest) in missing:
                missing.remove(digest)
                data = piece.data or piece.load()
                if not piece.data and digest_of(data) != digest:
                    piece.digests[:] = [""] * len(piece.digests)
                    raise FileChanged(f"a file in {self._scanned.folder}")
                yield digest, data
            self._count(piece.counted_bytes)

    def _push(self, bundle: bytes) -> int:
        self._request("push_chunks", self._node, bundle)
        return len(bundle)


def _batches(pieces: Iterable[_Piece]) -> Iterator[list[_Piece]]:
    batch, size_bytes = [], 0
    for piece in pieces:
        batch.append(piece)
        if not piece.digest:  # its data will be in memory
            size_bytes += len(piece.data) + piece.counted_bytes
        if size_bytes >= _BATCH_BYTES or len(batch) == _BATCH_CHUNKS:
            yield batch
            batch, size_bytes = [], 0
    if batch:
        yield batch
