"""Give each artifact record, folder, checkpoint, log and record of a job its worth.

Every age, every limit on a count or a size, and the disk cleaner delete in this one order.

Under a limit, the least worth goes first. Within a worth, the name that takes the most loses its
oldest result, so a fan-out or a schedule can't displace the result of another job.
"""

from __future__ import annotations

import heapq
from collections import defaultdict, deque
from collections.abc import Iterable, Iterator
from enum import IntEnum
from math import inf
from typing import NamedTuple

import msgspec


class Worth(IntEnum):
    """What deleting a result would cost, from the least to the most."""

    EXPIRED = 0
    AGED = 1  # the artifacts of cheap work, after their date
    CHEAP = 2
    OVERDUE = 3
    PROMISED_CHEAP = 4  # cheap work with a `keep`, or the newest artifacts of a definition
    PROMISED = 5
    KEPT = 6
    NEEDED = 7


class Result(msgspec.Struct, frozen=True, kw_only=True, gc=False):
    """The facts about something that a job has left. `key` identifies it to its owner.

    The owner postpones a default `until_ms` by the time in which nobody could fetch the result.
    A folder or a checkpoint `is_superseded` by a later costly run of the same definition, and a
    log by the logs that fill their size limit.
    """

    key: str
    name: str
    ended_ms: int
    until_ms: int
    expires_on_time: bool = False  # even if it is costly
    is_promised: bool = False  # even if it is cheap
    outlasts_date: bool = False  # even if it is cheap, as artifacts do
    is_newest: bool = False  # a definition's newest cheap artifacts, which don't age
    size_bytes: int = 0
    is_costly: bool = False
    is_needed: bool = False  # by unfinished work
    is_superseded: bool = False
    is_file_set: bool = False
    is_second_copy: bool = False  # neither the original nor the last copy
    gives_way: bool = False  # it is never promised, even if it is costly
    is_failure: bool = False  # for the record of a job or run, and for a cheap folder
    kept_until_ms: int = 0  # by `jobctl job keep`

    @property
    def stays_longer(self) -> bool:
        """Whether the result stays after its date, while there is room."""
        return (self.is_costly or self.outlasts_date) and not self.expires_on_time


def worth_of(result: Result, now_ms: int) -> Worth:
    """Return the worth of a result."""
    if result.is_needed:
        return Worth.NEEDED
    # `jobctl job keep` puts a result beyond every age and limit, for as long as it says.
    if now_ms < result.kept_until_ms:
        return Worth.KEPT
    if result.is_newest:
        return Worth.PROMISED_CHEAP
    if now_ms >= result.until_ms:
        # Cheap folders and logs expire, and so does a result whose date a spec or an admin has set.
        if not result.stays_longer:
            return Worth.EXPIRED
        # Any other result stays while there is room.
        return Worth.OVERDUE if result.is_costly else Worth.AGED
    # Until its date, a result is *promised* if costly work wrote it, or if its spec has a `keep`.
    if result.is_costly:
        return Worth.OVERDUE if result.gives_way else Worth.PROMISED
    return Worth.PROMISED_CHEAP if result.is_promised else Worth.CHEAP


def breaks_promise(result: Result, now_ms: int) -> bool:
    """Return whether deleting a result now would break a promise."""
    return worth_of(result, now_ms) > Worth.OVERDUE


class Tier(NamedTuple):
    """A worth, and a place among the results of that worth."""

    worth: Worth
    is_last: bool = False
    is_main_copy: bool = True


class Rank(NamedTuple):
    """The place of a name's oldest result in a tier. The lowest rank goes first."""

    tier: Tier
    minus_share: int
    ended_ms: int
    key: str


def tier_of(result: Result, now_ms: int) -> Tier:
    """Return the tier of a result."""
    worth = worth_of(result, now_ms)
    may_be_wanted = result.is_failure and worth == Worth.CHEAP
    return Tier(worth, is_last=may_be_wanted, is_main_copy=not result.is_second_copy)


def rank_of(tier: Tier, oldest: tuple[int, str], count: int, size_bytes: int | None) -> Rank:
    """Rank a name by the end and key of its oldest result, and by its size or else count."""
    # After their date, results are counted and not weighed, so that one model or one archive
    # outlasts a schedule's many results.
    is_counted = size_bytes is None or tier.worth in (Worth.AGED, Worth.OVERDUE)
    return Rank(tier, -(count if is_counted else size_bytes or 0), *oldest)


def in_order(results: Iterable[Result], now_ms: int, *, by_size: bool = False) -> Iterator[Result]:
    """Yield the results that a limit on a count or a size may delete, in the order of deletion."""
    shares: dict[tuple[Tier, str], deque[Result]] = defaultdict(deque)
    for result in sorted(results, key=lambda each: (each.ended_ms, each.key)):
        if (tier := tier_of(result, now_ms)).worth < Worth.KEPT:
            shares[tier, result.name].append(result)

    def ranked(tier: Tier, name: str, size_bytes: int) -> tuple[Rank, str, int]:
        share = shares[tier, name]
        oldest = share[0].ended_ms, share[0].key
        return rank_of(tier, oldest, len(share), size_bytes if by_size else None), name, size_bytes

    ranking = [ranked(*key, sum(e.size_bytes for e in share)) for key, share in shares.items()]
    heapq.heapify(ranking)
    while ranking:
        rank, name, size_bytes = heapq.heappop(ranking)
        share = shares[rank.tier, name]
        yield (going := share.popleft())
        if share:
            heapq.heappush(ranking, ranked(rank.tier, name, size_bytes - going.size_bytes))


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
    """Return the results that a short disk takes. It breaks only promises of superseded results.

    Each of the `shortages` is the number of bytes that would end it, such as one for refused files
    and a smaller one for refused work.
    """
    worths = {each: worth_of(each, now_ms) for each in results}
    dispensable = [e for e, worth in worths.items() if worth <= Worth.OVERDUE or e.is_superseded]
    ordered = list(in_order(dispensable, now_ms, by_size=True))
    cheap = [each for each in ordered if _goes_in_any_case(each, worths[each])]
    cheap_bytes, all_bytes = (sum(e.size_bytes for e in some) for some in (cheap, ordered))
    # The other results go only if together they end a shortage.
    ended_bytes = max((each for each in shortages if each <= all_bytes), default=0)
    if ended_bytes > cheap_bytes:
        return _freeing(ordered, ended_bytes, now_ms)
    return _freeing(cheap, max(shortages, default=0), now_ms)


def _goes_in_any_case(result: Result, worth: Worth) -> bool:
    """Return whether a short disk takes a result even if that doesn't end the shortage."""
    return worth == Worth.AGED or (worth <= Worth.CHEAP and not result.is_file_set)


def _freeing(ordered: Iterable[Result], wanted_bytes: float, now_ms: int) -> list[Result]:
    """Return the first results that free some bytes, or else all of them."""
    going = []
    for result in ordered:
        if wanted_bytes <= 0:
            break
        going.append(result)
        wanted_bytes -= result.size_bytes
    # No result goes if the others of its worth that have to go make enough room without it.
    spared = set()
    for result in reversed(going):
        is_peer = worth_of(result, now_ms) == worth_of(going[-1], now_ms)
        if is_peer and wanted_bytes + result.size_bytes <= 0:
            spared.add(result)
            wanted_bytes += result.size_bytes
    return [each for each in going if each not in spared]
