"""A node without a majority ends or marks its streams, and clients continue at another node."""

import asyncio
import threading
from contextlib import closing
from types import SimpleNamespace

import pytest

from actors.core.store.txn import Txn
from actors.errors import NoQuorum
from jobd.api.gateway import RequestKey, contact
from jobd.api.triggers import events
from jobd.cli.base import client as cli
from jobd.cli.event import tail_events
from jobd.client import AsyncClient, Client
from jobd.client.endpoints import Ops
from jobd.client.failover import Nodes
from jobd.discovery.choice import GIVEN, Found
from tests.unit.client.door import served_door
from tests.unit.http.facade import facade
from tests.unit.http.jobs import submit
from tests.unit.http.members import hears
from tests.unit.memory.node import TIMEOUT_MS

pytestmark = pytest.mark.timeout(30)


@pytest.fixture(autouse=True)
def quick_looks(monkeypatch):
    monkeypatch.setattr(contact, "LOOK_S", 0.05)


def emit(served, name):
    request = RequestKey("test", None, "")
    served.wait(served.node.gateway.emit_event(name, "", {}, request=request))


def twins(serve):
    """Yield two nodes that accept one token; only the second has an event of the type `late`."""
    with serve() as first, serve() as second:
        state = first.node.state
        second.do(second.node.commit, _copy_of(state, "token/"))
        for served in (first, second):
            emit(served, "early")
        emit(second, "late")
        hears(first, majority=False)
        yield first, second


def _copy_of(state, prefix):
    return Txn((), tuple((key, state.raw(key)[1]) for key, _ in state.scan(prefix)))


@pytest.fixture
def doors():
    yield from twins(served_door)


@pytest.fixture
def facades():
    yield from twins(facade)


@pytest.mark.parametrize("path", ["/events/stream?after=0", "/jobs/{job}/logs/stream"])
def test_an_open_stream_ends_when_its_node_is_cut_off(path):
    with facade() as served:
        job = submit(served)
        served.do(served.node.write_log, served.do(served.node.start, job), b"a line\n")
        hears(served, majority=True)
        with served.stream(path.format(job=job)) as items:
            next(items)
            hears(served, majority=False)
            assert "heartbeat" not in [name for name, _, _ in items]


def test_a_new_stream_has_what_the_node_knows_and_says_why_it_ends(facades):
    answer = facades[0].api("GET", "/events/stream?after=0&types=early")
    assert answer.headers["X-JobD-Stale"] == str(TIMEOUT_MS)
    assert b'"type":"early"' in answer.body
    assert answer.body.splitlines()[-2].startswith(
        b": this node has had no contact with a majority"
    )


def test_the_stream_of_changes_is_marked(facades):
    for served, stale_ms in zip(facades, (TIMEOUT_MS, 0), strict=True):
        with served.stream("/changes") as items:
            assert next(items)[2]["stale_ms"] == stale_ms


def test_a_client_continues_at_the_next_node(doors):
    addresses, token = [door.address for door in doors], doors[0].token
    with Client(addresses, token=token) as client, closing(client.events("late", after="0")) as new:
        assert next(new).type == "late"

    async def follow():
        async with AsyncClient(addresses, token=token) as client:
            return (await anext(client.events("late", after="0"))).type

    assert asyncio.run(follow()) == "late"


@pytest.mark.slow
@pytest.mark.slow
def test_a_client_without_another_node_raises_the_reason(doors):
    client = Client(doors[0].address, token=doors[0].token, timeout_s=3)  # with the handshake
    with client, pytest.raises(NoQuorum):
        next(client.events("late", after="0"))


@pytest.mark.slow
def test_a_stream_that_was_quiet_for_longer_than_the_timeout_survives_a_restart():
    async def follow(door):
        async with AsyncClient(door.address, token=door.token, timeout_s=1) as client:
            first = asyncio.ensure_future(anext(client.events("late", after="0")))
            await asyncio.sleep(1.2)
            door.restart()
            emit(door, "late")
            return (await first).type

    with served_door() as door:
        assert asyncio.run(follow(door)) == "late"


@pytest.mark.parametrize(("takes_s", "following"), [(30, "b:1"), (0, "a:1")])
def test_a_client_waits_at_the_next_node_after_a_stale_answer(takes_s, following):
    nodes = Nodes(lambda: Found(GIVEN, (), "token", addresses=("a:1", "b:1")))
    asked = Ops.get_job("a").waiting(takes_s)
    nodes.answered(asked, (200, {"X-JobD-Stale": "6000"}, b""), "a:1")
    assert nodes.current == following


def jobctl_client(*served):
    return cli.Client(lambda: Found("given", tuple(each.url for each in served), served[0].token))


def test_jobctl_continues_at_the_next_node(facades, capfd):
    with closing(jobctl_client(*facades).stream(Ops.stream_events(types="late"), "0")) as new:
        assert next(new)[2]["type"] == "late"
    assert "[no_majority]" in capfd.readouterr().err


def test_the_library_warns_when_it_waits_at_a_node_without_a_majority(facades, caplog):
    served = facades[0]
    hears(served, majority=True)
    job = submit(served)
    hears(served, majority=False)
    with Client(served.url, token=served.token) as client, pytest.raises(TimeoutError):
        client.wait(job, timeout_s=0.05)
    assert "[no_majority]" in caplog.text


def test_jobctl_waits_at_the_next_node_after_a_stale_answer(facades):
    hears(facades[0], majority=True)
    job = submit(facades[0])
    hears(facades[0], majority=False)
    client = jobctl_client(*facades)
    client.call(Ops.get_job(job).waiting(0.001))
    assert client.url == facades[1].url


class Enough(Exception):
    pass


def print_once(text):
    raise Enough(text)


def test_jobctl_misses_no_event_that_happened_while_its_node_was_cut_off(facades, monkeypatch):
    monkeypatch.setattr("jobd.cli.event.click", SimpleNamespace(echo=print_once))
    with pytest.raises(Enough, match="late"):
        tail_events(jobctl_client(*facades), "json", {"types": "late", "after": None})


def test_jobctl_prints_events_but_no_heartbeats(monkeypatch):
    monkeypatch.setattr(events, "HEARTBEAT_S", 0.01)
    monkeypatch.setattr("jobd.cli.event.click", SimpleNamespace(echo=print_once))
    with facade() as served:
        timer = threading.Timer(0.3, emit, (served, "late"))
        timer.start()
        with pytest.raises(Enough, match="late"):
            tail_events(jobctl_client(served), "json", {"types": "late", "after": "0"})
        timer.join()
