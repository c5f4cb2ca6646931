"""Tell a save in progress from a log that keeps growing.

A copy of a running job's files is good if nothing but logs has changed from a while before the copy
until its end. A slow save grows just like a log, so a log also needs a log's name. A table may be
either, so it first gets some time to settle (`actors/backends/regular_copies.py`).
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Final

Stamps = Mapping[str, tuple[int, float]]  # the size and the time of each file, by its path

_LOG: Final = re.compile(
    r"\.(log(\.\d+)?|out|err|txt|csv|tsv|jsonl|ndjson)$|\.tfevents\.|/wandb/|/mlruns/.*/metrics/"
    r"|[/_.-](logs?|stdout|stderr|progress|metrics|status|heartbeat)(\.json)?$"
)


def is_log(path: str) -> bool:
    """Return whether a file only reports on a job, so that any of its versions will do."""
    return _LOG.search(f"/{path.lower()}") is not None


def written(before: Stamps, after: Stamps) -> list[str]:
    """Return the files that were written or deleted between two looks."""
    paths = before.keys() | after.keys()
    return sorted(path for path in paths if before.get(path) != after.get(path))


def unsettled(before: Stamps, after: Stamps) -> list[str]:
    """Return the files other than logs that were written or deleted between two looks."""
    return [path for path in written(before, after) if not is_log(path)]
