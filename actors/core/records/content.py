"""Blobs (content): values too large for a record, stored once per digest in compressed chunks.

Rules:
- A blob is immutable, and is deleted with its last reference.
- The first reference writes the blob, and checks `absent(head)`. Each further reference rewrites
  the head, and checks `exists(head)`. A deletion checks `at(head)`, so it conflicts if it missed a
  new reference.
- A transaction that deletes a reference either checks that another exists or deletes the blob too.
  So if the last two references are deleted concurrently, one conflicts and is retried.
"""

from __future__ import annotations

import hashlib
import zlib
from collections import OrderedDict
from collections.abc import Callable, Container, Iterator
from itertools import chain
from typing import Any, Final, NamedTuple

import msgspec

from actors import limits
from actors.core.spec.effort import take
from actors.core.store.txn import Check, Op, absent, at, exists
from actors.core.store.view import View
from actors.errors import Busy, TooLarge
from actors.model import keys
from actors.model.codec import encode
from actors.model.content import Content

# What is kept of it has to fit into a transaction, with the records that refer to it.
_KEPT_BYTES: Final = limits.TXN_BYTES - 2 * limits.VALUE_BYTES
_CACHED: Final = 8
_BYTES_PER_STEP: Final = 1024  # of the effort that a decision may take

# A digest says what is under it, so that this is a cache and no state.
_values: OrderedDict[tuple[str, object], Any] = OrderedDict()


class Change(NamedTuple):
    """A part of a transaction."""

    checks: tuple[Check, ...] = ()
    ops: tuple[Op, ...] = ()


def combined(*changes: Change) -> Change:
    """Return several changes as one. Of two operations on a key, the later one counts."""
    checks = dict.fromkeys(check for change in changes for check in change.checks)
    ops = dict(op for change in changes for op in change.ops)
    return Change(tuple(checks), tuple(ops.items()))


def lack_of_space(view: View, *, is_under_way: bool = False) -> Busy | None:
    """Return the error for a new blob if the store has no space for it."""
    most = limits.CONTENTS_BYTES + (limits.CONTENTS_RESERVE_BYTES if is_under_way else 0)
    if view.size_bytes("content") < most:
        return None
    return Busy(
        f"large inputs, outputs and modules already use the limit of {most} bytes (CONTENTS_BYTES)",
        remedy="Wait for finished jobs and runs to leave the store, or delete finished jobs or "
        "stored modules.",
    )


def hold(
    view: View, owner: str, name: str, data: bytes, *, is_under_way: bool = False
) -> tuple[str, Change]:
    """Return the digest of JSON text, and what puts it with a reference of the key `owner`.

    `name` is what errors call it. What a run under way needs may use the reserve.

    Raises TooLarge, and Busy when there is too much content.
    """
    take(len(data) // _BYTES_PER_STEP)
    if len(data) > limits.CONTENT_BYTES:
        raise TooLarge(
            f"{name} is {len(data)} bytes as JSON; the limit is {limits.CONTENT_BYTES} "
            "(CONTENT_BYTES)",
            remedy="Put large data in files that the job reads.",
        )
    digest = hashlib.sha256(data).hexdigest()
    key = keys.content(digest)
    if view.get(key) is not None:
        return digest, hold_again(view, owner, digest)
    if busy := lack_of_space(view, is_under_way=is_under_way):
        raise busy
    kept = zlib.compress(data, 1)
    if len(kept) > _KEPT_BYTES:
        raise TooLarge(
            f"{name} is {len(kept)} bytes even when compressed; the limit is {_KEPT_BYTES}"
        )
    head = (key, encode(Content(len(data))))
    return digest, Change((absent(key),), (head, *chunked(key, kept), _reference(digest, owner)))


def hold_again(view: View, owner: str, digest: str) -> Change:
    """Return what makes the key `owner` refer to content that another key refers to."""
    again = refer(view, keys.content(digest))
    assert again is not None, "content is there as long as something refers to it"
    check, op = again
    return Change((check,), (op, _reference(digest, owner)))


def release(view: View, owner: str, digest: str, going: Container[str]) -> Change:
    """Return what ends a reference, and deletes the content if it was the last.

    `going` are keys that the same transaction deletes.
    """
    own, prefix = keys.reference(digest, owner), keys.references_of(digest)
    # An eviction deletes the oldest first, so the earlier references are probably all going.
    references = chain(view.scan(prefix, after=own), view.scan(prefix))
    stays = next((key for key, _ in references if key != own and key not in going), None)
    if stays is not None:
        # If the last two references are deleted concurrently, this check makes one conflict.
        return Change((exists(stays),), ((own, None),))
    key = keys.content(digest)
    head = view.get(key)
    assert head is not None, "content is there as long as something refers to it"
    chunks = [(chunk, None) for chunk, _ in view.scan(keys.chunks_of(key))]
    return Change((at(key, head.revision),), ((own, None), (key, None), *chunks))


def text_of(view: View, digest: str) -> bytes:
    """Return JSON text that something refers to."""
    return zlib.decompress(joined(view, keys.content(digest)))


def value_of(view: View, digest: str, decode: Callable[[bytes], Any] = msgspec.json.decode) -> Any:
    """Return the value of JSON text that something refers to. It must not be changed.

    Raises msgspec.DecodeError and RecursionError for text that is not a value here.
    """
    key = digest, decode
    if key not in _values:
        _values[key] = decode(text_of(view, digest))
        if len(_values) > _CACHED:
            _values.popitem(last=False)
    _values.move_to_end(key)
    return _values[key]


def _reference(digest: str, owner: str) -> Op:
    return (keys.reference(digest, owner), encode(True))


# -- heads and their chunks, which pipeline definitions have, too


def chunked(key: str, data: bytes) -> Iterator[Op]:
    """Yield what puts the chunks of a head."""
    for i, start in enumerate(range(0, len(data), limits.CONTENT_CHUNK_BYTES)):
        yield keys.chunk(key, i), encode(data[start : start + limits.CONTENT_CHUNK_BYTES])


def joined(view: View, key: str) -> bytes:
    """Return what the chunks of a head are together."""
    return b"".join([chunk.record for _, chunk in view.scan(keys.chunks_of(key))])


def refer(view: View, key: str) -> tuple[Check, Op] | None:
    """Return what makes a new reference to a head safe, None when it is not there.

    It rewrites the head, so a deletion that has missed the reference conflicts.
    """
    entry = view.get(key)
    return (exists(key), (key, encode(entry.record))) if entry is not None else None
