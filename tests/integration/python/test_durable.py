"""Durable functions on a node with one slot, where every wait suspends them."""

from __future__ import annotations

import importlib

import pytest

import jobd
from jobd.client import Client
from tests.integration.node_process import running, until
from tests.integration.python import steps
from tests.integration.python import workflows as w


@pytest.fixture(scope="module")
def client(tmp_path_factory):
    data = tmp_path_factory.mktemp("durable") / "data"
    with running(data, "--slots=1"), pytest.MonkeyPatch.context() as patch:
        patch.setenv("JOBD_DATA", str(data))
        with Client() as made:
            yield made


def test_nested_functions_finish_and_submit_each_child_once(client):
    call = w.tree.options(client=client).submit(1)
    assert call.result(60) == 4
    assert len(list(client.list_jobs(name="tree"))) == 3
    first = next(client.attempts(call))
    assert (first.outcome, first.reason) == ("preempted", "suspended")
    assert "scratch" not in str(list(client.logs(call, attempt=1)))


def test_every_kind_of_outcome_is_replayed(client, tmp_path):
    call = w.tour.options(client=client).submit(str(tmp_path / "trail"))
    failure, large, tasks, slept_s = call.result(60)
    assert ("TypeError" in failure, large, tasks) == (True, [200_000] * 2, [3, 3])
    assert slept_s >= 1.1
    assert (tmp_path / "trail").read_text() == "finally"
    assert client.get_job(list(client.calls(call))[3].job).reason == "cached"


def test_steps_run_once_and_every_replay_sees_the_same_outcomes(client, tmp_path):
    call = steps.checkout.options(client=client).submit(str(tmp_path))
    call.result(60)
    first, *replays = (tmp_path / "seen").read_text().splitlines()
    assert replays == [first]
    assert all(word in first for word in ("datetime", "Declined 402", "STEP_RESULT_BYTES"))
    assert (tmp_path / "ran").read_text().split() == [
        *("stamp", "declined", "flaky", "flaky", "flaky", "large", "killed", "killed")
    ]
    assert [(each.name, each.state) for each in client.calls(call)][:2] == [
        ("stamp", "succeeded"),
        ("charge", "failed"),
    ]


def test_a_cancel_reaches_all_descendants(client):
    call = w.stuck.options(client=client).submit(2)
    until(lambda: list(client.list_jobs(name="stuck", state="scheduled")))
    call.cancel()
    ended = [client.wait(job, timeout_s=60).state for job in client.list_jobs(name="stuck")]
    assert ended == ["cancelled"] * 3


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("how", "message"),
    [
        ("arguments", 'call 1 was echo .* now echo with {"value": 2'),
        ("step", r"call 1 was the step str, but is now the step str with \[2"),
        ("return", "before call 1"),
        ("environment", "call 1, echo .* differs in `environment`"),
    ],
)
def test_a_replay_that_takes_another_path_fails_once(client, how, message):
    call = w.fickle.options(client=client).submit(how)
    with pytest.raises(jobd.JobFailed, match=message) as raised:
        call.result(60)
    assert (raised.value.reason, client.get_job(call).attempt) == ("replay", 2)


def test_whatever_cannot_be_replayed_is_refused(client):
    messages = w.misuse.options(client=client).submit().result(60)
    words = ("done()", "total_timeout", "map", "threads", "detached", "by its id", "a step")
    assert all(word in text for word, text in zip(words, messages, strict=True)), messages
    with pytest.raises(jobd.JobFailed, match="colour") as raised:
        w.invalid.options(client=client).submit().result(60)
    assert "in invalid" in raised.value.remote_traceback
    with pytest.raises(TypeError, match="submit each item"):
        w.tree.options(client=client).map([1])


@pytest.mark.sampled
@pytest.mark.parametrize("duration", ["soon", -1, float("nan"), "4000d"])
def test_sleep_needs_a_duration(duration):
    with pytest.raises(ValueError, match="12h"):
        jobd.sleep(duration)


def test_an_edit_does_not_reach_a_function_that_was_submitted(client, tmp_path, monkeypatch):
    code = "import jobd\n@jobd.job(durable=True)\ndef nap():\n    jobd.sleep(2)\n    return %r\n"
    (tmp_path / "edited_nap.py").write_text(code % "old")
    monkeypatch.syspath_prepend(tmp_path)
    call = importlib.import_module("edited_nap").nap.options(client=client).submit()
    (tmp_path / "edited_nap.py").write_text(code % "new")
    assert call.result(60) == "old"


@jobd.job(durable=True)
async def _awaiting():
    pass


def test_an_async_function_is_refused():
    with pytest.raises(TypeError, match="define it with def"):
        _awaiting.spec()


@pytest.mark.parametrize("size", [1, 2**21])
def test_repeated_work_leaves_warnings(client, size):
    call = w.careless.options(client=client).submit(size)
    assert len(call.result(60)) == size
    log = str(list(client.logs(call)))
    assert log.count("warning: echo()") == log.count("warning: predict()") == 1
    assert log.count("[repeated_call]") == 2
    assert "every replay: echo(), predict();" in client.get_job(call).detail


@pytest.mark.quick
def test_a_job_ends_when_its_children_have(client, tmp_path):
    call = w.announce.options(client=client).submit(str(tmp_path))
    assert call.result(60) == "sent"
    states = [each.state for each in client.calls(call)]
    assert states == ["succeeded", "failed", "succeeded", "cancelled"]
    assert sorted(each.name for each in tmp_path.iterdir()) == ["ann", "bob"]
    assert client.get_job(call).attempt <= 3, "a wait for each child would replay it more often"


def test_the_total_timeout_ends_a_wait_for_a_forgotten_child(client):
    call = w.forgetful.options(client=client, total_timeout="3s").submit()
    assert client.wait(call, timeout_s=60).reason == "timeout"
    (child,) = client.calls(call)
    assert client.wait(child.job, timeout_s=60).state == "cancelled"
