"""Tell a save in progress from a log that keeps growing.

A copy of a running job's files is good if nothing but logs has changed from a while before the copy
until its end. A slow save grows just like a log, so a log also needs a log's name. Two kinds of
files may be either: a table, and a file that is being rewritten. These count as saves until they
have been written for longer than a save takes.
"""

from __future__ import annotations

import re
from collections import defaultdict
from collections.abc import Iterable, Mapping
from typing import Final

Stamps = Mapping[str, tuple[int, float]]  # the size and the time of each file, by its path

LONGEST_SAVE_S: Final = 300.0

_TABLE: Final = r"\.(out|txt|csv|tsv|jsonl|ndjson)"
_SURE_LOG: Final = re.compile(
    r"\.(log(\.\d+)?|err)$|\.tfevents\.|/wandb/|/mlruns/.*/metrics/|/nohup\.out$"
    rf"|[/_.-](logs?|stdout|stderr|progress|metrics|status|heartbeat)(\.json|{_TABLE})?$"
)
_LOG: Final = re.compile(rf"{_SURE_LOG.pattern}|{_TABLE}$")
_SERIAL: Final = re.compile(r"\d+")


def is_log(path: str) -> bool:
    """Return whether a file is named like one that only reports on a job."""
    return _LOG.search(f"/{path.lower()}") is not None


def have_grown(paths: Iterable[str], before: Stamps, after: Stamps) -> bool:
    """Return whether all of these files are larger at the second look."""
    return all(_size(after, path) > _size(before, path) for path in paths)


def latest_log_bytes(stamps: Stamps) -> int:
    """Return the size of the files that are named like logs, counting the latest of each series."""
    logs = sorted(filter(is_log, stamps), key=lambda path: (stamps[path][1], path))
    return sum({_series_of(path): _size(stamps, path) for path in logs}.values())


class Settling:
    """What the looks at a running job have shown about its files.

    Files whose paths differ only in numbers count as one, because a job may keep starting new logs.
    """

    def __init__(self) -> None:
        self._logs: set[str] = set()  # which have been written for longer than a save takes
        self._written_s: dict[str, float] = defaultdict(float)  # since the last copy
        self._at_rest: Stamps = {}  # during the last copy

    def unsettled(self, before: Stamps, after: Stamps) -> list[str]:
        """Return the files that may be saves, and were written or deleted between two looks."""
        written = (e for e in before.keys() | after.keys() if before.get(e) != after.get(e))
        return sorted(e for e in written if not self._is_log(e, before, after))

    def _is_log(self, path: str, *looks: Stamps) -> bool:
        if not is_log(path):
            return False
        if (series := _series_of(path)) in self._logs:
            return True
        has_shrunk = any(_size(each, path) < _size(self._at_rest, path) for each in looks)
        is_doubtful = has_shrunk or series in self._written_s
        return not is_doubtful and _SURE_LOG.search(f"/{path.lower()}") is not None

    def note_wait(self, paths: Iterable[str], waited_s: float) -> None:
        """Count the time for which only these files, which are named like logs, delayed a copy."""
        for series in set(map(_series_of, paths)):
            self._written_s[series] += waited_s
            if self._written_s[series] > LONGEST_SAVE_S:
                self._logs.add(series)

    def note_copy(self, before: Stamps, after: Stamps) -> None:
        """Remember the looks around a good copy."""
        self._written_s.clear()
        self._at_rest = {e: its for e, its in before.items() if after.get(e) == its and is_log(e)}


def _series_of(path: str) -> str:
    return _SERIAL.sub("0", path)


def _size(stamps: Stamps, path: str) -> int:
    return stamps[path][0] if path in stamps else 0
