"""`@jobd.job` on a real node: calls, maps, and the other places that take a job spec."""

from __future__ import annotations

import asyncio
import itertools
import os
import pty
import signal
import subprocess
import sys
import traceback
from datetime import date, timedelta
from textwrap import dedent

import pytest

import jobd
from actors.core.python.map_progress import progress_of
from actors.errors import AskTimeout, Conflict, InvalidSpec, NotFound
from jobd.client import AsyncClient, Client
from jobd.functions import mapping
from tests.integration.node_process import until
from tests.integration.python import functions as f
from tests.integration.python.typed import Stay, end_of, kind_of


@pytest.fixture(scope="module")
def client(node):
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("JOBD_DATA", str(node.data))
        with Client() as made:
            yield made


@pytest.fixture
def on(client):
    return lambda function, **keys: function.options(client=client, **keys)


def _script(tmp_path, code, **options):
    (tmp_path / "script.py").write_text(dedent(code))
    command = [sys.executable, str(tmp_path / "script.py")]
    return subprocess.Popen(command, stdout=subprocess.PIPE, text=True, **options)


def test_a_call_returns_the_function_s_result(on, client):
    call = on(f.move, priority=70).submit({"x": 1, "y": 2}, by=3)
    assert call.result() == {"x": 4, "y": 2}
    job = client.get_job(call)
    assert (job.name, job.type, job.priority) == ("move", "python", 70)
    assert job.command == "tests/integration/python/functions.py:move"
    assert on(f.square).submit(5).result() == 25
    assert on(f.one, tasks=2).submit().result() == [1, 1]
    assert len(on(f.repeat).submit(200_000).result()) == 200_000


def test_annotations_check_the_arguments_and_the_result(on):
    with pytest.raises(InvalidSpec, match="'y' is a required property"):
        on(f.move).submit({"x": 1})
    with pytest.raises(jobd.JobFailed, match="is not of type 'integer'") as raised:
        on(f.echo).submit("text").result()
    assert raised.value.reason == "output_schema"


def test_annotations_convert_the_values_of_calls_and_maps(on, client):
    stay, end = Stay(date(2026, 1, 31), 1), date(2026, 2, 1)
    call = on(end_of).submit(stay)
    assert call.result() == on(end_of).call(call.id).result() == end
    assert jobd.Call(call.id, client).result() == "2026-02-01"
    whole = client.submit(end_of.spec() | {"input": {"start": "2026-01-31", "nights": 1}})
    assert on(end_of).call(whole.id).result() == end
    good, bad = on(end_of).map([stay, Stay(end, 0)], return_exceptions=True)
    assert (good, bad.reason) == (end, "output") and "doesn't fit datetime.date" in str(bad)


def test_an_argument_that_does_not_fit_fails_once(client):
    spec = jobd.job(kind_of, retry={"max_attempts": 3}).spec() | {"input": {"day": "soon"}}
    job = client.submit(spec, wait=True)
    assert (job.reason, len(list(client.attempts(job)))) == ("input", 1)
    assert "the argument day doesn't fit datetime.date" in job.detail


def test_an_annotated_function_gets_plain_json_without_convert(client):
    spec = jobd.job(kind_of).spec(date.min)
    assert jobd.Call(client.submit(spec), client).result() == "date"
    del spec["convert"]
    assert jobd.Call(client.submit(spec), client).result() == "str"


def test_a_call_still_takes_its_client_first(client):
    accepted = client.submit(f.square.spec(3))
    assert jobd.Call(client, accepted).result() == 9
    assert jobd.Call(client, accepted=accepted).result() == 9
    assert jobd.Call(client=client, accepted=accepted).result() == 9


def test_a_function_does_not_reveal_or_cancel_the_call_of_another(on):
    other = on(f.invert).call(on(f.square).submit(3).id)
    for use in (other.result, other.done, other.cancel):
        with pytest.raises(NotFound, match="not a call of invert"):
            use()


def test_calls_can_be_awaited_and_polled(on, client):
    async def main():
        async with AsyncClient() as other:
            slow = await f.job_of.options(client=other).submit_async(600)
            waits = asyncio.gather(
                *(slow.result_async() for _ in range(300)), return_exceptions=True
            )
            assert await (await on(f.square).submit_async(3)) == 9  # the waits hold no threads
            with pytest.raises(AskTimeout):
                await slow.result_async(0.01)
            assert not await slow.done_async()
            await slow.cancel_async()
            assert {str(error) for error in await waits} == {"job_of was cancelled"}
            assert slow.done()

    asyncio.run(main())
    assert asyncio.run(on(f.square).submit(4).result_async()) == 16  # on another loop
    with pytest.raises(NotFound):
        jobd.Call("0" * 26, client).done()


def test_an_exception_arrives_with_its_remote_traceback(on):
    call = on(f.invert).submit(0)
    with pytest.raises(jobd.JobFailed) as raised:
        call.result()
    error = raised.value
    assert (str(error), error.job_id) == ("invert failed: ValueError: no inverse", call.id)
    printed = "".join(traceback.format_exception(error))
    assert "return 1 / n" in error.remote_traceback and error.remote_traceback.strip() in printed


def test_a_call_can_be_waited_for_briefly_and_cancelled(on):
    call = on(f.job_of).submit(600)
    with pytest.raises(AskTimeout):
        call.result(timeout_s=0.01)
    call.cancel()
    with pytest.raises(jobd.JobFailed, match="job_of was cancelled"):
        call.result()


def test_a_map_groups_small_items_and_keeps_their_order(on, client):
    assert list(on(f.square).map([])) == []
    results = list(on(f.move, name="grouped").map({"x": n, "y": 0} for n in range(20_000)))
    assert [point["x"] for point in results] == list(range(1, 20_001))
    assert len(list(client.list_jobs(name="grouped"))) < 2_000


@pytest.mark.thorough
def test_a_map_reads_an_endless_iterable_only_as_far_as_needed(on, client):
    numbers = itertools.count()
    results = on(f.invert, name="endless").map(numbers, return_exceptions=True)
    assert list(itertools.islice(results, 1, 3)) == [1, 0.5]
    results.close()
    assert next(numbers) < 100_000
    until(lambda: not list(client.list_jobs(name="endless", state=["pending", "running"])))


@pytest.mark.thorough
def test_a_group_that_turns_out_slow_hands_back_its_remaining_items(on, client):
    seconds = [0] * 500 + [0.25] * 8
    jobs = list(on(f.job_of, name="slow", timeout="2s", idempotent=True).map(iter(seconds)))
    assert len(jobs) == len(seconds) and len(set(jobs[500:])) == 8
    assert progress_of(client.list_jobs(name="slow"))[1:] == (508, 0, [])


def test_a_map_reports_failures_item_by_item(on, client):
    client.secrets.put("key", b"sesame-sesame")
    invert = on(f.invert, environment={"KEY": {"secret": "key"}})
    numbers = [1] * 100 + [0, 2]
    *_, failure, last = invert.map(numbers, return_exceptions=True)
    assert (failure.index, last) == (100, 0.5)
    assert str(failure) == "item 100: invert failed: ValueError: no inverse ***"
    assert "return 1 / n" in failure.remote_traceback
    seen = []
    with pytest.raises(jobd.JobFailed, match="item 100"):
        seen.extend(invert.map(numbers))
    assert seen == [1.0] * 100
    results = on(f.echo).map([1, "set", "text"], return_exceptions=True)
    assert [getattr(each, "reason", each) for each in results] == [1, "output", "output_schema"]


def test_the_jobs_of_a_map_show_its_progress_and_its_failed_items(on, client):
    numbers = [n - 73 for n in range(100)]
    list(on(f.invert, name="shown").map(numbers, return_exceptions=True))
    total, succeeded, failed, [(index, job_id)] = progress_of(client.list_jobs(name="shown"))
    assert (total, succeeded, failed, index) == (100, 99, 1, 73)
    job = client.get_job(job_id)
    assert job.state == "succeeded" and " failed: 73" in job.detail
    log = "".join(getattr(line, "text", "") for line in client.logs(job))
    assert "Item 73 failed:\nTraceback" in log and "ValueError: no inverse" in log


def test_the_items_of_a_job_share_one_event_loop(on):
    results = list(on(f.use_cached_loop).map(range(100), return_exceptions=True))
    assert "CancelledError" in str(results.pop(60))
    assert results == [n for n in range(100) if n != 60]


@pytest.mark.thorough
def test_a_map_continues_behind_a_slow_item(on, tmp_path):
    gate = str(tmp_path / "gate")
    items = [[gate, ""], *[["", ""]] * 100, ["", gate]]  # the first item waits for the last
    assert list(on(f.wait_for, timeout="20s").map(items)) == [gate] + [""] * 101


@pytest.mark.thorough
def test_an_unordered_map_yields_results_as_they_finish(on, tmp_path):
    gate = tmp_path / "gate"
    results = on(f.wait_for, timeout="20s").map([[str(gate), ""], ["", ""]], ordered=False)
    assert next(results) == ""
    gate.touch()
    assert list(results) == [str(gate)]


@pytest.mark.thorough
@pytest.mark.parametrize("obstacle", ["size", "failure"])
def test_a_map_reads_no_further_while_too_much_waits(on, tmp_path, monkeypatch, obstacle):
    gate, taken, polls = tmp_path / "gate", itertools.count(), []
    if obstacle == "size":
        monkeypatch.setattr(mapping, "MAP_WAITING_BYTES", 1)

    def show(progress, jobs):
        if progress.failed or (obstacle == "size" and progress.done):
            polls.append(next(taken))
        if len(polls) == 3:
            gate.touch()

    monkeypatch.setattr(mapping.Progress, "show", show)
    second = ["", ""] if obstacle == "size" else []
    items = itertools.chain([[str(gate), ""], second], (["", ""] for _ in taken))
    assert next(on(f.wait_for, timeout="20s").map(items)) == str(gate)
    assert polls[:3] == [polls[0], polls[0] + 1, polls[0] + 2]  # only `show` took numbers


def test_whatever_passes_as_json_is_sent_as_json(on):
    number = type("float64", (float,), {})(3)  # as numpy's is
    assert on(f.halve).submit(number).result() == 1.5
    assert list(on(f.halve).map([number])) == [1.5]
    assert on(f.total).submit((2**64 - 1, 1)).result() == 2**64
    with pytest.raises(jobd.NotJson, match=r"the argument numbers has the integer 1844.*string"):
        on(f.total).submit([2**64])
    with pytest.raises(jobd.NotJson, match="item 1 has the integer -9223"):
        list(on(f.square).map([1, -(2**63) - 1]))


@pytest.mark.thorough
def test_a_large_item_gets_a_job_of_its_own(on, monkeypatch):
    monkeypatch.setattr(mapping.GroupSize, "next", lambda *_: 100)
    texts = ["a", "x" * 200_000, "x" * 900_000, "\N{SNOWMAN}" * 100_000, "x" * 900_000, "a"]
    assert list(on(f.length).map(texts)) == list(map(len, texts))
    sizes = [2**20 - 20, 2**20]
    assert list(on(f.length).map("x" * size for size in sizes)) == sizes


def test_a_map_refuses_items_that_do_not_fit(on):
    with pytest.raises(TypeError, match="item 1 doesn't fit square: Expected `int`, got `str`"):
        list(on(f.square).map([1, "2"]))
    with pytest.raises(jobd.NotJson, match="item 0 has the type set"):
        list(on(f.echo).map([{1}]))
    with pytest.raises(TypeError, match="doesn't take one argument"):
        on(f.one).map([1])


def test_a_crash_fails_one_item_if_the_others_may_run_again(on, client):
    crash = on(f.crash_at_50, name="split", idempotent=True)
    results = list(crash.map(range(100), return_exceptions=True))
    assert progress_of(client.list_jobs(name="split")) == (100, 99, 1, [(50, results[50].job_id)])
    assert results.pop(50).reason == "signal"
    assert results == [n for n in range(100) if n != 50]
    results = list(on(f.crash_at_50).map(range(100), return_exceptions=True))
    failures = [each for each in results if isinstance(each, jobd.JobFailed)]
    assert results[50] in failures and len({each.job_id for each in failures}) == 1


def test_a_function_that_exits_has_no_result(on):
    leave = on(f.leave, idempotent=True)
    with pytest.raises(jobd.JobFailed, match="SystemExit: 0"):
        leave.submit(False).result()
    gently, abruptly = leave.map([False, True], return_exceptions=True)
    assert "SystemExit" in str(gently) and "the result is lost" in str(abruptly)


@pytest.mark.parametrize(("attempts", "succeeds"), [(2, False), (3, True)])
def test_retry_counts_the_attempts_of_each_item(on, client, tmp_path, attempts, succeeds):
    ledgers = [tmp_path / str(n) for n in range(14)]
    name = f"retried-{attempts}"
    retrying = on(f.fail_twice, name=name, retry={"max_attempts": attempts, "delay": "0s"})
    results = retrying.map(map(str, ledgers), return_exceptions=True)
    assert [result == 3 for result in results] == [succeeds] * 14
    assert {ledger.read_text() for ledger in ledgers} == {"x" * attempts}
    progress = progress_of(client.list_jobs(name=name))
    assert (progress.succeeded, progress.failed) == ((14, 0) if succeeds else (0, 14))


def test_a_script_without_a_main_guard_is_not_submitted_again_by_its_job(client, tmp_path):
    code = """
        import jobd

        @jobd.job
        def unguarded(n: int) -> int:
            return n + 1

        print(unguarded.submit(1).result(), list(unguarded.map([2])))
    """
    with _script(tmp_path, code) as script:
        assert script.stdout.read() == "2 [3]\n"
    assert len(list(client.list_jobs(name="unguarded"))) == 2


@pytest.mark.thorough
def test_a_map_shows_progress_on_a_terminal_and_ctrl_c_cancels_it(client, tmp_path):
    code = """
        import signal, time, jobd

        @jobd.job
        def interrupted(seconds):
            time.sleep(seconds)

        signal.signal(signal.SIGINT, signal.default_int_handler)
        results = interrupted.map([0] + [600] * 30)
        list(results)
    """
    ours, theirs = pty.openpty()
    with _script(tmp_path, code, stderr=theirs) as script, open(ours, "rb", 0) as terminal:  # noqa: PTH123
        os.close(theirs)
        shown = b""
        while b"interrupted: 1/31 done" not in shown:
            shown += terminal.read(4096)
        script.send_signal(signal.SIGINT)
        assert script.wait(60) == -signal.SIGINT
    states = [client.wait(job).state for job in client.list_jobs(name="interrupted")]
    assert sorted(states) == ["cancelled"] * (len(states) - 1) + ["succeeded"]


def test_a_function_can_be_scheduled(client):
    client.submit(f.square.options(name="nightly", trigger={"cron": "0 2 1 1 *"}).spec(6))
    client.schedules.fire("nightly")
    (job,) = until(lambda: list(client.list_jobs(name="nightly")))
    assert client.output(client.wait(job)) == 36


def test_functions_can_be_the_steps_of_a_pipeline(client):
    steps = {
        "first": f.square.spec(3),
        "second": f.price.spec()
        | {"needs": ["first"], "input": {"amount": "${steps.first.output}"}},
    }
    client.pipelines.put("squares", {"name": "squares", "jobs": steps})
    run = client.runs.wait(client.pipelines.trigger("squares"))
    assert run.state == "succeeded"
    assert {client.output(job) for job in client.list_jobs(run=run.id)} == {9, "$9"}


def test_a_function_can_consume_a_stream(client):
    client.streams.create("numbers", partitions=1)
    client.streams.produce("numbers", [{"data": 1}, {"data": 2}])
    trigger = {"stream": {"topic": "numbers", "start_from": "earliest"}}
    client.submit(f.values_of.options(trigger=trigger).spec())
    (job,) = until(lambda: list(client.list_jobs(name="values_of")))
    assert client.output(client.wait(job)) == [1, 2]


def test_a_function_can_be_broadcast(client):
    started = client.broadcasts.start(f.total.spec([1, 2]) | {"reduce": {"strategy": "sum"}})
    assert client.broadcasts.wait(started).result == 3


def test_a_limit_key_is_filled_from_defaults_and_from_each_item(client, on):
    users = ["a", "b", "${c}"]
    assert on(f.greet).submit().result(60) == "guest"
    assert list(on(f.greet).map(users)) == users
    specs = [client.get_job(job).spec for job in client.list_jobs(name="greet")]
    wanted = {f"u-{user}-free" for user in ("guest", *users)}
    assert {spec["concurrency"][0]["key"] for spec in specs} == wanted


def test_a_timedelta_is_a_duration_except_in_data(client, on):
    time = timedelta(minutes=1.5)
    keys = {"trigger": {"delay": time}, "timeout": time, "environment": {"TIME": time}}
    plain = {"name": "late", "type": "command", "cmd": "true", **keys}
    for job in (on(f.square, **keys).submit(1), client.submit(plain)):
        client.cancel(job)
        spec = client.get_job(job).spec
        assert (spec["timeout_ms"], spec["environment"]["TIME"]) == (90_000, "PT90S")


def test_a_refused_argument_is_named(on):
    with pytest.raises(InvalidSpec, match="the argument plan: None is not of type") as refused:
        on(f.greet, concurrency=None).submit("a", None)
    assert not refused.value.remedy  # the keys of a spec can't help


def test_the_traceback_of_a_refused_call_shows_the_remedy(on):
    with pytest.raises(InvalidSpec, match=r"no secret absent.*\n.*jobctl secret put"):
        on(f.square, environment={"KEY": {"secret": "absent"}}).submit(1)


def test_replacing_a_schedule_by_other_work_is_refused(client, on):
    def define(function, every, argument, **more):
        on(function, name="replaced", trigger={"every": every}, **more).submit(argument)

    define(f.square, "10h", 1)
    define(f.square, "30h", 1)
    with pytest.raises(Conflict, match="has another function and input;"):
        define(f.greet, "30h", "a")
    define(f.square, "30h", 2, ignore=["replaced_work"])
    client.schedules.delete("replaced")
