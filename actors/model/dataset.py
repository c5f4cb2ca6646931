"""`dataset/<name>`: a name for a file set that stays on the nodes that hold it."""

from __future__ import annotations

from typing import Final

import msgspec

RECOVERED: Final = "recovered-"  # begins the names of files that a restored cluster didn't know


class Dataset(msgspec.Struct, frozen=True, array_like=True):
    """The current contents of a dataset. `node` received them last, or ran the job that made them.

    `files` and `size_bytes` describe the files that a job sees, not the packs that contain them.
    """

    set: str
    files: int
    size_bytes: int
    node: str
    updated_ms: int
    is_from_job: bool = False  # so nobody has chosen its holders, apart from `node`
