"""A function with a rate limit, on a real node."""

from __future__ import annotations

import pytest

from jobd.client import Client
from tests.integration.python import functions as f

pytestmark = pytest.mark.slow


def test_each_item_of_a_map_counts_as_a_start(node, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    with Client() as client:
        limited = f.square.options(client=client, concurrency={"key": "k", "max": 8, "per": "1s"})
        assert list(limited.map(iter(range(16)))) == [n * n for n in range(16)]
        assert len(list(client.list_jobs(name="square"))) == 16
