"""Idempotency keys, which expire by themselves."""

from __future__ import annotations

import pytest

from actors import limits
from tests.unit.limits.reaching import reach


def publish(node, key: str = "") -> None:
    node.call("POST", "/events", {"type": "a:b"}, headers={"Idempotency-Key": key} if key else {})


@pytest.mark.limits("IDEMPOTENCY_TTL_S", IDEMPOTENCY_KEYS_PER_TOKEN=2)
def test_keys_expire(node) -> None:
    full = reach("IDEMPOTENCY_KEYS_PER_TOKEN", lambda n: publish(node, f"k{n}"))
    publish(node, "k0")  # a repeat takes no further key
    with full.remedy("wait for older keys to expire"):
        node.pass_time(limits.IDEMPOTENCY_TTL_S)
