"""The input and output of a job that calls its function for a group of the items of a `map`.

    input   {"jobd.items": [item, ...], "first": 12, "seconds": 2.0, "raises": false}
    output  {"jobd.summary": "1 of 6 items failed: 13",
             "values": [result, ...], "errors": {"position": [reason, summary, traceback]},
             "measured": [seconds until the end of the first item, seconds for the rest, bytes]}

The job starts no further item after `seconds`, once its results are large, or if a failed item may
have spoiled a worker or a setup. It then has fewer values than items, and the submitter sends the
remaining items in other jobs. A failed item has the value null. With `raises` it fails the attempt
instead, so that the job's `retry` applies.
`first` is the index of the first item in the whole map. The summary becomes the job's `detail`.

A node accepts this input only from a spec with the label of a `map` (`own_keys.py`).
"""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final

ITEMS: Final = "jobd.items"
FIRST: Final = "first"
SECONDS: Final = "seconds"
RAISES: Final = "raises"
ARGUMENTS: Final = "arguments"  # those that the node needs for the keys of the job's limits
SUMMARY: Final = "jobd.summary"
VALUES: Final = "values"
ERRORS: Final = "errors"
MEASURED: Final = "measured"
LOAD: Final = "load"  # the seconds before the first item

RESULT_BYTES: Final = 8 * 1024 * 1024

# A map repeats a job that fails for one of these reasons in halves, if its items may run again.
CAUSED_BY_AN_ITEM: Final = ("exit", "signal", "oom", "timeout", "idle_timeout", "output")

LISTED_BY_JOB: Final = 20
NUMBER: Final = "[0-9]{1,18}"  # the pattern of an index, or of a number of items
_BEGINNING: Final = f'{{"{SUMMARY}":"'.encode()


def summary(done: int, failed: Sequence[int], left: int) -> str:
    """Return the detail of a job that has called its function for `done` items.

    It is the only record of these numbers, so nodes of every release must be able to read it.
    """
    parts = []
    if failed:
        listed = ", ".join(map(str, failed[:LISTED_BY_JOB]))
        more = " and others" if len(failed) > LISTED_BY_JOB else ""
        noun = "items" if done > 1 else "item"
        parts.append(f"{len(failed)} of {done} {noun} failed: {listed}{more}")
    if left:
        parts.append(f"{left} {'items were' if left > 1 else 'item was'} left to other jobs")
    return "; ".join(parts)


def failures_in(detail: str) -> tuple[int, list[int]]:
    """Return the number of failed items in a `summary`, and the indexes that it lists."""
    found = re.search(f"({NUMBER}) of {NUMBER} items? failed: ([^;]*)", detail)
    return (int(found[1]), list(map(int, re.findall(NUMBER, found[2])))) if found else (0, [])


def left_in(detail: str) -> int:
    """Return the number of items that a `summary` leaves to other jobs."""
    found = re.search(rf"({NUMBER}) items? \w+ left to other jobs", detail)
    return int(found[1]) if found else 0


def summary_in(output: bytes) -> str:
    """Return the summary with which the output of a group begins, or "" for any other output."""
    if not output.startswith(_BEGINNING):
        return ""
    return output[len(_BEGINNING) : 1024].partition(b'"')[0].decode(errors="replace")
