"""The one order in which the results of jobs are deleted."""

from __future__ import annotations

import pytest
from hypothesis import strategies as st

from actors import limits
from actors.core.disk.cleaning import beyond_limits
from actors.core.disk.disk_users import DiskItem, Disks
from actors.core.disk.usage import DiskUsage
from actors.core.worth import Result, Worth, beyond, for_room, in_order, worth_of
from tests.support.properties import given, settings

NOW = 1_000
PAST, FUTURE = NOW, NOW + 1
ON_TIME = {"expires_on_time": True}
LASTING = {"outlasts_date": True}
OWN_KEEP = {"expires_on_time": True, "is_promised": True}


def result(key, size=1, until=FUTURE, costly=True, **facts):
    """A key such as `train2` gives the name and the end."""
    name = key.rstrip("0123456789")
    facts |= {"until_ms": until, "size_bytes": size, "is_costly": costly}
    return Result(key=key, name=name, ended_ms=int(key.removeprefix(name) or 0), **facts)


def keys_of(results):
    return " ".join(each.key for each in results)


@pytest.mark.parametrize(
    ("costly", "facts", "before", "after"),
    [
        (True, {}, Worth.PROMISED, Worth.OVERDUE),
        (True, ON_TIME, Worth.PROMISED, Worth.EXPIRED),
        (True, OWN_KEEP, Worth.PROMISED, Worth.EXPIRED),
        (False, {}, Worth.CHEAP, Worth.EXPIRED),
        (False, LASTING, Worth.CHEAP, Worth.AGED),
        (False, LASTING | ON_TIME, Worth.CHEAP, Worth.EXPIRED),
        (False, LASTING | {"is_newest": True}, Worth.PROMISED_CHEAP, Worth.PROMISED_CHEAP),
        (False, ON_TIME, Worth.CHEAP, Worth.EXPIRED),
        (False, OWN_KEEP, Worth.PROMISED_CHEAP, Worth.EXPIRED),
    ],
)
def test_the_worth_before_and_after_the_date(costly, facts, before, after):
    facts = {"costly": costly, **facts}
    assert worth_of(result("a", **facts), NOW) == before
    assert worth_of(result("a", until=PAST, **facts), NOW) == after
    assert worth_of(result("a", until=PAST, kept_until_ms=FUTURE, **facts), NOW) == Worth.KEPT
    assert worth_of(result("a", until=PAST, kept_until_ms=PAST, **facts), NOW) == after
    assert worth_of(result("a", until=PAST, is_needed=True, **facts), NOW) == Worth.NEEDED


def test_cheap_work_goes_first_and_then_the_oldest_of_the_name_that_takes_the_most():
    results = [result("model1", 9), result("sweep2"), result("sweep3"), result("sweep4")]
    results += [result("typo9", costly=False), result("old8", until=PAST)]
    results += [result("kept0", kept_until_ms=FUTURE), result("running0", is_needed=True)]
    assert keys_of(in_order(results, NOW)) == "typo9 old8 sweep2 sweep3 model1 sweep4"
    assert keys_of(in_order(results, NOW, by_size=True)) == "typo9 old8 model1 sweep2 sweep3 sweep4"
    assert keys_of(beyond(results, NOW, count=5)) == "typo9 old8 sweep2"
    assert keys_of(beyond(results, NOW, size_bytes=13)) == "typo9 old8 model1"
    assert len(beyond(results, NOW, count=0, size_bytes=0)) == 6


@pytest.mark.parametrize(
    ("costly", "order"), [(False, "success2 failure1"), (True, "failure1 success2")]
)
def test_only_among_cheap_work_does_a_failure_outlast_a_later_success(costly, order):
    results = [
        result("failure1", costly=costly, is_failure=True),
        result("success2", costly=costly),
    ]
    assert keys_of(in_order(results, NOW)) == order


def test_the_name_with_the_most_overdue_results_loses_its_oldest_unless_that_is_in_vain():
    model, nightly = result("model0", 40, PAST), [result(f"night{n}", 5, PAST) for n in (1, 2, 3)]
    assert keys_of(beyond([model, *nightly], NOW, size_bytes=50)) == "night1"
    assert keys_of(beyond([model, *nightly], NOW, size_bytes=20)) == "model0"


def test_a_short_disk_takes_costly_results_only_if_they_end_a_shortage():
    results = [result("typo", 1, costly=False), result("old", 10, PAST), result("night2", 100)]
    results += [result("night1", 100, is_superseded=True)]
    results += [result("kept", 100, is_superseded=True, kept_until_ms=FUTURE)]
    results += [result("report", 100, costly=False, **OWN_KEEP)]
    assert keys_of(for_room(results, NOW, 0, -5)) == ""
    assert keys_of(for_room(results, NOW, 1)) == "typo"
    assert keys_of(for_room(results, NOW, 11)) == "typo old"
    assert keys_of(for_room(results, NOW, 111)) == "typo old night1"
    assert keys_of(for_room(results, NOW, 112)) == "typo"
    assert keys_of(for_room(results, NOW, 112, 5)) == "typo old"


def aged(key, size):
    return result(key, size, PAST, costly=False, is_file_set=True, **LASTING)


def test_aged_artifacts_go_first_and_the_name_with_the_most_loses_its_oldest():
    results = [aged("archive0", 9), aged("report2", 1), aged("report3", 1)]
    results += [result("typo1", 50, costly=False), result("young", costly=False, is_file_set=True)]
    assert keys_of(for_room(results, NOW, 1)) == "report2"
    assert keys_of(for_room(results, NOW, 999)) == "report2 archive0 report3 typo1"


def test_aged_artifacts_share_a_windows_drive_with_overdue_results_but_not_their_count(monkeypatch):
    monkeypatch.setattr(limits, "OVERDUE_RESULTS", 1)
    results = aged("report1", 6), aged("report2", 4), result("model0", 5, PAST)
    items = [DiskItem(kind="artifacts", name=e.key, size_bytes=1, result=e) for e in results]
    going = beyond_limits(items, Disks(DiskUsage(0, 100, is_windows_drive=True)), NOW)
    assert going == {"share": items[:1], "limit": []}


RESULTS = st.lists(
    st.builds(
        Result,
        key=st.text("abcdef", min_size=3, max_size=3),
        name=st.sampled_from("xyz"),
        ended_ms=st.integers(0, 9),
        until_ms=st.sampled_from([PAST, FUTURE]),
        expires_on_time=st.booleans(),
        is_promised=st.booleans(),
        outlasts_date=st.booleans(),
        size_bytes=st.integers(0, 9),
        is_costly=st.booleans(),
        kept_until_ms=st.sampled_from([0, 0, FUTURE]),
    ),
    max_size=12,
    unique_by=lambda each: each.key,
)


@pytest.mark.slow
@settings(max_examples=60)
@given(RESULTS, st.integers(0, 12), st.integers(0, 60))
def test_the_limits_hold_and_nothing_goes_while_something_of_less_worth_stays(results, count, size):
    going = beyond(results, NOW, count=count, size_bytes=size)
    staying = [each for each in results if each not in going]
    least = min((worth_of(each, NOW) for each in staying), default=Worth.KEPT)
    assert all(worth_of(each, NOW) < Worth.KEPT for each in going)
    assert all(worth_of(each, NOW) <= least for each in going)
    fits = len(staying) <= count and sum(each.size_bytes for each in staying) <= size
    assert fits or least == Worth.KEPT
