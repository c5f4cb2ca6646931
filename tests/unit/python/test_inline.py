"""`jobd.testing.inline` runs calls in this process, as a cluster would run them."""

from __future__ import annotations

import asyncio
import os
from datetime import date
from unittest import mock

import pytest

import jobd
from actors.errors import InvalidSpec, NotFound
from tests.integration.python.failing import CASES, fail
from tests.integration.python.typed import Stay, end_of

bank = mock.Mock()


@pytest.fixture(autouse=True)
def inline(monkeypatch, tmp_path):
    monkeypatch.setenv("JOBD_DATA", str(tmp_path))
    bank.reset_mock(side_effect=True)
    with jobd.testing.inline():
        yield


@jobd.job
def extend(values, n: int = 1):
    bank.note()
    values.append(1 // n)
    return tuple(values)


@jobd.step(retry={"max_attempts": 2, "delay": "1h"})
def charge():
    return (bank.charge(),)


@jobd.job(durable=True, retry={"max_attempts": 2, "delay": "1h"})
def order():
    receipt = charge()
    jobd.sleep("12h")
    extended = extend.submit(receipt).result()
    bank.ship()
    return [type(receipt).__name__, extended, os.environ["JOBD_ATTEMPT"]]


@jobd.job(durable=True)
def checkout(ending):
    call = extend.submit([])
    if ending == "sleep":
        jobd.sleep("1h")
    elif ending:
        getattr(call, ending)()
    return "ok"


@jobd.server
class Calendar:
    def __init__(self):
        bank.open()

    def year(self, day: date) -> int:
        return day.year // (day.day - 1)


@pytest.mark.slow
def test_values_are_copied_converted_and_checked():
    call = extend.submit(given := [0])
    assert (call.result(), extend.call(call.id).done(), given) == ([0, 1], True, [0])
    for arguments in ([object()],), ([], "1"), ():
        with pytest.raises(TypeError):
            extend.submit(*arguments)
    with pytest.raises(InvalidSpec, match="retries"):
        extend.options(retries=3).submit([])
    with pytest.raises(NotFound):
        order.call(call.id)


def test_a_coroutine_runs_inside_another():
    async def main():
        return await end_of.submit(Stay(date(2026, 1, 1), 2))

    assert asyncio.run(main()) == date(2026, 1, 3)
    with pytest.raises(jobd.JobFailed, match="output"):
        end_of.submit(Stay(date(2026, 1, 1), 0)).result()


@pytest.mark.parametrize("case", CASES)
def test_failures_are_those_of_a_node(case):
    call = fail.options(retry_for=case[1]).submit(case[0])
    with pytest.raises(jobd.JobFailed) as failed:
        call.result()
    assert (len(call.failures), failed.value.reason, failed.value.error_type) == case[2:]


def test_a_map_names_its_failed_item():
    good, bad = extend.map([[], None], return_exceptions=True)
    assert (good, bad.index, bad.error_type) == ([1], 1, "AttributeError")


def test_a_durable_function_repeats_no_step_and_no_child():
    bank.charge.side_effect, bank.ship.side_effect = [OSError, 7], [OSError, None]
    assert order.submit().result() == ["list", [7, 1], "2"]
    assert (bank.charge.call_count, bank.note.call_count) == (2, 1)
    assert "JOBD_ATTEMPT" not in os.environ


def test_a_child_that_a_node_would_cancel_fails_the_test():
    for ending in "result", "cancel", "sleep":
        assert checkout.submit(ending).result() == "ok"
    message = "checkout returned without waiting for extend"
    with pytest.raises(AssertionError, match=message), jobd.testing.inline():
        checkout.submit("")


def test_a_warm_class_is_constructed_once():
    assert list(Calendar.deploy().year.map([date(2026, 1, 2)])) == [2026]
    with pytest.raises(jobd.JobFailed) as failed:
        jobd.get_server("calendar").year("2026-01-01")
    assert (failed.value.error_type, bank.open.call_count) == ("ZeroDivisionError", 1)
