"""The working directories that stay on their node after an attempt, and the rules for them.

Rules:
K1  A folder stays after its attempt has failed, or if a pattern of `artifacts` matched nothing.
K2  A node keeps `KEPT_FOLDERS` of these folders. Beyond that, the job with the most folders loses
    its oldest, so a fan-out that fails can't displace the folder of another job.
K3  A folder with uncollected artifacts may be their only copy. It doesn't count for K2, and only a
    user can delete it before its deadline.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from typing import NamedTuple

import msgspec

from actors import limits
from actors.model import keys


class KeptFolder(msgspec.Struct, frozen=True):
    """The folder of an attempt, and its deadline."""

    attempt: str
    until_ms: int
    is_uncollected: bool

    @property
    def job_id(self) -> str:
        """The id of the attempt's job."""
        return keys.attempt_parts(self.attempt)[0]


class FolderSize(msgspec.Struct, frozen=True):
    """The space that a folder takes, and whether it is a volume of the container engine."""

    size_bytes: int
    is_in_engine: bool


class Selection(msgspec.Struct, frozen=True):
    """The files of a kept folder that match some patterns.

    With `is_artifacts`, these are the job's own patterns, so an archive of its artifacts will do.
    """

    attempt: str
    patterns: tuple[str, ...]
    is_artifacts: bool = False


class Source(NamedTuple):
    """Files of a kept folder, and the node that has them."""

    node: str
    selection: Selection


def surplus(folders: Collection[KeptFolder], now_ms: int) -> list[KeptFolder]:
    """Return the folders that have expired, or that exceed the node's limit (K2, K3)."""
    going = [each for each in folders if each.until_ms <= now_ms]
    counted = [each for each in folders if each.until_ms > now_ms and not each.is_uncollected]
    while len(counted) > limits.KEPT_FOLDERS:
        counts = Counter(each.job_id for each in counted)
        going.append(min(counted, key=lambda each: (-counts[each.job_id], each.until_ms)))
        counted.remove(going[-1])
    return going
