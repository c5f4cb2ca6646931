"""Paginate lists of jobs and runs, whose items are in the store, in the history, or in both.

Records don't leave the store in the order of any list. Each page therefore takes the first items of
both sources that follow the cursor, and merges them. Only a list that starts with the newest item
avoids reading the whole store, and only that list is served while the history is unavailable.
"""

from __future__ import annotations

from collections.abc import AsyncGenerator, Awaitable, Callable
from contextlib import aclosing
from typing import Annotated, Final, NamedTuple, TypeVar

import msgspec

from actors.core.history.list_order import ENDLESS_MS, NEWEST_FIRST, Order, Rank, Sort
from actors.errors import InvalidInput, Unavailable

_T = TypeVar("_T")
_TEXT_RANK: Final = msgspec.json.Decoder(tuple[str, str])
_NUMBER_RANK: Final = msgspec.json.Decoder(
    tuple[Annotated[int, msgspec.Meta(ge=-ENDLESS_MS, le=ENDLESS_MS)], str]
)
_STORE_IS_READ: Final = "past"  # in the cursors of 0.2.0, which listed the store before the history
_BELOW_IDS: Final = "0"


class _Place(NamedTuple):
    """How far each source has been listed. The history falls behind while it is unavailable."""

    store: Rank | None = None
    history: Rank | None = None


async def merged_page(
    sort: Sort,
    start: str,
    limit: int,
    *,
    in_store: Callable[[str], AsyncGenerator[Rank, None]],
    in_history: Callable[[Order], Awaitable[tuple[list[tuple[Rank, _T | None]], bool]]],
    from_store: Callable[[str], _T | None],
) -> tuple[list[_T], str | None]:
    """Return the page after `start`, and the place where the list continues, or None at its end.

    `in_store` yields the ranks of the items below an id, newest first. `in_history` returns the
    history's page and whether it has more. An item of that page is None if the store still has it.
    Raises InvalidInput, Unavailable.
    """
    place = _read_place(sort, start)
    order = Order(sort, place.store)
    # The store comes first, so that an item which moves to the history meanwhile is found there.
    present = await _first(order, limit + 1, in_store)
    try:
        upto = present[-1] if len(present) > limit else None
        past, has_more = await in_history(Order(sort, place.history, upto))
    except Unavailable:
        if sort != NEWEST_FIRST or not present:
            raise
        page = present[:limit]
        items = [item for _, id_ in page if (item := from_store(id_)) is not None]
        return items, _write_place(sort, place._replace(store=page[-1]))
    by_id = {rank[1]: rank for rank in (*present, *(rank for rank, _ in past))}
    ranks = sorted(by_id.values(), reverse=order.is_descending)
    if has_more:
        # A page of large records ends early, and the next record may precede the store's items.
        ranks = [rank for rank in ranks if not order.follows(rank, past[-1][0])]
    page, evicted = ranks[:limit], dict(past)
    found = (evicted.get(r) or (from_store(r[1]) if order.includes(r) else None) for r in page)
    items = [item for item in found if item is not None]
    if not has_more and len(ranks) <= limit:
        return items, None
    end = page[-1]
    return items, _write_place(sort, _Place(end if order.includes(end) else place.store, end))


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
        ids = _BELOW_IDS if store == _STORE_IS_READ else store, history
        return _Place(*((id_, id_) if id_ else None for id_ in ids))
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
