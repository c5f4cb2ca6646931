"""Load the encryption of secrets lazily, so that only nodes that use secrets pay for it."""

from __future__ import annotations

from pathlib import Path

from actors.core.security.sealing import SealBox


def open_seal_box(data: Path) -> SealBox:
    """Return the box over this data directory's key: 30 ms and 7 MiB at the first call."""
    from actors.backends.security.seal_box import KeyFileBox

    return KeyFileBox(data / "keys")
