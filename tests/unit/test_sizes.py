"""Sizes are rounded for people, and exact in specs."""

from __future__ import annotations

from actors.core.supervisor.pools.waits import why_waiting
from actors.core.text.sizes import exact_text, gib


def test_a_size_for_a_spec_loses_nothing():
    sizes = (2**31, 3 * 2**29, 10**9, 1000)
    assert [exact_text(size) for size in sizes] == ["2GiB", "1536MiB", "1000000000B", "1000B"]


def test_a_size_for_people_is_rounded():
    assert (gib(24 * 2**30 - 1), gib(2**29)) == ("24 GiB", "0.5 GiB")
    assert "has 2.0 GiB of memory;" in why_waiting({"memory": 2.0**31}, [{"memory": 1}])
