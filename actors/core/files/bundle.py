"""Bundles: several chunks in one request or message.

Each chunk is preceded by its SHA-256 digest (32 bytes) and its length (4 bytes, big-endian).
"""

from __future__ import annotations

import struct
from collections.abc import Iterable, Iterator
from typing import Final

from actors import limits
from actors.core.files.listing import digest_of
from actors.errors import InvalidInput

Chunk = tuple[str, bytes]  # the digest and the data

_HEADER: Final = struct.Struct(">32sI")
HEADER_BYTES: Final = _HEADER.size
_BUNDLE_BYTES: Final = limits.BODY_BYTES - 16 * 1024  # a client's message also holds its request


def bundle(chunks: Iterable[Chunk]) -> bytes:
    """Return one bundle with all of these chunks."""
    parts: list[bytes] = []
    for digest, data in chunks:
        parts += (_HEADER.pack(bytes.fromhex(digest), len(data)), data)
    return b"".join(parts)


def bundles(chunks: Iterable[Chunk]) -> Iterator[bytes]:
    """Return bundles that each fit into a request, on either transport."""
    return map(bundle, batches(chunks))


def batches(chunks: Iterable[Chunk]) -> Iterator[list[Chunk]]:
    """Yield the chunks of each bundle that `bundles` makes."""
    batch: list[Chunk] = []
    size_bytes = 0
    for chunk in chunks:
        more = HEADER_BYTES + len(chunk[1])
        if size_bytes + more > _BUNDLE_BYTES:
            yield batch
            batch, size_bytes = [], 0
        batch.append(chunk)
        size_bytes += more
    if batch:
        yield batch


def unbundle(data: bytes) -> list[Chunk]:
    """Return the chunks of a bundle, each checked against its digest. Raises InvalidInput."""
    chunks = []
    at = 0
    while at < len(data):
        if len(data) - at < HEADER_BYTES:
            raise InvalidInput("the bundle of chunks ends in the middle of a header")
        raw, length = _HEADER.unpack_from(data, at)
        digest, start = raw.hex(), at + HEADER_BYTES
        at = start + length
        if not 0 < length <= limits.FILE_CHUNK_BYTES or at > len(data):
            raise InvalidInput(f"the chunk {digest} has an impossible length of {length} bytes")
        chunk = data[start:at]
        if digest_of(chunk) != digest:
            raise InvalidInput(f"the chunk {digest} doesn't match its digest")
        chunks.append((digest, chunk))
    return chunks
