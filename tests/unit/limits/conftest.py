"""A node for each test, which starts after the test's limits have been lowered."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing

import pytest

from actors.core.disk.usage import DiskUsage
from tests.unit.limits.node import ControlledNode


@pytest.fixture
def node() -> Iterator[ControlledNode]:
    with closing(ControlledNode()) as started:
        yield started


@pytest.fixture
def small(node):
    """A node that has room for a megabyte of files."""
    node.node.files.holdings._store._disk = lambda _: DiskUsage(0, 2_000_000)
    return node
