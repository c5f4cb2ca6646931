"""A node whose jobs can't reach the internet."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.environments.pools.engine import in_network
from tests.integration.containers.engines import Engine
from tests.integration.node_process import NodeProcess


@contextmanager
def offline_node(engine: Engine, data: Path, **environment: str) -> Iterator[NodeProcess]:
    """Run a node and this thread in an engine's network, which has no route."""
    node = NodeProcess(data)
    node.environment = engine.environment | environment
    with in_network(engine.pid):
        try:
            yield node.start()
        finally:
            node.end()
