"""A crash of one actor of the execution restarts them all, under a new session; no job notices.

One of the event bus ends the node: what it had in memory only comes from the log at the next start.
"""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any

import pytest

from actors import addresses
from actors.controllers.jobs import JobHome
from actors.core.define.request import DefineRequest
from actors.core.spec import job_from_mapping
from actors.execution.scheduler import Scheduler
from actors.execution.slot import ExecutorSlot, SlotFree
from actors.model import keys
from actors.runtime import Context, Effects
from actors.store.event_bus import EventBus
from jobd.api.gateway import RequestKey
from jobd.node.config import Config
from jobd.node.data.data_directory import NodeDirectory, new_node_id
from jobd.node.wiring.node import Node

pytestmark = pytest.mark.sampled


async def started(directory: NodeDirectory) -> Node:
    node = Node(Config(), directory)
    node.start()
    while not node.gateway.health()[0]:
        await asyncio.sleep(0.01)
    return node


async def submit(node: Node, **spec: Any) -> str:
    found = job_from_mapping(
        {"name": "test", "type": "command", **spec}, now_ms=node.host.clock.now_ms()
    )
    made = await node.gateway.jobs.submit(
        found, principal="test", idempotency_key=None, body_hash=""
    )
    return made.job_id


async def ended(node: Node, job_id: str) -> Any:
    await node.gateway.wait_job(job_id, "terminal", 20.0)
    entry = node.state.get(keys.job(job_id))
    assert entry is not None
    return entry.record


def crash_once(monkeypatch: pytest.MonkeyPatch, kind: type, handler: str) -> list[str]:
    """Have a handler raise at its first call; return where the crashes are noted."""
    crashes: list[str] = []
    message_type = {"slot_free": SlotFree}.get(handler)
    table: dict[type, Any] = kind._handlers  # type: ignore[attr-defined]
    key = message_type or next(k for k, f in table.items() if f.__name__ == handler)
    original = table[key]

    def crash(self: Any, message: Any, context: Context) -> Effects:
        if not crashes:
            crashes.append(handler)
            raise RuntimeError("planted")
        result: Effects = original(self, message, context)
        return result

    monkeypatch.setitem(table, key, crash)
    return crashes


@pytest.mark.parametrize(
    ("kind", "handler"),
    [
        (Scheduler, "slot_free"),
        (Scheduler, "nudge"),
        (ExecutorSlot, "held_now"),
        (ExecutorSlot, "answered"),
        (JobHome, "nudge"),
    ],
)
def test_jobs_end_once_whatever_crashes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, kind: type, handler: str
) -> None:
    async def scenario() -> None:
        directory = NodeDirectory.open(tmp_path / "data", new_id=new_node_id())
        node = await started(directory)
        try:
            session = node.state.get(keys.session(directory.node_id))
            before = await submit(
                node, shell="sleep 0.3; echo $JOBD_ATTEMPT >>" + str(tmp_path / "a")
            )
            crashes = crash_once(monkeypatch, kind, handler)
            ids = [before] + [
                await submit(node, shell=f"echo $JOBD_ATTEMPT >>{tmp_path / str(n)}")
                for n in range(8)
            ]
            ends = [await ended(node, job_id) for job_id in ids]
            assert crashes == [handler]
            assert {(end.state, end.n) for end in ends} == {("succeeded", 1)}
            for name in ("a", *map(str, range(8))):
                assert (tmp_path / name).read_text() == "1\n"
            again = node.state.get(keys.session(directory.node_id))
            assert session is not None
            assert again is not None
            assert (again.revision > session.revision) == (kind is not JobHome)
            rows = {row.address: row for row in node.host.inspect()}
            assert rows[addresses.REPLICA].restarts == 0
        finally:
            await node.stop()
            directory.close()

    asyncio.run(scenario())


def test_an_event_that_crashed_the_bus_starts_its_job_all_the_same(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async def scenario() -> None:
        directory = NodeDirectory.open(tmp_path / "data", new_id=new_node_id())
        node = await started(directory)
        spec = {"name": "each", "type": "command", "cmd": "true", "trigger": {"event": "x"}}
        wanted = job_from_mapping(spec, now_ms=node.host.clock.now_ms())
        define, emit = (RequestKey("test", key, "") for key in ("define", "emit"))
        await node.gateway.definitions.put_once(DefineRequest.of_job(wanted, "test"), define)
        crash_once(monkeypatch, EventBus, "published")
        await node.gateway.emit_event("x", "", {}, request=emit)
        error = await asyncio.wait_for(asyncio.shield(node.fatal), 60)
        assert addresses.EVENT_BUS in str(error)
        await node.stop()
        node = await started(directory)
        try:
            async with asyncio.timeout(60):
                while not (jobs := list(node.state.scan("job/"))):
                    await asyncio.sleep(0.01)
            end = await ended(node, keys.last(jobs[0][0]))
            assert (end.state, end.n) == ("succeeded", 1)
        finally:
            await node.stop()
            directory.close()

    asyncio.run(scenario())
