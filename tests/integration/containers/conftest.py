"""A container engine of the tests' own, and a node that uses it.

The engine is Docker, unless JOBD_TEST_ENGINE is `podman`, `containerd`, or `unstable` for the
Docker of Debian's unstable release. `scripts/test engines` runs tests against all four.
"""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.integration.containers.engines import Engine, running_engine
from tests.integration.containers.gaps import GAPS
from tests.integration.node_process import NodeProcess, running

ENGINE = os.environ.get("JOBD_TEST_ENGINE", "docker")
# A patch for a node that can neither signal nor read what another user's container has.
UNPRIVILEGED = "from tests.support.forking.fork import drop_capabilities; drop_capabilities()"


def pytest_runtest_setup(item: pytest.Function) -> None:
    for name in (item.path.name, item.originalname, item.name):
        if name in GAPS[ENGINE]:
            pytest.skip(f"{ENGINE} {GAPS[ENGINE][name]}")


@pytest.fixture(scope="session")
def started_engine() -> Iterator[Engine]:
    with running_engine(ENGINE) as engine:
        yield engine


@pytest.fixture(scope="module")
def engine(started_engine: Engine) -> Engine:
    """The engine without any container: an earlier module's node is killed before it cleans up."""
    started_engine.start()
    for name in started_engine.containers():
        started_engine.remove(name)
    return started_engine


@pytest.fixture(scope="module")
def shared(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The directory of this machine that containers may see."""
    return tmp_path_factory.mktemp("shared")


@pytest.fixture(scope="module")
def node(
    engine: Engine, shared: Path, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[NodeProcess]:
    environment = engine.environment | {
        "JOBD_CFG_EXECUTION__CONTAINER__VOLUME_ROOTS": str(shared),
        "JOBD_CFG_EXECUTION__CONTAINER__ENGINE_SOCKET": "docker",
    }
    with running(
        tmp_path_factory.mktemp("node") / "data", "--slots=4", environment=environment
    ) as node:
        yield node


@pytest.fixture(scope="module")
def unprivileged_node(
    engine: Engine, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[NodeProcess]:
    node = NodeProcess(tmp_path_factory.mktemp("node") / "data")
    if ENGINE != "containerd":  # which can't read private files for its node
        node.patch(UNPRIVILEGED)
    node.environment |= engine.environment
    try:
        yield node.start()
    finally:
        node.end()


@pytest.fixture(scope="module")
def costly_node(engine: Engine, tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    """A node on which all work is costly, and a cache of 1 MiB is large."""
    node = NodeProcess(tmp_path_factory.mktemp("node") / "data")
    node.environment |= engine.environment
    try:
        yield node.lower(COSTLY_WORK_S=0, LEFT_FILES_SEARCH_S=60, LARGE_CACHE_BYTES=2**20).start()
    finally:
        node.end()
