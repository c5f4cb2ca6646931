"""Sorted lists are complete and in order, however their items are spread over the pages."""

from __future__ import annotations

import asyncio
import random
from typing import get_args

import pytest

from actors.core.history.list_order import Order, Sort
from actors.core.job import Ending
from jobd.api.history.merged_pages import merged_page
from jobd.api.jobs.job_filter import SortedJobList
from jobd.api.routing.cursor import make_cursor
from tests.unit.http.jobs import submit


async def whole_list(sort, store, history, chance):
    """Read all pages. The history ends its pages early, as it does with large records."""
    items, place = [], ""
    while place is not None:
        limit = chance.randint(1, 6)

        async def in_store(before):
            for rank in sorted(store, key=lambda rank: rank[1], reverse=True):
                if not before or rank[1] < before:
                    yield rank

        async def in_history(order, limit=limit):
            left = [rank for rank in history if order.includes(rank)]
            page = sorted(left, reverse=order.is_descending)[: chance.randint(1, limit)]
            return [(r, None if r in store else r[1]) for r in page], len(page) < len(left)

        page = await merged_page(
            sort,
            place,
            limit,
            in_store=in_store,
            in_history=in_history,
            promptly=lambda asking: asking,
            from_store=str,
            evicted_below=lambda: max(rank[1] for rank in history if rank not in store) + "0",
        )
        assert len(page.items) <= limit
        items, place = items + page.items, page.place
    return items


@pytest.mark.parametrize("sort", get_args(Sort))
def test_every_item_appears_once_and_in_order(sort):
    chance, order = random.Random(sort), Order(sort)
    ranks = [
        order.rank(f"id{n:02}", chance.choice("abc"), chance.choice([None, 0, 5, 40]))
        for n in range(60)
    ]
    chance.shuffle(ranks)
    listed = asyncio.run(whole_list(sort, ranks[:40], ranks[25:], chance))
    assert listed == [id_ for _, id_ in sorted(ranks, reverse=order.is_descending)]


@pytest.mark.parametrize("place", ["nonsense", '["text", "id"]', f'[{2**70}, "id"]'])
def test_a_cursor_with_an_invalid_place_is_rejected(served, place):
    cursor = make_cursor(place, SortedJobList(sort="duration"))
    answer = served.api("GET", f"/jobs?sort=duration&cursor={cursor}")
    assert (answer.status, answer.json["detail"]) == (400, "the cursor belongs to another list")


def test_a_sorted_list_fails_rather_than_omit_the_history(served):
    served.api("POST", "/jobs", {"name": "a", "type": "command", "cmd": "true"})
    served.node.past.is_down = True
    assert served.api("GET", "/jobs?sort=name").status == 503
    assert len(served.api("GET", "/jobs?sort=name&state=pending").json["items"]) == 1


def test_jobs_are_sorted_by_how_long_they_ran(served):
    for name, run_ms in {"long": 9000, "short": 1000, "medium": 5000}.items():
        attempt = served.do(served.node.start, submit(served, name=name))
        served.node.clock.time_ms += run_ms
        served.do(served.node.end, attempt, Ending("succeeded", "exit", exit_code=0))
    listed = served.api("GET", "/jobs?sort=duration").json["items"]
    assert [job["name"] for job in listed] == ["short", "medium", "long"]
