"""Where work was sent from."""

from __future__ import annotations

import msgspec


class Origin(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """A folder on the sender's machine. If Git tracks it, `has_edits` compares it with `commit`.

    `submitted_in` is the folder in which you ran jobctl, if that is another one. It only helps to
    find a job by its name, so it needs no newer schema: an older node may ignore it.
    """

    folder: str
    commit: str = ""
    has_edits: bool = False
    submitted_in: str = ""
