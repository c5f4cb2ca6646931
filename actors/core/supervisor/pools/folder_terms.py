"""The part of a launch that `actors/core/files/pool_folder.py` needs. Keepers on Ray import it."""

from __future__ import annotations

from typing import NamedTuple


class FolderTerms(NamedTuple):
    """The holder's terms for the folder of an attempt that isn't resumable."""

    costly_after_ms: int  # the work is costly once it has run for this long
    share_bytes: int  # the holder's share for files; 0 if it has no limit
