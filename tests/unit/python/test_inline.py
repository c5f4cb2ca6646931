"""`jobd.testing.inline` runs calls in this process, as a cluster would run them."""

from __future__ import annotations

import asyncio
import os
import threading
import time
from concurrent.futures import ThreadPoolExecutor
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
    if ending:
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


def test_a_durable_function_may_return_without_waiting_for_a_child():
    with jobd.testing.inline():
        assert [checkout.submit(each).result() for each in ("", "cancel")] == ["ok", "ok"]


def test_a_warm_class_is_constructed_once():
    assert list(Calendar.deploy().year.map([date(2026, 1, 2)])) == [2026]
    with pytest.raises(jobd.JobFailed) as failed:
        jobd.get_server("calendar").year("2026-01-01")
    assert (failed.value.error_type, bank.open.call_count) == ("ZeroDivisionError", 1)


@jobd.job
def tomorrow(day: date) -> date:
    return date.fromordinal(day.toordinal() + 1)


def test_a_call_by_its_id_alone_has_its_result_as_plain_json():
    call = jobd.Call(tomorrow.submit(date(2031, 1, 1)).id)
    assert (call.state(), call.done(), call.progress()) == ("succeeded", True, None)
    assert call.result() == asyncio.run(call.latest().result_async()) == "2031-01-02"


def test_a_failed_call_by_its_id_raises_its_error():
    call = jobd.Call(extend.submit([], 0).id)
    assert call.state() == "failed"
    with pytest.raises(jobd.JobFailed, match="ZeroDivisionError"):
        call.result()


@pytest.mark.parametrize("use", ["state", "done", "result", "cancel", "latest", "progress"])
def test_an_unknown_id_is_not_found_when_it_is_used(use):
    call = jobd.Call("unknown")
    with pytest.raises(NotFound, match="no job unknown"):
        getattr(call, use)()


@jobd.job(durable=True)
def look_up(job_id):
    return jobd.Call(job_id).state()


def test_a_durable_function_gets_no_call_by_its_id():
    with pytest.raises(jobd.JobFailed, match="a durable function can't get a call by its id"):
        look_up.submit(extend.submit([]).id).result()


def test_a_second_call_with_a_key_is_the_first():
    first, second = (extend.options(idempotency_key="evt_${1}").submit([n]) for n in (1, 2))
    assert (second.id, second.result(), bank.note.call_count) == (first.id, [1, 1], 1)
    assert extend.options(idempotency_key="evt_2").submit([2]).result() == [2, 1]


shop = jobd.App("keyed", deployed=True)


@shop.job
def pack():
    bank.pack()


@shop.job
def ship():
    bank.ship()


def test_the_key_of_a_call_by_name_belongs_to_its_function():
    for function in (pack, jobd.get_function("keyed", "pack"), ship, extend):
        function.options(idempotency_key="evt_1").submit(*[[]] * (function is extend))
    assert (bank.pack.call_count, bank.ship.call_count, bank.note.call_count) == (1, 1, 1)


@shop.job(idempotency={"key": "label-${input.parcel}"})
def label(parcel: int):
    bank.label()
    return parcel


def test_a_map_by_name_honours_the_key_of_each_item():
    assert (list(label.map([1, 2, 1])), bank.label.call_count) == ([1, 2, 1], 2)


@pytest.mark.parametrize("function", [extend, label])
def test_a_map_refuses_one_key_for_all_items(function):
    with pytest.raises(TypeError, match="can't be mapped"):
        function.options(idempotency_key="evt_1").map([1, 2])


@jobd.job(idempotency={"key": "stamp-${input.parcel}"})
def stamp(parcel: int):
    return parcel


def test_only_a_map_by_name_takes_a_key_from_the_decorator():
    with pytest.raises(TypeError, match="can't be mapped"):
        stamp.map([1, 2])


def test_other_functions_share_their_keys():
    first = extend.options(idempotency_key="evt_1").submit([])
    assert checkout.options(idempotency_key="evt_1").submit("").id == first.id


@jobd.job(idempotency={"key": "mail-${input.user}-${input.day}", "ttl": "1h"})
def mail(user: str, day: date = date(2031, 1, 1), text: str = ""):
    bank.send(user)


def test_a_key_is_filled_in_from_the_arguments_and_their_defaults():
    first = mail.submit("ann")
    assert mail.submit("ann", date(2031, 1, 1), text="again").id == first.id
    assert len({first.id, mail.submit("bob").id, mail.submit("ann", date(2031, 1, 2)).id}) == 3
    assert bank.send.call_count == 3


def test_a_key_ends_with_its_ttl_or_its_block():
    first, now = mail.submit("ann"), time.time()
    with mock.patch("time.time", return_value=now + 3500):
        assert mail.submit("ann").id == first.id
    with jobd.testing.inline():
        assert mail.submit("ann").id != first.id
    with mock.patch("time.time", return_value=now + 3601):
        assert mail.submit("ann").id != first.id


def test_a_repeat_in_another_thread_waits_for_the_first_call():
    entered, leave = threading.Event(), threading.Event()
    bank.send.side_effect = lambda _: (entered.set(), leave.wait(30))
    with ThreadPoolExecutor(2) as threads:
        threads.submit(mail.submit, "ann")
        assert entered.wait(30)
        repeat = mail.submit("ann")
        assert (repeat.state(), repeat.done()) == ("running", False)
        with pytest.raises(TimeoutError):
            repeat.result(timeout_s=0)
        result = threads.submit(repeat.result)
        leave.set()
        assert result.result(30) is None
    assert bank.send.call_count == 1


def test_a_call_that_waits_for_its_own_key_fails():
    bank.send.side_effect = lambda user: mail.submit(user).result()
    with pytest.raises(jobd.JobFailed, match="waits for itself"):
        mail.submit("ann").result()


@jobd.job(durable=True, retry={"max_attempts": 2})
def notify():
    mail.submit("ann")  # a call with a key is detached, so it needs no wait
    extend.submit([]).result()
    bank.ship()


def test_a_durable_function_replays_its_calls_with_keys():
    bank.ship.side_effect = [OSError, None]
    notify.submit().result()
    assert (bank.send.call_count, bank.note.call_count) == (1, 1)


@jobd.job
def untyped(thing=None):
    return thing


@pytest.mark.parametrize("function", [untyped, end_of])
def test_a_call_as_an_argument_gets_advice_that_works(function):
    with pytest.raises(jobd.NotJson, match=r"pass `call\.result\(\)`"):
        function.submit(untyped.submit())
