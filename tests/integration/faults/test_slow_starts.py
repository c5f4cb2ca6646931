"""On an overloaded machine, a node waits for its slow processes instead of starting more."""

import asyncio
import os
import resource
import shlex
import signal
import sys
from contextlib import closing, suppress
from functools import partial

import pytest

from actors.backends.disks.disk import disk_usage
from actors.core.history.history import Position
from actors.core.history.history_port import Where
from actors.errors import Unavailable
from actors.history.store import WRITER
from actors.runners.job_supervisor import client
from actors.runtime import LoopHost
from jobd.node.config import Config
from jobd.node.data.data_directory import NodeDirectory, new_node_id
from jobd.node.processes import history_process
from jobd.node.processes.supervisor_port import ReconnectingPort
from tests.integration.supervisor.node import Node

pytestmark = [pytest.mark.real_starts, pytest.mark.thorough]


@pytest.fixture
def starts(tmp_path, monkeypatch):
    """Make Python take longer to start; return a function that counts its starts."""
    slow, counted = tmp_path / "python", tmp_path / "starts"
    python, counter = shlex.quote(sys.executable), shlex.quote(str(counted))
    slow.write_text(f'#!/bin/sh\necho >> {counter}\nsleep 0.6 <&-\nexec {python} "$@"\n')
    slow.chmod(0o700)
    monkeypatch.setattr(sys, "executable", str(slow))
    return lambda: len(counted.read_bytes())


def test_a_job_supervisor_is_not_started_while_another_one_starts(tmp_path, starts, monkeypatch):
    monkeypatch.setattr(client, "_START_S", 0.2)

    async def connect():
        await (await Node(tmp_path / "data").connect()).end()

    asyncio.run(connect())
    assert starts() <= 2  # the second if the first was slow to listen, too


def test_a_job_supervisor_that_answers_slowly_gets_no_rival(tmp_path, starts, monkeypatch):
    async def connect_twice():
        first = await Node(tmp_path / "data").connect()
        await first.client.close()
        before = starts()
        monkeypatch.setattr(client, "_GREET_S", 0.05)
        os.kill(first.welcome.pid, signal.SIGSTOP)
        asyncio.get_running_loop().call_later(0.3, os.kill, first.welcome.pid, signal.SIGCONT)
        await (await Node(tmp_path / "data", 2).connect()).end()
        assert starts() == before

    asyncio.run(connect_twice())


def test_a_job_supervisor_that_dies_while_its_rival_loads_is_replaced(
    tmp_path, starts, monkeypatch
):
    """A second start is still under way when the first supervisor greets the node."""
    monkeypatch.setattr(client, "_START_S", 0)
    connect, greet, killed = client.connect, client.SupervisorClient._greet, []

    def connect_late(data, seat):
        if not (tmp_path / "starts").exists() or starts() < 2:
            raise ConnectionRefusedError
        return connect(data, seat)

    async def kill_the_first(self, connection):
        welcome = await greet(self, connection)
        if not killed:
            killed.append(welcome.pid)
            os.kill(welcome.pid, signal.SIGKILL)
        return welcome

    async def await_a_successor():
        frames = asyncio.Queue()
        port = ReconnectingPort(
            partial(client.SupervisorClient, tmp_path / "data", new_node_id(), 1),
            beside=asyncio.create_task,
            on_frame=frames.put_nowait,
            on_lost=lambda: port.open(),
            on_trouble=print,
        )
        port.open()
        async with asyncio.timeout(30):
            while (pid := (await frames.get()).pid) in killed:
                pass
        await port.close()
        os.kill(pid, signal.SIGKILL)

    monkeypatch.setattr(client, "connect", connect_late)
    monkeypatch.setattr(client.SupervisorClient, "_greet", kill_the_first)
    asyncio.run(await_a_successor())
    assert killed


def ask_history(data, tries=1):
    """Return the position of a new history, or None if that many requests fail."""

    async def ask(directory):
        host = LoopHost()
        history = history_process.HistoryProcess(host, directory, Config(), disk_usage)
        try:
            for _ in range(tries):
                with suppress(Unavailable):
                    return await history.ask(WRITER, Where(0), timeout_s=30)
            return None
        finally:
            await history.close()
            await host.shutdown()

    with closing(NodeDirectory.open(data, new_id=new_node_id())) as directory:
        return asyncio.run(ask(directory))


def test_a_request_waits_for_a_history_process_that_is_starting(tmp_path, starts, monkeypatch):
    monkeypatch.setattr(history_process, "_START_S", 0.1)
    assert ask_history(tmp_path / "data") == Position()
    assert starts() == 1


def test_a_slow_history_process_gets_more_time_until_it_is_up(tmp_path, starts, monkeypatch):
    monkeypatch.setattr(history_process, "_START_S", 0.5)
    monkeypatch.setattr(history_process, "_SLOW_START_S", 0.5)
    assert ask_history(tmp_path / "data", tries=200) == Position()
    assert starts() > 1


def test_a_history_process_that_the_processor_rejects_is_not_restarted_at_once(tmp_path, starts):
    python = tmp_path / "python"
    python.write_text(python.read_text().replace("sleep 0.6", "ulimit -c 0; kill -ILL $$"))
    assert ask_history(tmp_path / "data") is None
    assert starts() == 1


def test_the_history_process_starts_with_a_large_limit_on_stacks(tmp_path):
    soft, hard = resource.getrlimit(resource.RLIMIT_STACK)
    if hard != resource.RLIM_INFINITY:
        pytest.skip("the limit on stacks can't be raised")
    resource.setrlimit(resource.RLIMIT_STACK, (1 << 30, hard))
    try:
        assert ask_history(tmp_path / "data") == Position()
    finally:
        resource.setrlimit(resource.RLIMIT_STACK, (soft, hard))
