"""Tell a save in progress from a log that keeps growing.

A copy of a running job's files is good if nothing but logs has changed from a while before the copy
until its end. Only its name marks a log, because a slow save grows in just the same way.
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


def unsettled(before: Stamps, after: Stamps) -> list[str]:
    """Return the files other than logs that were written or deleted between two looks."""
    changed = (path for path in before.keys() | after.keys() if before.get(path) != after.get(path))
    return sorted(path for path in changed if not is_log(path))
