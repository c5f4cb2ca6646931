"""Job logs over HTTP: pages, the live stream, resuming it."""

from __future__ import annotations

import asyncio
import base64
import threading
import time
from http.client import IncompleteRead
from typing import Any

import pytest
from aiohttp import web

from actors import addresses, limits
from actors.core.job import Ending, due
from actors.core.job.task_set import advance
from actors.core.store.txn import Txn
from actors.core.supervisor.log_record import PARTIAL, STDERR, TRUNCATED
from actors.errors import Unavailable
from actors.model import keys
from actors.store.wakeups import Grown
from jobd.node.http.sse import EventStream
from tests.unit.http.facade import Facade
from tests.unit.http.jobs import make_members, submit
from tests.unit.limits.reaching import states

FAILED = Ending("failed", "exit", exit_code=1)


def test_page_of_the_last_attempt(served: Facade) -> None:
    job_id = submit(served)
    empty = served.api("GET", f"/jobs/{job_id}/logs").json
    assert empty == {
        "items": [],
        "next_from": 0,
        "end": False,
        "gaps": [],
        "attempt": 0,
        "next_before": None,
        "expired": False,
        "task": 0,
    }
    served.do(served.node.run, job_id, out=b"a\nb\n", err=b"oh\n")
    page = served.api("GET", f"/jobs/{job_id}/logs").json
    assert [(r["seq"], r["stream"], r["text"]) for r in page["items"]] == [
        (0, "stdout", "a\nb\n"),
        (2, "stderr", "oh\n"),
    ]
    assert (page["next_from"], page["end"]) == (3, True)
    only = served.api("GET", f"/jobs/{job_id}/logs?stream=stderr&from=1").json
    assert [r["text"] for r in only["items"]] == ["oh\n"]
    last = served.api("GET", f"/jobs/{job_id}/logs?from=-1").json
    assert [r["text"] for r in last["items"]] == ["oh\n"]


def test_what_is_not_there_is_named(served: Facade) -> None:
    job_id, many = submit(served), submit(served, tasks=3)
    served.do(served.node.run, job_id)
    for path, said in {
        f"{job_id}/logs?attempt=2": f"task 0 of job {job_id} has no attempt 2; the number of "
        "attempts so far is 1",
        f"{job_id}/logs?task=9": f"job {job_id} has no task 9: it has 1, numbered from 0",
        f"{job_id}/logs/stream?task=9": f"job {job_id} has no task 9: it has 1, numbered from 0",
        f"{many}/logs?task=3": f"job {many} has no task 3: it has 3, numbered from 0",
    }.items():
        answer = served.api("GET", f"/jobs/{path}")
        assert (answer.status, answer.json["detail"]) == (404, said)
    assert served.api("GET", f"/jobs/{many}/logs?task=2").json["items"] == []  # it is not made yet


def test_any_bytes_survive(served: Facade) -> None:
    job_id = submit(served)
    bad = b"\xff\xfe\x00\x1b[31mred\n"
    attempt = served.do(served.node.start, job_id)
    served.do(served.node.write_log, attempt, bad)
    served.do(served.node.write_log, attempt, b"\x1b[31mred\x00 \xc3", flags=PARTIAL)
    served.do(served.node.write_log, attempt, b"cut", flags=TRUNCATED)
    first, second, third = served.api("GET", f"/jobs/{job_id}/logs").json["items"]
    assert base64.b64decode(first["base64"]) == bad
    assert "text" not in first
    assert second["partial"] is True
    assert base64.b64decode(second["base64"]) == b"\x1b[31mred\x00 \xc3"
    assert third["truncated"] is True


def test_stream_is_live_and_ends_with_the_job(served: Facade) -> None:
    job_id = submit(served)
    with served.stream(f"/jobs/{job_id}/logs/stream") as frames:
        attempt = served.do(served.node.start, job_id)
        for i in range(3):
            served.do(served.node.write_log, attempt, b"%d\n" % i)
            event, id_, data = next(frames)
            assert (event, id_, data["text"]) == ("log", f"0.1.{i + 1}", f"{i}\n")
        served.do(served.node.end, attempt, FAILED)
        event, _, data = next(frames)
        assert (event, data["state"], data["exit_code"]) == ("end", "failed", 1)


def test_stream_goes_on_with_the_next_attempt(served: Facade) -> None:
    job_id = submit(served, retry={"max_attempts": 2, "delay": "0s", "jitter": "none"})
    first = served.do(served.node.start, job_id)
    served.do(served.node.write_log, first, b"one\n")
    served.do(served.node.end, first, FAILED)
    _make_pending(served, job_id)
    served.do(served.node.run, job_id, out=b"two\n")
    with served.stream(f"/jobs/{job_id}/logs/stream?attempt=1") as frames:
        assert [i for _, i, _ in frames] == ["0.1.1", "0.2.1", "end"]
    with served.stream(f"/jobs/{job_id}/logs/stream") as frames:
        assert [i for _, i, _ in frames] == ["0.2.1", "end"]


def test_who_comes_back_behind_the_end_is_told_to_stop(served: Facade) -> None:
    """An EventSource asks again whenever a stream ends, until it is answered 204."""
    job_id = submit(served)
    served.do(served.node.run, job_id, out=b"a\n")
    with served.stream(f"/jobs/{job_id}/logs/stream") as frames:
        *_, (event, place, _) = frames
    again = served.api("GET", f"/jobs/{job_id}/logs/stream", headers={"Last-Event-ID": place})
    assert (event, again.status, again.body) == ("end", 204, b"")


def test_no_block_of_a_stream_is_without_data(served: Facade) -> None:
    """httpx-sse gives its caller an event for each."""
    job_id = submit(served)
    served.do(served.node.run, job_id, out=b"a\n")
    answer = served.api("GET", f"/jobs/{job_id}/logs/stream")
    blocks = answer.body.decode().removesuffix("\n\n").split("\n\n")
    assert len(blocks) == 2
    assert all("\ndata: {" in block for block in blocks)


def test_who_leaves_a_stream_is_no_error_of_the_node(
    served: Facade, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    job_id = submit(served)
    served.do(served.node.run, job_id, out=b"a\n")
    begin = EventStream.open

    async def open_and_lose(request: web.Request) -> EventStream:
        stream = await begin(request)
        assert request.transport is not None
        request.transport.close()  # the handler isn't told at once
        return stream

    monkeypatch.setattr(EventStream, "open", open_and_lose)
    with pytest.raises(IncompleteRead):
        served.api("GET", f"/jobs/{job_id}/logs/stream")
    served.stop_serving()
    assert not caplog.records


def test_stream_resumes_behind_any_id(served: Facade) -> None:
    job_id = submit(served)
    served.do(served.node.run, job_id, out=b"a\n", err=b"b\n")
    with served.stream(f"/jobs/{job_id}/logs/stream", Last_Event_ID="0.1.1") as frames:
        assert [(e, d.get("text")) for e, _, d in frames] == [("log", "b\n"), ("end", None)]
    bad = served.api("GET", f"/jobs/{job_id}/logs/stream", headers={"Last-Event-ID": "x"})
    assert bad.status == 400


def test_stream_of_a_fan_out_tells_task_after_task(served: Facade) -> None:
    job_id = submit(served, tasks=3)
    make_members(served, job_id, 3)
    runs = [served.do(served.node.start, job_id, i) for i in range(3)]
    for i in (2, 1, 0):
        served.do(served.node.write_log, runs[i], b"%d\n" % i)
        served.do(served.node.end, runs[i], Ending("succeeded", "exit", 0))
    _end_fan_out(served, job_id)
    with served.stream(f"/jobs/{job_id}/logs/stream?attempt=1") as frames:
        told = [(e, i) for e, i, _ in frames]
    assert told == [("log", "0.1.1"), ("log", "1.1.1"), ("log", "2.1.1"), ("end", "end")]
    with served.stream(f"/jobs/{job_id}/logs/stream?task=1") as frames:
        assert [i for _, i, _ in frames] == ["1.1.1", "end"]


def test_stream_tells_gaps_and_a_deleted_job(served: Facade) -> None:
    job_id = submit(served)
    attempt = served.do(served.node.start, job_id)
    served.do(served.node.write_log, attempt, b"1\n2\n")
    served.do(served.node.write_log, attempt, b"3\n")
    served.do(served.node.logs.records[attempt].pop, 0)
    with served.stream(f"/jobs/{job_id}/logs/stream") as frames:
        event, _, data = next(frames)
        assert (event, data) == ("gap", {"task": 0, "attempt": 1, "from": 0, "to": 2})
        assert next(frames)[2]["text"] == "3\n"
        gone: dict[str, Any] = {keys.job(job_id): None}
        served.do(served.node.commit, Txn((), tuple(gone.items())))
        assert next(frames)[2] == {"id": job_id, "state": "deleted"}


def test_shutdown_ends_streams_at_once(served: Facade) -> None:
    job_id = submit(served)
    with served.stream(f"/jobs/{job_id}/logs/stream") as frames:
        stopper = threading.Thread(target=served.stop_serving)
        stopper.start()
        assert list(frames) == []
        stopper.join()
        served.serve(0)


def test_stream_that_fails_breaks_off_without_an_end(
    served: Facade, caplog: pytest.LogCaptureFixture
) -> None:
    job_id = submit(served)
    attempt = served.do(served.node.start, job_id)
    served.do(served.node.write_log, attempt, b"a\n")
    with served.stream(f"/jobs/{job_id}/logs/stream") as frames:
        assert next(frames)[2]["text"] == "a\n"
        served.node.logs.broken = Unavailable("the log can't be read now")
        served.do(served.node.write_log, attempt, b"b\n")
        assert list(frames) == []
    assert "the log can't be read now" in caplog.text


def test_fan_out_ends_with_the_job_and_not_with_its_last_task(served: Facade) -> None:
    job_id = submit(served, tasks=2)
    make_members(served, job_id, 2)
    with served.stream(f"/jobs/{job_id}/logs/stream?attempt=1") as frames:
        for i in range(2):
            attempt = served.do(served.node.start, job_id, i)
            served.do(served.node.write_log, attempt, b"x\n")
            served.do(served.node.end, attempt, Ending("succeeded", "exit", 0))
            assert next(frames)[2]["task"] == i
        time.sleep(0.05)
        assert served.api("GET", f"/jobs/{job_id}").json["state"] == "running"
        _end_fan_out(served, job_id)
        event, _, data = next(frames)
        assert (event, data["state"]) == ("end", "succeeded")


def test_lines_read_in_one_go_are_one_record(served: Facade) -> None:
    job_id = submit(served)
    attempt = served.do(served.node.start, job_id)
    for line in (b"1\n", b"2\n", b"3\n"):
        served.do(served.node.write_log, attempt, line)
    served.do(served.node.write_log, attempt, b"4\n", STDERR)
    served.node.clock.time_ms += 1
    served.do(served.node.write_log, attempt, b"5\n", STDERR)
    items = served.api("GET", f"/jobs/{job_id}/logs").json["items"]
    assert [(r["seq"], r["text"]) for r in items] == [(0, "1\n2\n3\n"), (3, "4\n"), (4, "5\n")]


@pytest.mark.limits("SSE_STREAMS")
def test_streams_are_bounded_and_ended_ones_are_free_again(
    served: Facade, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(limits, "SSE_STREAMS", 1)
    job_id = submit(served)
    path = f"/jobs/{job_id}/logs/stream"
    with served.stream(path) as frames:
        further = served.api("GET", "/events/stream")
        assert (further.status, states("SSE_STREAMS", further.json["detail"])) == (429, True)
        served.api("POST", f"/jobs/{job_id}/cancel")
        assert next(frames)[0] == "end"
    deadline = time.monotonic() + 60
    while served.api("GET", path).status == 429:
        assert time.monotonic() < deadline


def test_marked_streams(served: Facade) -> None:
    job_id = submit(served)
    served.do(served.node.run, job_id, out=b"o\n", err=b"e\n")
    with served.stream(f"/jobs/{job_id}/logs/stream?stream=stderr") as frames:
        assert [d.get("text") for _, _, d in frames] == ["e\n", None]
    assert STDERR == 2


def test_since_leaves_older_records_out(served: Facade) -> None:
    job_id = submit(served)
    attempt = served.do(served.node.start, job_id)
    served.do(served.node.write_log, attempt, b"old\n")
    served.node.clock.time_ms += 60_000
    served.do(served.node.write_log, attempt, b"new\n")
    served.do(served.node.end, attempt, FAILED)
    for since in ("30s", "2027-01-15T08:00:30Z"):
        page = served.api("GET", f"/jobs/{job_id}/logs?since={since}").json
        assert [r["text"] for r in page["items"]] == ["new\n"]
        with served.stream(f"/jobs/{job_id}/logs/stream?since={since}") as frames:
            assert [i for _, i, _ in frames] == ["0.1.2", "end"]
    assert served.api("GET", f"/jobs/{job_id}/logs?since=yesterday").status == 400


def _make_pending(served: Facade, job_id: str) -> None:
    """Play the due index: a scheduled retry becomes pending."""
    served.node.clock.time_ms += 3_600_000
    txn = due(
        served.node.state,
        keys.job(job_id),
        now_ms=served.node.clock.time_ms,
        rand=0.0,
        describe_call=str,
    )
    assert txn is not None
    served.do(served.node.commit, txn)


def _end_fan_out(served: Facade, job_id: str) -> None:
    while (txn := advance(served.node.state, job_id, served.node.clock.time_ms)) is not None:
        served.do(served.node.commit, txn)


def test_wake_ups_without_output_do_not_hold_back_heartbeats(
    served: Facade, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr("jobd.api.jobs.job_logs.HEARTBEAT_S", 0.2)
    job = served.api("POST", "/jobs", {"name": "j", "type": "command", "cmd": "x"}).json["id"]
    attempt = served.do(served.node.start, job)

    def wake() -> None:
        served.node.host.tell(addresses.WAKEUPS, Grown(attempt))
        asyncio.get_running_loop().call_later(0.01, wake)

    served.do(wake)
    with served.stream(f"/jobs/{job}/logs/stream") as frames:
        assert [next(frames) for _ in range(2)] == [("heartbeat", "", {})] * 2
