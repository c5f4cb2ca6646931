"""A job supervisor whose data directory was removed loses no work, and does not stay."""

from __future__ import annotations

import asyncio
import os
import shutil
import signal
import subprocess
import sys
import time
from pathlib import Path

import pytest

from actors.backends.spool.endpoint import run_directory
from actors.core.supervisor.supervisor_protocol import Ack, Kill
from tests.integration.node_process import until
from tests.integration.supervisor.node import (
    WAIT_S,
    Node,
    attempt,
    is_alive,
    run,
    shell,
    text_of,
    wait_gone,
)

# The real one, with less patience.
SERVE = """
import sys
from pathlib import Path
from actors.runners.job_supervisor import __main__, supervisor
supervisor.ABANDONED_S, supervisor._LOOK_S = float(sys.argv[2]), 0.1
supervisor._LAST_INIT = supervisor.name_of(1)  # so SIGTERM means that the machine shuts down
__main__.serve(Path(sys.argv[1]))
"""


def serve(data: Path, abandoned_s: float) -> subprocess.Popen[bytes]:
    process = subprocess.Popen([sys.executable, "-c", SERVE, str(data), str(abandoned_s)])
    deadline = time.monotonic() + WAIT_S
    while not (run_directory(data) / "jobs.sock").exists():
        assert time.monotonic() < deadline
        time.sleep(0.01)
    return process


def test_what_runs_may_finish_first(tmp_path: Path) -> None:
    data, done = tmp_path / "data", tmp_path / "done"
    process = serve(data, 600)

    async def scenario() -> None:
        node = await Node(data).connect()
        assert node.welcome.pid == process.pid
        await node.run(shell("exit 3"), "ended")  # nobody will ever acknowledge it
        await node.start(shell(f"sleep 1; touch {done}", cwd="/"))
        await node.client.close()

    asyncio.run(scenario())
    shutil.rmtree(data)
    assert process.wait(WAIT_S) == 0
    assert done.exists()


@pytest.mark.thorough
def test_but_not_for_ever_and_a_successor_keeps_its_socket(tmp_path: Path) -> None:
    data = tmp_path / "data"
    process = serve(data, 0.5)
    pids = []

    async def scenario() -> None:
        node = await Node(data).connect()
        pids.append(await node.start(shell("sleep 30", cwd="/")))
        await node.client.close()

    async def after(node: Node) -> None:
        assert node.welcome.pid != process.pid
        assert await asyncio.to_thread(process.wait, WAIT_S) == 0
        assert (run_directory(data) / "jobs.sock").exists()

    asyncio.run(scenario())
    shutil.rmtree(data)
    run(after, data)
    wait_gone(pids[0])


def test_a_moved_directory_is_still_served(tmp_path: Path) -> None:
    data, moved = tmp_path / "data", tmp_path / "moved"
    process = serve(data, 0.1)

    async def scenario() -> None:
        node = await Node(data).connect()
        pid = await node.start(shell("sleep 30", cwd="/"))
        await node.client.close()
        data.rename(moved)
        await asyncio.sleep(1)
        assert is_alive(pid)
        node = await Node(moved, 2).connect()
        assert node.welcome.pid == process.pid
        await node.end()

    asyncio.run(scenario())
    process.wait(WAIT_S)


def test_it_follows_a_moved_directory(tmp_path: Path) -> None:
    data, moved = tmp_path / "data", tmp_path / "moved"
    large = "echo $i$(head -c 1500000 /dev/zero | tr '\\0' x)"
    ready, go_on = tmp_path / "ready", tmp_path / "go-on"

    async def scenario() -> None:
        node = await Node(data).connect()
        await node.run(shell("true"), "spare")
        node.client.send(Ack(attempt("spare")))
        wait = f"until [ -e {go_on} ]; do sleep 0.01; done"
        script = f"echo 1 > $JOBD_OUTPUT; touch {ready}; {wait}"
        await node.start(shell(f"{script}; for i in 1 2 3 4; do {large}; done"))
        await node.client.close()
        while not ready.exists():
            await asyncio.sleep(0.01)
        data.rename(moved)
        node = await Node(moved, 2).connect()
        try:
            go_on.touch()
            new = await node.run(shell("echo new; echo 2 > $JOBD_OUTPUT"), "new")
            assert (new.reason, new.code, new.output) == ("exit", 0, b"2"), new.detail
            held = await node.ended()
            assert (held.code, held.output, held.log_dropped_bytes) == (0, b"1", 0)
            assert text_of(moved, "new") == b"new\n"
            assert len(text_of(moved)) == 4 * 1_500_002
        finally:
            await node.end()

    asyncio.run(scenario())


SAVES = "trap 'sleep 0.3; touch {0}/saved; exit' TERM; touch {0}/ready; sleep 60 & wait"


def test_a_new_node_starts_nothing_until_the_old_jobs_have_stopped(tmp_path: Path) -> None:
    data = tmp_path / "data"

    async def scenario() -> None:
        old = await Node(data).connect()
        pid = await old.start(shell(SAVES.format(tmp_path), cwd="/", kill_grace_ms=30_000))
        await old.client.close()
        await asyncio.to_thread(until, (tmp_path / "ready").exists)
        shutil.rmtree(data)
        new = await Node(data).connect()
        try:
            assert not is_alive(pid)
            assert (tmp_path / "saved").exists()
        finally:
            await new.end()

    asyncio.run(scenario())


def test_an_attempt_that_the_node_does_not_know_keeps_its_grace_period(tmp_path: Path) -> None:
    async def scenario(node: Node) -> None:
        await node.start(shell(SAVES.format(tmp_path), kill_grace_ms=30_000), "unknown")
        await asyncio.to_thread(until, (tmp_path / "ready").exists)
        node.client.send(Kill(attempt("unknown"), "superseded", 0))
        await node.ended("unknown")
        assert (tmp_path / "saved").exists()

    run(scenario, tmp_path / "data")


@pytest.mark.thorough
def test_it_does_not_delay_a_shutdown_after_its_node_has_stopped(tmp_path: Path) -> None:
    data = tmp_path / "data"
    process = serve(data, 600)

    async def scenario() -> int:
        node = await Node(data).connect()
        pid = await node.start(shell(SAVES.format(tmp_path), cwd="/"))
        await node.client.close()
        return pid

    async def after(node: Node) -> None:
        assert (await node.held())[attempt("j")].exit.reason == "lost"

    pid = asyncio.run(scenario())
    until((tmp_path / "ready").exists)
    process.terminate()
    os.killpg(pid, signal.SIGTERM)
    assert process.wait(WAIT_S) == 0
    assert (tmp_path / "saved").exists()
    run(after, data)
