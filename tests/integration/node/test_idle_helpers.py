"""Helper processes exit when they have no work, and the next request starts them again."""

import asyncio
import os
import signal
from contextlib import asynccontextmanager, closing
from pathlib import Path

import pytest

from actors import limits
from actors.backends.disks.disk import disk_usage
from actors.backends.machine.proc import name_of
from actors.core.history.history import Batch, Position
from actors.core.history.history_port import RunQuery, Where, Write
from actors.history.store import QUERIES, WRITER
from actors.runtime import LoopHost
from jobd.node.config import Config
from jobd.node.data.data_directory import NodeDirectory, new_node_id
from jobd.node.processes.history_process import HistoryProcess
from jobd.system.process_tree import below
from tests.integration.node_process import NodeProcess, until

pytestmark = pytest.mark.real_starts


@asynccontextmanager
async def history_in(data):
    with closing(NodeDirectory.open(data, new_id=new_node_id())) as directory:
        host = LoopHost()
        history = HistoryProcess(host, directory, Config(), disk_usage)
        try:
            yield history
        finally:
            await history.close()
            await host.shutdown()


@pytest.mark.thorough
@pytest.mark.limits("HISTORY_IDLE_S")
def test_a_request_that_meets_an_exiting_history_goes_to_its_successor(tmp_path, monkeypatch):
    monkeypatch.setattr(limits, "HISTORY_IDLE_S", 0)

    async def scenario():
        async with history_in(tmp_path / "data") as history:
            await history.ask(WRITER, Write(Batch(Position(), Position(7), ())), timeout_s=30)
            first = history._pid
            os.kill(first, signal.SIGSTOP)
            await asyncio.sleep(0.01)  # it is dismissed, but can't exit yet
            asyncio.get_running_loop().call_later(0.1, os.kill, first, signal.SIGCONT)
            assert await history.ask(WRITER, Where(7), timeout_s=30) == Position(7)
            assert history._pid != first and history.restarts == 0

    asyncio.run(scenario())


@pytest.mark.thorough
def test_a_history_that_is_answering_stays(tmp_path, monkeypatch):
    monkeypatch.setattr(limits, "HISTORY_IDLE_S", 0)
    long = RunQuery("select count(*) from range(20000000) where hash(range) = 0", [], 30, 1)

    async def scenario():
        async with history_in(tmp_path / "data") as history:
            requests = ((QUERIES, long), (WRITER, Where(0)))
            await asyncio.gather(*(history.ask(*each, timeout_s=30) for each in requests))
            assert history._starts == 1

    asyncio.run(scenario())


def sockets_of(supervisor):
    """Count a supervisor's listener and the connections that it has accepted."""
    rows = map(str.split, Path("/proc/net/unix").read_text().splitlines())
    named = {f"socket:[{row[6]}]" for row in rows if row[-1].endswith("jobs.sock")}
    return sum(fd.resolve().name in named for fd in Path(f"/proc/{supervisor}/fd").iterdir())


def test_a_node_whose_helpers_keep_leaving_runs_and_records_every_job(tmp_path):
    node = NodeProcess(tmp_path / "data")
    node.lower(SUPERVISOR_IDLE_S=0.3, HISTORY_IDLE_S=0.3, HISTORY_DUE_RECORDS=1)
    try:
        node.start()
        for _ in range(2):
            job = node.ended(node.submit(type="js", code="export const run = () => {}"))
            assert job["state"] == "succeeded"
            supervisor = node.supervisor_pid(node.data / "scripts")
            until(lambda pid=supervisor: sockets_of(pid) == 1)  # it only listens
            os.kill(supervisor, signal.SIGKILL)  # instead of waiting a minute for its exit
            until((node.data / "history").exists)
            until(lambda: "jobd: history" not in map(name_of, below(node.pid)))
        counted = node.call("POST", "/query", {"sql": "select count(*) from attempts"})
        assert counted["rows"] == [[2]]
        assert "history" not in node.log() and "supervisor" not in node.log()
    finally:
        node.end()
