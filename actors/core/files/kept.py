"""The working directories that stay on their node after an attempt, and the rules for them.

Rules:
K1  A folder stays after its attempt has failed, or if a pattern of `artifacts` matched nothing.
K2  A node keeps `KEPT_FOLDERS` of these folders. Beyond that, the job name with the most folders
    loses its oldest, so a failing fan-out or schedule can't displace the folder of another job.
K3  A folder with uncollected artifacts may be their only copy. It doesn't count for K2, and only a
    user can delete it before its deadline.
K4  Nobody can read a folder while its machine sleeps, so deadlines follow the clock of `Ageing`.
K5  The time that a node was stopped postpones its deadlines. Each sweep records that the node is
    running, so a node that restarts every day still reaches them.
K6  A folder that a restored cluster doesn't know is protected: it has no deadline, and K3 applies.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection
from typing import NamedTuple

import msgspec

from actors import limits
from actors.core.store.view import View
from actors.model import keys


class KeptFolder(msgspec.Struct, frozen=True):
    """The folder of an attempt, and its deadline."""

    attempt: str
    until_ms: int
    is_uncollected: bool
    seen_ms: int  # when its node was last known to be running
    is_protected: bool = False

    @property
    def job_id(self) -> str:
        """The id of the attempt's job."""
        return keys.attempt_parts(self.attempt)[0]

    def resumed(self, started_ms: int) -> KeptFolder:
        """Postpone the deadline by the time that the node was stopped before this start (K5)."""
        stopped_ms = max(0, started_ms - self.seen_ms)
        return msgspec.structs.replace(
            self, until_ms=self.until_ms + stopped_ms, seen_ms=self.seen_ms + stopped_ms
        )


class FolderSize(msgspec.Struct, frozen=True):
    """The space that a folder takes, and whether it is a volume of the container engine."""

    size_bytes: int
    is_in_engine: bool
    problem: str = ""  # why the size lacks that volume


class Selection(msgspec.Struct, frozen=True):
    """The files of a kept folder that match some patterns.

    With `is_artifacts`, these are the job's own patterns, so an archive of its artifacts will do.
    With `checkpoint`, they are in that job's checkpoint directory, as the attempt has left it.
    """

    attempt: str
    patterns: tuple[str, ...]
    is_artifacts: bool = False
    checkpoint: str = ""


class Source(NamedTuple):
    """Files of a kept folder, and the node that has them."""

    node: str
    selection: Selection


def _name_of(view: View, job_id: str) -> str:
    entry = view.get(keys.job(job_id))
    return entry.noun.name if entry is not None else job_id


def surplus(view: View, folders: Collection[KeptFolder], now_ms: int) -> list[KeptFolder]:
    """Return the folders that have expired, or that exceed the node's limit (K2, K3, K6)."""
    going = [each for each in folders if each.until_ms <= now_ms and not each.is_protected]
    counted = [each for each in folders if each.until_ms > now_ms and not each.is_uncollected]
    names = {each: _name_of(view, each.job_id) for each in counted}
    while len(counted) > limits.KEPT_FOLDERS:
        counts = Counter(names[each] for each in counted)
        going.append(min(counted, key=lambda each: (-counts[names[each]], each.until_ms)))
        counted.remove(going[-1])
    return going
