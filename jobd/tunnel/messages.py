"""The messages of a tunnel: bytes, and notes about them. On a WebSocket, notes are JSON text."""

from __future__ import annotations

from typing import Self, TypeAlias

import msgspec

from actors import errors
from actors.errors import JobdError


class _Note(msgspec.Struct, frozen=True, tag=str.lower):
    pass


class Opened(_Note, frozen=True):
    """The far end is connected. This note, or a `Failure`, is the first message from that end."""


class Eof(_Note, frozen=True):
    """The sender has no more bytes, but goes on receiving."""


class Done(_Note, frozen=True):
    """The tunnel has ended in order. The receiver closes the WebSocket."""


class Failure(_Note, frozen=True):
    """The tunnel has ended with an error. The receiver closes the WebSocket."""

    code: str
    message: str
    remedy: str = ""

    @classmethod
    def of(cls, error: JobdError) -> Self:
        """Return the note that reports an error."""
        return cls(error.code, error.message, error.remedy)

    def as_error(self) -> JobdError:
        """Return the error, in its original class unless that class needs further arguments."""
        classes = (getattr(errors, name) for name in errors.__all__)
        plain = {each.code: each for each in classes if each.__init__ is JobdError.__init__}
        error: JobdError = plain.get(self.code, JobdError)(self.message, remedy=self.remedy)
        return error


Note: TypeAlias = Opened | Eof | Done | Failure
Message: TypeAlias = bytes | Note
