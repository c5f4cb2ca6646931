"""Upload a file set. The node says which chunks it lacks, so an interrupted upload resumes.

Asking would take eight requests for one edited file. So the first request brings the chunks that
the node probably lacks, which is enough after an ordinary edit.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from functools import partial
from typing import Any, Final, Protocol

from actors.core.files.bundle import Chunk, batches, bundle
from actors.core.files.listing import digest_of, pages_naming
from actors.errors import Unavailable
from actors.folders.packing import FileChanged, Packed
from actors.model.notice import Notice
from jobd.files.sources import Prepared
from jobd.files.transfer import Progress, in_any_order

_FRUITLESS_ROUNDS: Final = 5  # after which a node evidently doesn't keep what it is sent
# These limit what is sent in vain if the node has it already.
_UNASKED_BYTES: Final = 128 * 1024
_WHOLE_LISTING_BYTES: Final = 16 * 1024
_SOUGHT_CHUNKS: Final = 64  # in a larger listing


class UploadPort(Protocol):
    """The operations of an upload. All are safe to repeat, and to call from any thread."""

    def send_set(self, digest: str, bundle: bytes, times: str) -> Mapping[str, Any]:
        """Like `put_set`, with chunks that the node may lack. `times` names one of the chunks."""

    def put_set(self, digest: str) -> Mapping[str, Any]:
        """Pin a set, and return its state with the chunks that are missing."""

    def add_chunks(self, digest: str, bundle: bytes) -> None:
        """Send chunks. If the set isn't pinned at this node, do nothing."""

    def put_times(self, digest: str, times: bytes) -> None:
        """Replace the modification times of a stored set."""


def upload(port: UploadPort, prepared: Prepared, progress: Progress | None = None) -> int:
    """Store a set durably in the cluster, and return the number of bytes that had to be sent.

    Raises InvalidInput if a file has changed since it was read, and the errors of the port.
    """
    try:
        return _upload(port, prepared, progress)
    except FileChanged:
        prepared.source.digests().forget()
        raise


def _upload(port: UploadPort, prepared: Prepared, progress: Progress | None) -> int:
    summary, state = prepared.packed.summary, _begin(port, prepared)
    sent: int = state.get("added_bytes", 0)
    fruitless, before = 0, None
    while state["state"] != "stored":
        if state["state"] == "incomplete":
            fruitless = fruitless + 1 if state["missing"] == before else 0
            if fruitless == _FRUITLESS_ROUNDS:
                raise Unavailable(
                    f"the node keeps asking for the same parts of {prepared.source.written}",
                    remedy="Connect to a single node rather than through a load balancer.",
                )
            before = state["missing"]
            sent += _send_missing(port, prepared.packed, state, progress)
        elif progress is not None:
            progress("copying", state["copied_bytes"], summary.size_bytes)
        state = port.put_set(summary.digest)
    if prepared.times:
        _send_times(port, prepared, state.get("times"))
    return sent


def _begin(port: UploadPort, prepared: Prepared) -> Mapping[str, Any]:
    """Send the times and the chunks that the node probably lacks, and return the set's state."""
    packed, times = prepared.packed, digest_of(prepared.times) if prepared.times else ""
    chunks = [(digest, packed.read_unverified(digest)) for digest in _likely(prepared)]
    fitting = next(batches([(times, prepared.times), *chunks] if times else chunks))
    with _explaining(packed, chunks):
        return port.send_set(packed.summary.digest, bundle(fitting), times)


def _likely(prepared: Prepared) -> list[str]:
    """Return the root, and the pages and the chunks of the changed files if they are small."""
    root, *pages = listing = prepared.packed.listing
    fresh = prepared.fresh if sum(prepared.fresh.values()) <= _UNASKED_BYTES else {}
    if sum(map(len, listing.values())) <= _WHOLE_LISTING_BYTES:
        return [root, *pages, *fresh]
    if len(fresh) > _SOUGHT_CHUNKS:
        return [root]
    return [root, *pages_naming(listing, fresh), *fresh]


def _send_times(port: UploadPort, prepared: Prepared, stored: str | None) -> None:
    """Send a set's times unless the cluster has them, or add a notice if it can't take them."""
    if stored is not None:
        if stored != digest_of(prepared.times):
            port.put_times(prepared.packed.summary.digest, prepared.times)
    elif any(each.path.lower().endswith("makefile") for each in prepared.packed.entries):
        text = (
            "the files lose their times, so `make` may miss a change; the cluster has "
            "reached FILE_TIMES, or your token has no scopes"
        )
        remedy = "build with `make -B`, and add this warning's code to `ignore`"
        prepared.notices.append(Notice("file_times_lost", text, remedy))


def _send_missing(
    port: UploadPort, packed: Packed, state: Mapping[str, Any], progress: Progress | None
) -> int:
    sent, total = 0, packed.summary.size_bytes
    is_data = not any(digest in packed.listing for digest in state["missing"])
    chunks = ((digest, packed.read_unverified(digest)) for digest in state["missing"])
    for size_bytes in in_any_order(partial(_add, port, packed), batches(chunks)):
        sent += size_bytes
        if progress is not None and is_data:
            progress("sending", min(total, total - state["missing_bytes"] + sent), total)
    return sent


def _add(port: UploadPort, packed: Packed, chunks: list[Chunk]) -> int:
    body = bundle(chunks)
    with _explaining(packed, chunks):
        port.add_chunks(packed.summary.digest, body)
    return len(body)


@contextmanager
def _explaining(packed: Packed, chunks: list[Chunk]) -> Iterator[None]:
    """The node verifies chunks, so they are hashed here only to explain a failure."""
    try:
        yield
    except Exception:  # each port has its own errors
        for digest, data in chunks:
            packed.verify(digest, data)
        raise
