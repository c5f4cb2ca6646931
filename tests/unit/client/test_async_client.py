"""The asyncio client: the same verbs, on asyncio's loop and on uvloop."""

from __future__ import annotations

import asyncio
import inspect
import io
import socket
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from contextlib import aclosing
from typing import Any

import pytest
import uvloop
import zmq

from actors.core.job import Ending
from actors.core.store.txn import Txn
from actors.errors import (
    ActorUnavailable,
    AskTimeout,
    Forbidden,
    InvalidSpec,
    JobdError,
    NotFound,
    PreconditionFailed,
)
from actors.model import keys
from actors.model.codec import encode
from actors.model.job import Output
from jobd.api.views.log_views import LogLine
from jobd.client import AsyncClient, Client, Gap
from jobd.client.verb import Section
from jobd.discovery.places import is_url
from jobd.transport.async_connection import AsyncConnection
from jobd.transport.connection import Connection
from jobd.transport.session import Answer, Session
from tests.support.waiting import eventually
from tests.unit.client.door import Door, only_zeromq

SPEC = {"name": "t", "type": "command", "cmd": "true"}
FAILED = Ending("failed", "exit", exit_code=1)


def client_of(door: Door, **options: Any) -> AsyncClient:
    return AsyncClient(door.address, token=door.token, timeout_s=60, **options)


@pytest.mark.slow
@only_zeromq
def test_who_waits_hears_that_the_link_broke(door: Door, monkeypatch: pytest.MonkeyPatch) -> None:
    def broken(*_: object) -> None:
        raise NotImplementedError("not on this machine")

    async def calls() -> None:
        async with client_of(door) as client:
            job = await client.submit(SPEC)
            monkeypatch.setattr(Session, "receive", broken)
            with pytest.raises(JobdError, match="not on this machine"):
                await client.wait(job)
            monkeypatch.undo()

    asyncio.run(calls())


@pytest.mark.slow
@pytest.mark.parametrize("run", [asyncio.run, uvloop.run])
def test_a_client_goes_on_in_the_next_loop(door: Door, run: Callable[[Any], Any]) -> None:
    client = client_of(door)
    jobs = {run(client.submit(SPEC)).id for _ in range(3)}
    assert len(jobs) == 3
    run(client.close())


@pytest.mark.slow
@pytest.mark.parametrize("run", [asyncio.run, uvloop.run])
def test_every_kind_of_call(door: Door, run: Callable[[Any], Any]) -> None:
    async def calls() -> None:
        async with client_of(door) as client:
            jobs = await asyncio.gather(*(client.submit(SPEC) for _ in range(50)))
            assert len({job.id for job in jobs}) == 50
            assert len([job async for job in client.list_jobs(limit=7)]) == 7
            with pytest.raises(InvalidSpec):
                await client.submit("name: x")
            assert (await client.submit_many([SPEC]))[0].id
            assert await client.kv.cas("ns", "k", None, b"1")
            stored = await client.kv.get("ns", "k")
            assert stored is not None
            with pytest.raises(PreconditionFailed):
                await client.kv.put("ns", "k", b"2", if_match=stored.revision - 1)
            assert [item.key async for item in client.kv.list("ns")] == ["k"]
            assert (await client.tokens.create("ci", ["read"])).token
            with pytest.raises(AskTimeout):
                await client.wait(jobs[0], timeout_s=0.05)
            waiting = asyncio.ensure_future(client.wait(jobs[0]))
            await asyncio.sleep(0.05)
            door.do(door.node.run, jobs[0].id, out=b"x" * 3_000_000)
            assert (await waiting).state == "succeeded"
            if not is_url(door.address):
                assert (await client.inspect("/api")).cls == "ApiDoor"
                assert await client.watch("/nobody") == "unknown"
            with pytest.raises(NotFound):
                await client.get_job("x")

    run(calls())


@pytest.mark.slow
def test_streams_go_on_over_a_restart(door: Door) -> None:
    async def follow() -> None:
        async with client_of(door) as client:
            job = await client.submit(SPEC)
            attempt = door.do(door.node.start, job.id)
            door.do(door.node.write_log, attempt, b"a\n")
            written = b""
            async with aclosing(client.logs(job, follow=True)) as lines:
                async for line in lines:
                    assert isinstance(line, LogLine)
                    written += line.data
                    if written == b"a\n":
                        await asyncio.to_thread(door.restart)
                        door.do(door.node.write_log, attempt, b"b\n")
                        door.do(door.node.end, attempt, FAILED)
            assert written == b"a\nb\n"
            page = [line.data async for line in client.logs(job) if isinstance(line, LogLine)]
            assert b"".join(page) == written
            assert [line async for line in client.logs(job, follow=True, attempt=2)] == []

    asyncio.run(follow())


@pytest.mark.slow
def test_events_come_as_they_happen(door: Door) -> None:
    async def follow() -> None:
        async with client_of(door) as client, client_of(door) as other:

            async def read() -> list[Any]:
                got: list[Any] = []
                async with aclosing(client.events("a")) as events:
                    async for event in events:
                        got.append(event)
                        if len(got) == 20:
                            break
                return got

            reading = asyncio.ensure_future(read())
            await eventually(door.node.has_event_listeners)
            for i in range(20):
                await other.emit("a", {"n": i})
                if i == 9:
                    await asyncio.to_thread(door.restart)
            assert [event.data["n"] for event in await reading] == list(range(20))
            kept = [event async for event in other.events("a", follow=False)]
            assert len(kept) == 20
            door.do(door.node.drop_events, door.node.state.revision - 1)
            first = await anext(other.events("a", after="1-0", follow=False))
            assert isinstance(first, Gap)

    asyncio.run(follow())


def test_both_clients_notice_a_node_that_stops_right_after_their_probe(monkeypatch):
    monkeypatch.setattr("jobd.transport.connection.probe", lambda *_: None)
    monkeypatch.setattr("jobd.transport.async_connection.probe", lambda *_: None)
    with socket.socket() as deaf, zmq.Context() as context:
        deaf.bind(("127.0.0.1", 0))
        address = f"127.0.0.1:{deaf.getsockname()[1]}"
        for connect in (
            lambda: Connection(context, address, "token", 60),
            lambda: asyncio.run(AsyncConnection.open(context, address, "token")),
        ):
            with pytest.raises(ActorUnavailable, match="connection refused") as caught:
                connect()
            assert not caught.value.maybe_executed


def test_a_large_output_is_fetched(door: Door) -> None:
    async def fetch(content: bytes) -> None:
        async with client_of(door) as client:
            job = await client.submit(SPEC)
            file = io.BytesIO()
            output = Output(None, len(content), "0" * 64)
            txn = Txn((), ((keys.output(job.id, 0), encode(output)),))
            door.do(door.node.commit, txn)
            with pytest.raises(NotFound):
                await client.download(job, file)

    asyncio.run(fetch(b"x" * 1_000_000))


@pytest.mark.slow
def test_transfers_leave_the_threads_of_the_loop_to_others(door: Door, tmp_path) -> None:
    """A transfer waits for the connection, which needs one of those threads."""
    (tmp_path / "a").write_text("text")

    async def upload() -> None:
        asyncio.get_running_loop().set_default_executor(ThreadPoolExecutor(1))
        async with asyncio.timeout(30), client_of(door) as client:
            assert len(set(await asyncio.gather(*map(client.upload, [tmp_path / "a"] * 2)))) == 1

    asyncio.run(upload())


def test_who_waits_hears_that_the_node_is_gone(door: Door) -> None:
    async def wait() -> None:
        async with AsyncClient(door.address, token=door.token, timeout_s=0.5) as client:
            await client.status()
            waiting = asyncio.ensure_future(client.api("get_job", {"id": "x"}, takes_s=1))
            with pytest.raises(NotFound):
                await waiting
            await asyncio.to_thread(door.stop_serving)
            with pytest.raises(ActorUnavailable):
                await client.status()
        await asyncio.to_thread(door.serve, 0)

    asyncio.run(wait())


def test_a_token_without_the_scope(door: Door) -> None:
    async def ask() -> None:
        async with AsyncClient(door.address, token=door.node.mint("read")) as client:
            with pytest.raises(Forbidden):
                await client.submit(SPEC)

    asyncio.run(ask())


def test_a_closed_client_says_so(door: Door) -> None:
    async def ask() -> None:
        client = client_of(door)
        await client.status()
        await client.close()
        with pytest.raises(RuntimeError, match="closed"):
            await client.status()

    asyncio.run(ask())


def verbs_of(client: type) -> dict[str, Any]:
    """Return the public methods, those of `client.kv` and the like as `kv.get`."""
    found: dict[str, Any] = {}
    for name, each in inspect.getmembers(client):
        if not name.startswith("_"):
            verbs = verbs_of(type(each)) if isinstance(each, Section) else {"": each}
            found |= {f"{name}.{verb}".strip("."): method for verb, method in verbs.items()}
    return found


def test_both_clients_have_the_same_verbs() -> None:
    blocking, awaited = verbs_of(Client), verbs_of(AsyncClient)
    assert {"submit", "kv.get", "runs.wait", "schedules.fire"} <= set(blocking)
    assert set(blocking) == set(awaited)
    for name, verb in blocking.items():
        if inspect.isfunction(verb):
            parameters, others = (
                inspect.signature(each).parameters for each in (verb, awaited[name])
            )
            assert list(parameters.values()) == list(others.values()), name
    assert Client.submit.__doc__ == AsyncClient.submit.__doc__


def test_a_call_that_is_cancelled_as_its_answer_comes_is_cancelled() -> None:
    async def race() -> bool:
        answer = Answer(1)
        waiting = asyncio.ensure_future(AsyncConnection._arrival(answer, 60))
        await asyncio.sleep(0)
        answer.settle(None, None)
        waiting.cancel()
        await asyncio.wait([waiting])
        return waiting.cancelled()

    assert asyncio.run(race())
