"""A node in memory that serves Kafka clients. Its topic `t` has two partitions."""

from __future__ import annotations

from contextlib import closing

import pytest

from tests.unit.limits.node import ControlledNode
from tests.unit.memory.kafka import listener_of


@pytest.fixture
def node():
    with closing(ControlledNode()) as started:
        yield started


@pytest.fixture
def listener(node, tmp_path):
    with listener_of(node, tmp_path / "topics", partitions=2) as started:
        yield started


@pytest.fixture
def connect(listener):
    return listener.connect
