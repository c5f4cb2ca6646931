"""`Packed`: a value as it was when it was handed over."""

from __future__ import annotations

import secrets
from typing import Any

import msgspec

from actors.runtime.codec.values import Blob


class Packed(msgspec.Struct, frozen=True, gc=False):  # a cycle through a ref ends with its call
    """The msgpack of a value, which refers to its large `blobs` and to its `refs` by position.

    Only a value without refs can be sent. `packing.when_resolved` puts their values inside it.
    """

    body: bytes
    blobs: tuple[Blob, ...] = ()
    refs: tuple[Any, ...] = ()

    @property
    def size_bytes(self) -> int:
        """The memory that it takes."""
        return len(self.body) + sum(map(len, self.blobs)) if self.blobs else len(self.body)

    def as_list(self) -> list[bytes]:
        """Return the value as a job's input or output can hold it."""
        return [self.body, *(bytes(data_of(blob)) for blob in self.blobs)]

    @classmethod
    def of_list(cls, parts: list[bytes]) -> Packed:
        """Return the value of `as_list`."""
        return cls(parts[0], tuple(parts[1:]))


class StoredBlob:
    """A blob of `actors.put`, which an actor needs to receive only once."""

    __slots__ = ("__weakref__", "data", "number")

    def __init__(self, data: Blob) -> None:
        self.data = data
        self.number = secrets.randbits(63)

    def __len__(self) -> int:
        return len(self.data)


def data_of(blob: Blob) -> Blob:
    """Return the bytes of any blob."""
    return blob.data if blob.__class__ is StoredBlob else blob


def read_only(blob: Blob) -> Blob:
    """Return a blob whose memory no array can take."""
    is_fixed = blob.__class__ is bytes or blob.__class__ is StoredBlob
    return blob if is_fixed else memoryview(blob).toreadonly()
