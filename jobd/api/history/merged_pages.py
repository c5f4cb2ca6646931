"""Paginate lists of jobs and runs, whose items are in the store, in the history, or in both.

Records don't leave the store in the order of any list. Each page therefore takes the first items of
both sources that follow the cursor, and merges them. Only a list that starts with the newest item
avoids reading the whole store. That list also skips the history for a page that is newer than every
evicted record, and is served while the history is slow or unavailable.
"""

from __future__ import annotations

from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import aclosing
from typing import Annotated, Final, Generic, NamedTuple, TypeVar

import msgspec

from actors.core.history.list_order import ENDLESS_MS, NEWEST_FIRST, Order, Rank, Sort
from actors.errors import InvalidInput, Unavailable

_T = TypeVar("_T")
_Past = tuple[list[tuple[Rank, _T | None]], bool]
_TEXT_RANK: Final = msgspec.json.Decoder(tuple[str, str])
_NUMBER_RANK: Final = msgspec.json.Decoder(
    tuple[Annotated[int, msgspec.Meta(ge=-ENDLESS_MS, le=ENDLESS_MS)], str]
)


class _Place(NamedTuple):
    """How far each source has been listed. The history falls behind while it is unavailable."""

    store: Rank | None = None
    history: Rank | None = None


class Merged(msgspec.Struct, Generic[_T], frozen=True):
    """A page, the place where its list continues, and whether it lacks items of the history."""

    items: list[_T]
    place: str | None
    is_partial: bool = False


async def merged_page(
    sort: Sort,
    start: str,
    limit: int,
    *,
    in_store: Callable[[str], AsyncGenerator[Rank, None]],
    in_history: Callable[[Order], Awaitable[_Past[_T]]],
    promptly: Callable[[Awaitable[_Past[_T]]], Awaitable[_Past[_T]]],
    from_store: Callable[[str], _T | None],
    evicted_below: Callable[[], str],
) -> Merged[_T]:
    """Return the page after `start`.

    `in_store` yields the ranks of the items below an id, newest first. `in_history` returns the
    history's page and whether it has more. An item of that page is None if the store still has it.
    `promptly` gives up on a slow history. `evicted_below` returns an id above all that have left
    the store, or "" if none has.
    Raises InvalidInput, Unavailable.
    """
    place = _read_place(sort, start)
    order = Order(sort, place.store)
    # The store comes first, so that an item which moves to the history meanwhile is found there.
    present = await _first(order, limit + 1, in_store)
    page, horizon = present[:limit], evicted_below()

    def of_store(history: Rank | None, *, is_partial: bool) -> Merged[_T]:
        items = [item for _, id_ in page if (item := from_store(id_)) is not None]
        if len(present) <= limit and not horizon:
            return Merged(items, None)
        return Merged(items, _write_place(sort, _Place(page[-1], history)), is_partial)

    if sort == NEWEST_FIRST and len(page) == limit and page[-1][1] >= horizon:
        return of_store(page[-1], is_partial=False)
    asking = in_history(Order(sort, place.history, present[-1] if len(present) > limit else None))
    if sort != NEWEST_FIRST or (horizon and not present):
        past, has_more = await asking
    else:
        try:
            past, has_more = await promptly(asking)
        except Unavailable:
            return of_store(place.history, is_partial=True)
    by_id = {rank[1]: rank for rank in (*present, *(rank for rank, _ in past))}
    ranks = sorted(by_id.values(), reverse=order.is_descending)
    if has_more:
        # A page of large records ends early, and the next record may precede the store's items.
        ranks = [rank for rank in ranks if not order.follows(rank, past[-1][0])]
    page, evicted = ranks[:limit], dict(past)
    found = (evicted.get(r) or (from_store(r[1]) if order.includes(r) else None) for r in page)
    items = [item for item in found if item is not None]
    if not has_more and len(ranks) <= limit:
        return Merged(items, None)
    end = page[-1]
    return Merged(
        items, _write_place(sort, _Place(end if order.includes(end) else place.store, end))
    )


async def _first(
    order: Order, count: int, in_store: Callable[[str], AsyncGenerator[Rank, None]]
) -> list[Rank]:
    is_sorted = order.sort == NEWEST_FIRST
    kept: list[Rank] = []
    async with aclosing(in_store(order.after[1] if is_sorted and order.after else "")) as ranks:
        async for rank in ranks:
            if order.includes(rank):
                kept.append(rank)
            if is_sorted and len(kept) == count:
                break
            if len(kept) == 2 * count:
                kept = sorted(kept, reverse=order.is_descending)[:count]
    return sorted(kept, reverse=order.is_descending)[:count]


def _read_place(sort: Sort, text: str) -> _Place:
    """Raises InvalidInput."""
    if not text:
        return _Place()
    if sort == NEWEST_FIRST:
        store, _, history = text.partition(":")
        return _Place(*((id_, id_) if id_ else None for id_ in (store, history)))
    decoder = _NUMBER_RANK if Order(sort).key == "duration" else _TEXT_RANK
    try:
        rank = decoder.decode(text)
    except msgspec.DecodeError:
        raise InvalidInput(
            "the cursor belongs to another list", remedy="Repeat the request without it."
        ) from None
    return _Place(rank, rank)


def _write_place(sort: Sort, place: _Place) -> str:
    if sort == NEWEST_FIRST:
        return ":".join(rank[1] if rank else "" for rank in place)
    return msgspec.json.encode(place.store).decode()
