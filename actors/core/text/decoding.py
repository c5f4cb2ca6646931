"""Turn the bytes of a file that a person has saved into text."""

from __future__ import annotations

import json
from contextlib import suppress


def decoded(data: bytes, errors: str = "strict") -> str:
    """Return text in UTF-8, UTF-16 or UTF-32, without a byte order mark. Raises UnicodeDecodeError.

    PowerShell's `>` writes UTF-16, and Notepad may add the mark to UTF-8.
    """
    return data.decode(json.detect_encoding(data), errors)


def in_utf8(data: bytes) -> bytes:
    """Convert a file for a reader that takes only UTF-8, and leave any invalid bytes to it."""
    with suppress(UnicodeDecodeError):
        return decoded(data).encode()
    return data
