"""The history process starts on demand, is replaced if it fails, and ends with its node."""

from __future__ import annotations

import os
import signal
import subprocess
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.integration.history.records import assert_once, recorded
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.real_starts

TITLE = "jobd: history"


@pytest.fixture
def node(tmp_path: Path) -> Iterator[NodeProcess]:
    """A node that is not started yet, and is ended whatever happens."""
    made = NodeProcess(tmp_path / "data").lower(HISTORY_DUE_RECORDS=1)
    try:
        yield made
    finally:
        made.end()


def history_pid(node: NodeProcess) -> int | None:
    """Return the history process of a node, None while there is none."""
    children = Path(f"/proc/{node.pid}/task/{node.pid}/children").read_text().split()
    for child in children:
        try:
            if TITLE.encode() in Path(f"/proc/{child}/cmdline").read_bytes():
                return int(child)
        except OSError:
            continue
    return None


def test_a_history_that_is_killed_again_and_again_has_every_job_once(node: NodeProcess) -> None:
    node.start()
    jobs = [node.submit(cmd="true")]
    killed: set[int] = set()
    while len(killed) < 4:
        jobs += [node.submit(cmd="true") for _ in range(10)]
        pid = until(lambda: history_pid(node), 40)
        time.sleep(0.1 * len(killed))  # each has got further than the one before
        os.kill(pid, signal.SIGKILL)
        killed.add(pid)
    for job in jobs:
        node.ended(job)
    until(lambda: recorded(node), 40)
    node.kill()
    until(
        lambda: subprocess.run(["pgrep", "-f", str(node.data)], capture_output=True).stdout == b""
    )
    assert_once(node.data, jobs)


@pytest.mark.thorough
def test_a_history_that_hangs_is_replaced_and_the_node_goes_on(node: NodeProcess) -> None:
    node.start()
    jobs = [node.submit(cmd="true")]
    until(lambda: history_pid(node) is not None)
    until(lambda: recorded(node))
    hanging = history_pid(node)
    assert hanging is not None
    os.kill(hanging, signal.SIGSTOP)
    jobs += [node.submit(cmd="true") for _ in range(5)]
    for job in jobs:
        node.ended(job)
    until(lambda: history_pid(node) not in (None, hanging), 40)
    until(lambda: recorded(node), 40)
    node.stop()
    assert_once(node.data, jobs)


def test_it_ends_with_its_node(node: NodeProcess) -> None:
    node.start()
    assert history_pid(node) is None, "nothing has ended yet"
    node.ended(node.submit(cmd="true"))
    pid = until(lambda: history_pid(node))
    until(lambda: recorded(node))
    os.kill(pid, signal.SIGSTOP)  # it can't end by itself
    node.kill()
    until(lambda: not Path(f"/proc/{pid}").exists() or "Z" in state_of(pid))


def state_of(pid: int) -> str:
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0]
    except FileNotFoundError:
        return "Z"


@pytest.mark.thorough
def test_jobs_and_screens_leave_it_alone_until_a_query_needs_it(tmp_path: Path) -> None:
    node = NodeProcess(tmp_path / "data")
    try:
        node.start().ended(job := node.submit(cmd="true", name="work"))
        node.stop()
        node.lower(HISTORY_IDLE_S=0.2).start()  # which asks how far the history is
        until(lambda: recorded(node) and history_pid(node) is None)
        written = (node.data / "history" / "jobd.duckdb").stat().st_mtime_ns
        node.ended(node.submit(cmd="false", name="work"))
        jobctl = Jobctl(node.data)
        screens = ["status"], ["ps"], ["get", "work"], ["logs", job], ["runs", "list"]
        for screen in (*screens, ["definitions"], ["get", "missing"]):
            jobctl(*screen)
            assert history_pid(node) is None, screen
        assert node.call("GET", "/jobs/summary")["states"] == {"succeeded": 1, "failed": 1}
        assert len(node.call("GET", "/jobs?sort=name")["items"]) == 2
        assert history_pid(node) is None
        assert (node.data / "history" / "jobd.duckdb").stat().st_mtime_ns == written
        assert node.call("POST", "/query", {"sql": "select count(*) from jobs"})["rows"] == [[2]]
    finally:
        node.end()
