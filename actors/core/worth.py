"""Give each artifact record, folder, checkpoint, log and record of a job its worth.

Every age, every limit on a count or a size, and the disk cleaner delete in this one order.

Rules:
W1  A result is *promised* until its date if costly work wrote it, or if its spec has a `keep`.
W2  After its date, a costly result is *overdue* and stays while there is room. Any other result
    expires then, and so does a result whose date a spec or an admin has set.
W3  `jobctl job keep` puts a result beyond every age and limit, for as long as it says.
W4  Under a limit, the least worth goes first. Within a worth, the name that takes the most loses
    its oldest result, so a fan-out or a schedule can't displace the result of another job.
W5  A short disk takes cheap results. It takes overdue results, and then superseded ones, only if
    together they end a shortage. So it does with cheap file sets. It breaks no other promise.
W6  No result goes if the others of its worth that have to go make enough room without it.
W7  The files that were sent to costly work can go only with its record, and thus with its folder
    and its log. They are the last of their worth, and don't count towards the overdue share.
"""

from __future__ import annotations

import heapq
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator
from enum import IntEnum
from math import inf
from typing import Literal

import msgspec


class Worth(IntEnum):
    """What deleting a result would cost, from the least to the most."""

    EXPIRED = 0
    CHEAP = 1
    OVERDUE = 2
    PROMISED_CHEAP = 3  # cheap work with a `keep`
    PROMISED = 4
    KEPT = 5
    NEEDED = 6


class Result(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """The facts about something that a job has left. `key` identifies it to its owner.

    The owner postpones a default `until_ms` by the time in which nobody could fetch the result.
    Only a folder or a checkpoint `is_superseded`, by a later costly run of the same definition.
    """

    key: str
    name: str
    ended_ms: int
    until_ms: int
    dated_by: Literal["default", "admin", "spec"] = "default"
    size_bytes: int = 0
    is_costly: bool = False
    is_needed: bool = False  # by unfinished work
    is_superseded: bool = False
    is_file_set: bool = False
    is_input: bool = False  # of costly work (W7)
    kept_until_ms: int = 0  # by `jobctl job keep`


def worth_of(result: Result, now_ms: int) -> Worth:
    """Return the worth of a result (W1 to W3)."""
    if result.is_needed:
        return Worth.NEEDED
    if now_ms < result.kept_until_ms:
        return Worth.KEPT
    if now_ms >= result.until_ms:
        stays = result.is_costly and result.dated_by == "default"
        return Worth.OVERDUE if stays else Worth.EXPIRED
    if result.is_costly:
        return Worth.PROMISED
    return Worth.PROMISED_CHEAP if result.dated_by == "spec" else Worth.CHEAP


def in_order(results: Iterable[Result], now_ms: int, *, by_size: bool = False) -> Iterator[Result]:
    """Yield the results that a limit may delete, in the order in which they go (W4).

    A name's share is its number of results, or `by_size` their size. Overdue results are always
    counted, so that the single model of a training outlasts the many results of a schedule.
    """
    shares: dict[tuple[Worth, bool, str], deque[Result]] = defaultdict(deque)
    for result in sorted(results, key=lambda each: (each.ended_ms, each.key)):
        if (worth := worth_of(result, now_ms)) < Worth.KEPT:
            shares[worth, result.is_input, result.name].append(result)

    def weight(worth: Worth, result: Result) -> int:
        return result.size_bytes if by_size and worth != Worth.OVERDUE else 1

    ranking = [
        (worth, is_input, -sum(weight(worth, each) for each in share), share[0].ended_ms, name)
        for (worth, is_input, name), share in shares.items()
    ]
    heapq.heapify(ranking)
    while ranking:
        worth, is_input, taken, _, name = heapq.heappop(ranking)
        share = shares[worth, is_input, name]
        yield (going := share.popleft())
        if share:
            taken += weight(worth, going)
            heapq.heappush(ranking, (worth, is_input, taken, share[0].ended_ms, name))


def beyond(
    results: Iterable[Result], now_ms: int, *, count: float = inf, size_bytes: float = inf
) -> list[Result]:
    """Return the results that have to go so that the others fit a count and a size."""
    left, going = set(results), []
    if (excess_bytes := sum(each.size_bytes for each in left) - size_bytes) > 0:
        going = _freeing(in_order(left, now_ms, by_size=True), excess_bytes, now_ms)
        left.difference_update(going)
    ordered = in_order(left, now_ms)
    while len(left) > count and (result := next(ordered, None)) is not None:
        left.remove(result)
        going.append(result)
    return going


def for_room(results: Iterable[Result], now_ms: int, *shortages: int) -> list[Result]:
    """Return the results that a short disk takes (W5).

    Each of the `shortages` is the number of bytes that would end it, such as one for refused files
    and a smaller one for refused work.
    """
    worths = {each: worth_of(each, now_ms) for each in results}
    dispensable = [e for e, worth in worths.items() if worth <= Worth.OVERDUE or e.is_superseded]
    ordered = list(in_order(dispensable, now_ms, by_size=True))
    cheap = [each for each in ordered if worths[each] <= Worth.CHEAP and not each.is_file_set]
    cheap_bytes, all_bytes = (sum(e.size_bytes for e in some) for some in (cheap, ordered))
    ended_bytes = max((each for each in shortages if each <= all_bytes), default=0)
    if ended_bytes > cheap_bytes:
        return _freeing(ordered, ended_bytes, now_ms)
    return _freeing(cheap, max(shortages, default=0), now_ms)


def _freeing(ordered: Iterable[Result], wanted_bytes: float, now_ms: int) -> list[Result]:
    """Return the first results that free some bytes, or else all of them (W6)."""
    going = []
    for result in ordered:
        if wanted_bytes <= 0:
            break
        going.append(result)
        wanted_bytes -= result.size_bytes
    spared = set()
    for result in reversed(going):
        is_peer = worth_of(result, now_ms) == worth_of(going[-1], now_ms)
        if is_peer and wanted_bytes + result.size_bytes <= 0:
            spared.add(result)
            wanted_bytes += result.size_bytes
    return [each for each in going if each not in spared]
