"""Lists keep their order when records move from the store to the history, in any order."""

from __future__ import annotations

import random
from typing import get_args

import pytest

from actors import limits
from actors.core.history.list_order import Sort
from actors.core.records.buckets import FINE_MS, HOUR_MS
from actors.core.store.txn import Txn
from jobd.api.jobs.job_filter import SortedJobList
from jobd.api.pipelines.run_list import RunList
from tests.unit.http.jobs import forget, submit
from tests.unit.pipelines.over_http import advance, end, evicted, put, trigger

pytestmark = pytest.mark.sampled


class Jobs:
    """Eight finished jobs, newest first."""

    path, query = "/jobs", SortedJobList

    def __init__(self, served):
        self.served = served
        self.ids = [self._finished() for _ in range(8)][::-1]

    def _finished(self):
        self.served.node.clock.time_ms += FINE_MS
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


@pytest.mark.slow
def test_the_newest_record_comes_first_although_it_was_evicted_first(records):
    for id_ in records.ids[::2]:
        records.evict(id_)
    assert records.page("limit=1")[0] == records.ids[:1]
    for limit in (1, 3, 8, 50):
        assert records.rest(f"limit={limit}") == records.ids


@pytest.mark.slow
@pytest.mark.parametrize("sort", get_args(Sort))
def test_evictions_between_pages_neither_drop_nor_repeat_a_record(records, sort):
    expected = records.rest(f"sort={sort}")
    assert sorted(expected) == sorted(records.ids)
    left = random.Random(sort).sample(records.ids, k=len(records.ids))
    assert (
        records.rest(f"sort={sort}&limit=1", between=lambda: records.evict(left.pop())) == expected
    )


@pytest.mark.slow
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


@pytest.mark.slow
def test_a_full_page_that_is_newer_than_every_eviction_does_not_ask_the_history(records):
    ids, past = records.ids, records.served.node.past
    records.evict(ids[4])
    for limit in (1, 4):
        listed, cursor = records.page(f"limit={limit}")
        assert (listed, past.asked) == (ids[:limit], 0)
    assert records.rest("limit=4", cursor) == ids[4:]


def test_the_history_is_asked_when_the_store_has_forgotten_its_evictions(records):
    node = records.served.node
    records.evict(records.ids[0])
    closed = [key for key, _ in node.state.scan("closed/")]
    records.served.do(node.commit, Txn((), tuple((key, None) for key in closed)))
    node.clock.time_ms += limits.CLOSED_HOURS_KEEP_S * 1000 + HOUR_MS
    assert records.page("limit=1")[0] == records.ids[:1]


def test_a_page_does_not_wait_for_a_slow_history_unless_it_would_be_empty(records, monkeypatch):
    monkeypatch.setattr("jobd.api.gateway.past.PROMPT_S", 0.01)
    ids, past = records.ids, records.served.node.past
    records.evict(ids[0])
    past.delay_s = 3600
    page = records.get("limit=50").json
    assert ([item["id"] for item in page["items"]], page["partial"]) == (ids[1:], True)
    past.delay_s = 0.05
    rest = records.get("limit=50", page["next_cursor"]).json
    assert ([item["id"] for item in rest["items"]], rest.get("partial")) == (ids[:1], None)


def test_a_page_is_complete_without_the_history_if_nothing_was_evicted(records, monkeypatch):
    monkeypatch.setattr(limits, "CLOSED_HOURS_KEEP_S", 2**40)
    records.served.node.past.is_down = True
    page = records.get("limit=50").json
    assert (len(page["items"]), page["next_cursor"], page.get("partial")) == (8, None, None)
