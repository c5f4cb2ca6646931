"""A function with a rate limit, on a real node."""

from __future__ import annotations

from jobd.client import Client
from tests.integration.python import functions as f


def test_each_item_of_a_map_counts_as_a_start(node, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    with Client() as client:
        limited = f.square.options(client=client, concurrency={"key": "k", "max": 8, "per": "1s"})
        assert list(limited.map(iter(range(16)))) == [n * n for n in range(16)]
        assert len(list(client.list_jobs(name="square"))) == 16


def test_a_cached_result_does_not_count_as_a_start(node, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    with Client() as client:
        rate = {"key": "cached", "max": 2, "per": "1h"}
        limited = f.square.options(client=client, name="cached", cache="1h", concurrency=rate)
        assert [limited.submit(n).result(60) for n in (2, 2, 3, 3)] == [4, 4, 9, 9]
