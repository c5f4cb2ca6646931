"""A node for each test, which starts after the test's limits have been lowered."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import closing

import pytest

from tests.unit.limits.node import ControlledNode


@pytest.fixture
def node() -> Iterator[ControlledNode]:
    with closing(ControlledNode()) as started:
        yield started
