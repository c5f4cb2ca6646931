"""One node for all the advice, and a reader for each test."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.integration.advice.reader import Reader
from tests.integration.node_process import NodeProcess, running
from tests.integration.python.conftest import write_wheel


@pytest.fixture(scope="package")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    """The node `pc`, which has no container engine, and can install only the package `greeting`."""
    top = tmp_path_factory.mktemp("advice")
    for package in ("pip", "setuptools", "greeting"):  # each project gets the first two
        write_wheel(top, package, code="")
    environment = {
        "JOBD_CFG_EXECUTION__INHERIT_ENV": f"UV_OFFLINE=1,UV_FIND_LINKS={top}",
        "DOCKER_HOST": f"unix://{top}/absent.sock",
    }
    with running(top / "data", "--name=pc", "--slots=4", environment=environment) as started:
        yield started


@pytest.fixture
def reader(node: NodeProcess, tmp_path: Path) -> Reader:
    return Reader(node.data, tmp_path)
