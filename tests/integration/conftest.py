"""Fixtures that several folders share."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

import pytest

from tests.integration.node_process import NodeProcess, Refused, running, until
from tests.support.forking.fork import fork_helpers
from tests.support.jobctl import Jobctl
from tests.support.small_disk import mounted_disk

SLOTS = 4


@pytest.fixture(scope="session")
def shared_node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with running(tmp_path_factory.mktemp("shared") / "data", f"--slots={SLOTS}") as started:
        yield started


@pytest.fixture(scope="module")
def node(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[NodeProcess]:
    """A new node for the module, unless the module has the mark `shares_node`."""
    if request.node.get_closest_marker("shares_node"):
        shared = request.getfixturevalue("shared_node")
        yield shared
        until(lambda: _cancel_leftovers(shared))
    else:
        with running(tmp_path_factory.mktemp("node") / "data", f"--slots={SLOTS}") as started:
            yield started


@pytest.fixture
def jobctl(node: NodeProcess) -> Jobctl:
    return Jobctl(node.data)


@pytest.fixture
def forked_helpers(request: pytest.FixtureRequest, monkeypatch: pytest.MonkeyPatch) -> None:
    """Fork the supervisors and senders that the test starts itself, unless it has `real_starts`."""
    if not request.node.get_closest_marker("real_starts"):
        fork_helpers(monkeypatch.setattr)


def _cancel_leftovers(node: NodeProcess) -> bool:
    """Cancel the unfinished jobs, and return whether the node was idle."""
    unfinished = "state=scheduled&state=waiting&state=pending&state=running"
    jobs = node.call("GET", f"/jobs?{unfinished}")["items"]
    for job in jobs:
        with suppress(Refused):  # it has just finished
            node.call("POST", f"/jobs/{job['id']}/cancel")
    return not jobs and node.call("GET", "/status")["slots_free"] == SLOTS


@pytest.fixture
def small_disk(tmp_path: Path) -> Iterator[Path]:
    """A file system of its own with 48 MiB."""
    with mounted_disk(tmp_path / "small", 48) as place:
        yield place
