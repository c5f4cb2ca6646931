"""`jobd dev`: a cluster from one command, broken from another terminal, and gone at Ctrl-C."""

from __future__ import annotations

import json
import os
import re
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.bench.processes import tree
from tests.docs.session import environment
from tests.integration.node_process import until
from tests.integration.screens.commands import DEV_STATUS
from tests.integration.screens.pseudo_terminal import on_terminal
from tests.integration.screens.rules import check_screen, rows_of
from tests.support.jobctl import Jobctl

_UNUSABLE_PROXY = {"http_proxy": "unusable://127.0.0.1", "no_proxy": ""}  # must be ignored
_ENDS_S = 5.0


class Dev:
    """`jobd dev` in a directory, and jobctl beside it."""

    def __init__(self, directory: Path) -> None:
        self.directory = directory
        self.data = directory / "jobd-dev"
        self.jobctl = Jobctl(environment(directory), directory)
        self._process = subprocess.Popen(
            [sys.executable, "-m", "jobd", "dev", "--http", "127.0.0.1:0"],
            cwd=directory,
            env=environment(directory) | _UNUSABLE_PROXY,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            start_new_session=True,
        )
        self.said = ""

    def read(self, end: str) -> str:
        """Read what it says until a line begins so."""
        assert self._process.stdout is not None
        for line in self._process.stdout:
            self.said += line
            if line.startswith(end):
                return self.said
        raise AssertionError(f"it ended: {self.said}")

    def pids(self) -> list[int]:
        return tree(self._process.pid)

    def interrupt(self) -> float:
        """Ctrl-C; return how long it took to end."""
        began = time.monotonic()
        os.killpg(self._process.pid, signal.SIGINT)
        assert self._process.wait(20) == 0
        return time.monotonic() - began

    def rest(self) -> str:
        """Return what it has said since the last `read`, once it has ended."""
        assert self._process.stdout is not None
        return str(self._process.stdout.read())

    def end(self) -> None:
        if self._process.poll() is None:
            for pid in self.pids():
                os.kill(pid, signal.SIGKILL)
            self._process.wait()
        assert self._process.stdout is not None
        self._process.stdout.close()


@pytest.fixture
def dev(tmp_path: Path) -> Iterator[Dev]:
    started = Dev(tmp_path)
    try:
        started.read("Ctrl-C")
        yield started
    finally:
        started.end()


def alive(pids: list[int]) -> list[int]:
    return [pid for pid in pids if Path(f"/proc/{pid}").exists()]


@pytest.mark.thorough
def test_a_cluster_from_one_command_goes_on_without_a_node_and_leaves_nothing(dev: Dev) -> None:
    assert re.search(r"^3 nodes are ready after [\d.]+ s$", dev.said, re.MULTILINE), dev.said
    assert len(re.findall(r"^node\d +http://127.0.0.1:\d+ ", dev.said, re.MULTILINE)) == 3
    assert "/#login=" in dev.said
    token = re.search(r"^The token (jobd_\S+)$", dev.said, re.MULTILINE)
    assert token
    for columns in (80, 120):
        check_screen(rows_of(on_terminal(dev, DEV_STATUS, columns).text), columns)

    demo = {
        job["name"]: job
        for job in json.loads(dev.jobctl("job", "list", "-o", "json", code=0).both)["items"]
    }
    names = ("checksum", "count-words", "flaky", "endless", "resources")
    assert demo.keys() == {f"demo-{name}" for name in names}
    assert re.search(r"^broadcast/\w+ demo-resources ", dev.said, re.MULTILINE)
    collected = json.loads(
        dev.jobctl("broadcast", "get", "demo-resources", "-w", "-o", "json", code=0).both
    )
    assert [node["name"] for node in collected["ok"]] == ["node1", "node2", "node3"]
    for field in ("cpus", "memory_free_mib", "disk_free_mib"):
        assert collected["result"][field] == sum(n["output"][field] for n in collected["ok"]) > 0
    dev.jobctl("job", "wait", "demo-flaky", "--timeout", "60s", code=0)

    dev.jobctl("dev", "kill", "node1", "--with-jobs", code=0)
    assert "node1  stopped" in dev.jobctl("dev", "status", code=0).both
    check_mistakes(dev)
    assert "still here" in dev.jobctl("run", "--", "echo", "still here", code=0).both
    dev.jobctl("dev", "restart", "node1", code=0)
    dev.jobctl("dev", "cut", "node2", code=0)
    assert dev.jobctl("dev", "status", code=0).both.count("node1,node3") == 1
    assert "twice" in dev.jobctl("run", "--", "echo", "twice", code=0).both
    dev.jobctl("dev", "heal", code=0)
    dev.jobctl("dev", "freeze", "node3", code=0)
    assert "node3  frozen" in dev.jobctl("dev", "status", code=0).both
    dev.jobctl("dev", "thaw", "node3", code=0)
    dev.jobctl("job", "create", "left", "--", "sleep", "1000", code=0)
    until(lambda: "left" in dev.jobctl("job", "list", "--state", "running", code=0).both)

    pids = dev.pids()
    assert dev.interrupt() <= _ENDS_S
    until(lambda: not alive(pids))
    assert list(dev.directory.iterdir()) == []


@pytest.mark.thorough
def test_it_ends_at_once_while_it_submits_the_demo(tmp_path: Path) -> None:
    dev = Dev(tmp_path)
    try:
        dev.read("3 nodes are ready")
        assert dev.interrupt() <= _ENDS_S
    finally:
        dev.end()


@pytest.mark.thorough
def test_a_cancel_that_is_under_way_when_the_nodes_stop_is_no_error(dev: Dev) -> None:
    dev.jobctl("job", "create", "left", "--", "sleep", "1000", code=0)
    until(lambda: "left" in dev.jobctl("job", "list", "--state", "running", code=0).both)
    # jobctl asks node1 first, whose writes then wait for the other nodes.
    dev.jobctl("dev", "cut", "node1", code=0)
    dev.interrupt()
    assert dev.rest() == "\nstopping …\n"


def test_what_is_no_development_cluster_is_not_broken(tmp_path: Path) -> None:
    done = Jobctl(tmp_path)("dev", "kill", "node1", code=64)
    assert "has no `jobd dev` cluster; faults can only be injected" in done.err


def check_mistakes(dev: Dev) -> None:
    """Each mistake gets its message. Call this while node1 is stopped."""
    unknown = dev.jobctl("dev", "kill", "node9", code=66)
    assert "the nodes are node1, node2, node3" in unknown.both.lower()
    assert "is not running" in dev.jobctl("dev", "kill", "node1", code=76).both
    second = subprocess.run(
        [sys.executable, "-m", "jobd", "dev", "--http", "127.0.0.1:0"],
        cwd=dev.directory,
        env=environment(dev.directory),
        capture_output=True,
        text=True,
        timeout=60,
    )
    assert second.returncode == 73
    assert "is in use by process" in second.stderr
