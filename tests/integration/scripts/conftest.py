"""A node that runs scripts."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from tests.integration.node_process import NodeProcess, running


@pytest.fixture(scope="module")
def node(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with running(tmp_path_factory.mktemp("node") / "data", "--slots=2") as node:
        yield node
