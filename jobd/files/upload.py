"""Upload a file set. The node says which chunks it lacks, so an interrupted upload resumes."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Any, Final, Protocol

from actors.core.files.bundle import Chunk, batches, bundle
from actors.core.files.listing import digest_of
from actors.errors import Unavailable
from actors.folders.packing import FileChanged, Packed
from actors.model.notice import Notice
from jobd.files.sources import Prepared
from jobd.files.transfer import Progress, in_any_order

_FRUITLESS_ROUNDS: Final = 5  # after which a node evidently doesn't keep what it is sent


class UploadPort(Protocol):
    """The operations of an upload. All are safe to repeat, and to call from any thread."""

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
    summary = prepared.packed.summary
    sent, fruitless, before = 0, 0, None
    while (state := port.put_set(summary.digest))["state"] != "stored":
        if state["state"] == "copying":
            if progress is not None:
                progress("copying", state["copied_bytes"], summary.size_bytes)
            continue
        fruitless = fruitless + 1 if state["missing"] == before else 0
        if fruitless == _FRUITLESS_ROUNDS:
            raise Unavailable(
                f"the node keeps asking for the same parts of {prepared.source.written}",
                remedy="Connect to a single node rather than through a load balancer.",
            )
        before = state["missing"]
        sent += _send_missing(port, prepared, state, progress)
    if prepared.times:
        _send_times(port, prepared, state.get("times"))
    return sent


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
    port: UploadPort, prepared: Prepared, state: Mapping[str, Any], progress: Progress | None
) -> int:
    packed, sent = prepared.packed, 0
    total = packed.summary.size_bytes
    is_data = not any(digest in packed.listing for digest in state["missing"])
    chunks = ((digest, packed.read_unverified(digest)) for digest in state["missing"])
    add = partial(_add, port, packed)
    try:
        for size_bytes in in_any_order(add, batches(chunks)):
            sent += size_bytes
            if progress is not None and is_data:
                progress("sending", min(total, total - state["missing_bytes"] + sent), total)
    except FileChanged:
        prepared.source.digests().forget()
        raise
    return sent


def _add(port: UploadPort, packed: Packed, chunks: list[Chunk]) -> int:
    """Send chunks. The node verifies them, so they are hashed here only to explain a failure."""
    body = bundle(chunks)
    try:
        port.add_chunks(packed.summary.digest, body)
    except Exception:  # each port has its own errors
        for digest, data in chunks:
            packed.verify(digest, data)
        raise
    return len(body)
