"""Paginate lists of jobs and runs that are not sorted newest first.

In such a list, the items of the store and of the history alternate. Each page therefore takes the
first items of both that follow the cursor, and merges them. That reads every item of the store.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Annotated, Final, TypeVar

import msgspec

from actors.core.history.list_order import ENDLESS_MS, Order, Rank, Sort
from actors.errors import InvalidInput

_T = TypeVar("_T")
_TEXT_RANK: Final = msgspec.json.Decoder(tuple[str, str])
_NUMBER_RANK: Final = msgspec.json.Decoder(
    tuple[Annotated[int, msgspec.Meta(ge=-ENDLESS_MS, le=ENDLESS_MS)], str]
)


def order_at(sort: Sort, place: str) -> Order:
    """Return an order that continues after a cursor's place. Raises InvalidInput."""
    if not place:
        return Order(sort)
    decoder = _NUMBER_RANK if Order(sort).key == "duration" else _TEXT_RANK
    try:
        return Order(sort, decoder.decode(place))
    except msgspec.DecodeError:
        raise InvalidInput(
            "the cursor belongs to another list", remedy="Repeat the request without it."
        ) from None


async def sorted_page(
    order: Order,
    limit: int,
    in_store: AsyncIterator[Rank],
    in_history: Callable[[], Awaitable[tuple[list[tuple[Rank, _T | None]], bool]]],
    from_store: Callable[[str], _T | None],
) -> tuple[list[_T], str | None]:
    """Return a page, and the place where the list continues, or None at its end.

    `in_history` returns the history's page and whether it has more. An item of that page is None if
    the store still has it. Raises Unavailable rather than leave out the history.
    """
    # The store comes first, so that an item which moves to the history meanwhile is found there.
    present = await _first(order, limit + 1, in_store)
    past, has_more = await in_history()
    by_id = {rank[1]: rank for rank in (*present, *(rank for rank, _ in past))}
    ranks = sorted(by_id.values(), reverse=order.is_descending)
    if has_more:
        # A page of large records ends early, and the next record may precede the store's items.
        ranks = [rank for rank in ranks if not order.follows(rank, past[-1][0])]
    page, shown = ranks[:limit], {rank[1]: item for rank, item in past}
    items = [item for _, id_ in page if (item := shown.get(id_) or from_store(id_)) is not None]
    is_last = not has_more and len(ranks) <= limit
    return items, None if is_last else msgspec.json.encode(page[-1]).decode()


async def _first(order: Order, count: int, ranks: AsyncIterator[Rank]) -> list[Rank]:
    kept: list[Rank] = []
    async for rank in ranks:
        if order.follows(rank, order.after):
            kept.append(rank)
        if len(kept) == 2 * count:
            kept = sorted(kept, reverse=order.is_descending)[:count]
    return sorted(kept, reverse=order.is_descending)[:count]
