"""A new node stops the jobs that an earlier node left at its path, and no other jobs."""

from __future__ import annotations

import asyncio
import shutil
import subprocess
import sys
import uuid
from pathlib import Path

import pytest

from actors.core.supervisor.launch import Container, Launch
from actors.core.supervisor.supervisor_protocol import Kill, Start
from actors.runners.job_supervisor import predecessors
from actors.runners.job_supervisor.process_tree import kill_all
from tests.integration.node_process import running, until
from tests.integration.supervisor.node import Node, attempt, is_alive, serves, shell

pytestmark = pytest.mark.sampled


async def leave_job(data: Path, supervisor: str) -> tuple[Node, int]:
    old = await Node(data).connect()
    script = "trap 'sleep 0.3; touch saved; exit' TERM; sleep 60 & touch ready; wait"
    # With the usual id, a process that another test left behind would count as part of this job.
    name = uuid.uuid4().hex
    pid = await old.start(shell(script, cwd=str(data.parent), kill_grace_ms=30_000), name)
    await asyncio.to_thread(until, (data.parent / "ready").exists)
    await (old.end() if supervisor == "killed" else old.client.close())
    return old, pid


@pytest.mark.parametrize(
    ("supervisor", "is_moved"),
    [("killed", False), ("killed", True), ("alive", True)],
)
def test_the_old_job_stops_first(tmp_path: Path, supervisor: str, is_moved: bool) -> None:
    data = tmp_path / "data"

    async def scenario() -> None:
        _, pid = await leave_job(data, supervisor)
        data.rename(tmp_path / "old")
        if not is_moved:
            shutil.rmtree((tmp_path / "old").rename(data))
        await (await Node(data).connect()).end()
        assert not is_alive(pid)
        assert (tmp_path / "saved").exists()

    asyncio.run(scenario())


def test_a_job_that_starts_during_the_search_continues(tmp_path: Path, monkeypatch) -> None:
    """While a node searches on behalf of one job type, another type's supervisor starts a job."""
    data, find = tmp_path / "data", predecessors.supervisor_spools

    async def scenario() -> None:
        before = find()
        _, pid = await leave_job(data, "alive")
        outdated = [before]  # for the search's first look
        monkeypatch.setattr(
            predecessors, "supervisor_spools", lambda: outdated.pop() if outdated else find()
        )
        try:
            assert predecessors.Predecessors(data).stop() == []
            assert is_alive(pid)
        finally:
            await (await Node(data, 2).connect()).end()

    asyncio.run(scenario())


@pytest.mark.parametrize("case", ["started again", "still running", "neighbour"])
def test_the_job_of_another_node_continues(tmp_path: Path, case: str) -> None:
    data, moved = tmp_path / "data", tmp_path / "moved"

    async def scenario() -> None:
        old, pid = await leave_job(data, "killed" if case == "neighbour" else "alive")
        with (data.rename(moved) / "lock").open("w") as lock:
            if case == "started again":
                lock.close()
                await (await Node(moved, 2).connect()).client.close()
            await (await Node(tmp_path / "data2" if case == "neighbour" else data).connect()).end()
        assert is_alive(pid)
        kill_all([pid] if case == "neighbour" else [pid, old.welcome.pid])

    asyncio.run(scenario())


STUBBORN = """
import os, signal, time
def main():
    os.chdir("/")
    signal.signal(signal.SIGTERM, signal.SIG_IGN)
    print(os.getpid())
    time.sleep(90)
"""


def test_a_python_job_is_killed_after_its_grace_period(tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setattr("actors.runners.job_supervisor.predecessors.ORPHAN_GRACE_S", 0.3)
    data = tmp_path / "data"
    with running(data) as old:
        job_id = old.submit(type="python", code=STUBBORN, function="main")
        pid = int(until(lambda: old.logs(job_id, stream="stdout"))[0]["text"])
        old.kill()
        supervisor = old.supervisor_pid(data / "python")
        kill_all([supervisor])
        until(lambda: not is_alive(supervisor))
    data.rename(tmp_path / "old")
    assert is_alive(pid)

    async def scenario() -> None:
        await (await Node(data).connect()).end()

    asyncio.run(scenario())
    assert not is_alive(pid)


WITHOUT_ENGINE = """
from actors.runners.job_supervisor import __main__
from actors.runners.job_supervisor.containers import container
container._ENGINE_AWAY_S = 1
__main__.main()
"""


def test_containers_do_not_wait_for_ever_if_the_engine_can_not_list_strays(tmp_path: Path) -> None:
    data, engine = tmp_path / "data", f"unix://{tmp_path}/none"
    flags = (f"--data={data}", f"--engine={engine}")
    subprocess.run([sys.executable, "-c", WITHOUT_ENGINE, *flags], check=True)
    until(lambda: serves(data))

    async def scenario() -> None:
        node = await Node(data, engine=engine).connect()
        launch = Launch(argv=("true",), container=Container(image="none"))
        try:
            node.client.send(Start(attempt("cancelled"), 1, launch))
            node.client.send(Kill(attempt("cancelled"), "cancel", 0))
            assert (await node.ended("cancelled")).reason == "killed"
            assert (await node.run(launch)).obstacle == "engine"
        finally:
            await node.end()

    asyncio.run(scenario())
