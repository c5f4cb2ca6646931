"""Lists keep their order when records move from the store to the history, in any order."""

from __future__ import annotations

import random
from typing import get_args

import pytest

from actors.core.history.list_order import Sort
from jobd.api.jobs.job_filter import SortedJobList
from jobd.api.pipelines.run_list import RunList
from jobd.api.routing.cursor import make_cursor
from tests.unit.http.test_jobs import submit
from tests.unit.http.test_why import forget
from tests.unit.pipelines.test_routes import advance, end, evicted, put, trigger


class Jobs:
    """Eight finished jobs, newest first."""

    path, query = "/jobs", SortedJobList

    def __init__(self, served):
        self.served = served
        self.ids = [self._finished() for _ in range(8)][::-1]

    def _finished(self):
        self.served.node.clock.time_ms += 1000
        id_ = self.create()
        assert self.served.api("POST", f"{self.path}/{id_}/cancel", {}).status == 200
        self.settle(id_)
        return id_

    def settle(self, id_):
        pass

    def create(self):
        return submit(self.served, name="same")

    def evict(self, id_):
        forget(self.served, id_, kept=True)

    def get(self, query, cursor=""):
        return self.served.api("GET", f"{self.path}?{query}{cursor and '&cursor='}{cursor}")

    def page(self, query, cursor=""):
        page = self.get(query, cursor).json
        return [item["id"] for item in page["items"]], page["next_cursor"]

    def rest(self, query, cursor="", between=lambda: None):
        listed = []
        while cursor is not None:
            ids, cursor = self.page(query, cursor)
            listed += ids
            between()
        return listed


class Runs(Jobs):
    """Eight finished runs, newest first."""

    path, query = "/runs", RunList

    def __init__(self, served):
        put(served)
        super().__init__(served)

    def create(self):
        return trigger(self.served)

    def settle(self, id_):
        self.served.do(advance, self.served, id_)
        end(self.served, id_, "clean")

    def evict(self, id_):
        evicted(self.served, id_)


@pytest.fixture(params=[Jobs, Runs])
def records(request, served):
    return request.param(served)


def test_the_newest_record_comes_first_although_it_was_evicted_first(records):
    for id_ in records.ids[::2]:
        records.evict(id_)
    assert records.page("limit=1")[0] == records.ids[:1]
    for limit in (1, 3, 8, 50):
        assert records.rest(f"limit={limit}") == records.ids


@pytest.mark.parametrize("sort", get_args(Sort))
def test_evictions_between_pages_neither_drop_nor_repeat_a_record(records, sort):
    expected = records.rest(f"sort={sort}")
    assert sorted(expected) == sorted(records.ids)
    left = random.Random(sort).sample(records.ids, k=len(records.ids))
    assert (
        records.rest(f"sort={sort}&limit=1", between=lambda: records.evict(left.pop())) == expected
    )


def test_cursors_of_version_0_2_0_continue_their_list(records):
    """That version listed all of the store, and then all of the history."""
    ids = records.ids
    for id_ in ids[::2]:
        records.evict(id_)

    def after(place):
        return records.rest("limit=2", make_cursor(place, records.query()))

    assert after(ids[3]) == [ids[0], ids[2], *ids[4:]]
    assert after("past:") == ids[::2]
    assert after(f"past:{ids[2]}") == [ids[4], ids[6]]


def test_without_the_history_the_store_is_listed_and_the_rest_follows_later(records):
    ids, past = records.ids, records.served.node.past
    for id_ in ids[::2]:
        records.evict(id_)
    first, cursor = records.page("limit=2")
    past.is_down = True
    second, cursor = records.page("limit=5", cursor)
    assert (first, second) == (ids[:2], ids[3::2])
    assert records.get("limit=5", cursor).status == 503
    past.is_down = False
    assert records.rest("limit=2", cursor) == ids[2::2]
