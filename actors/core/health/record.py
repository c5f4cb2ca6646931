"""Build the transaction that records the health of some subjects."""

from __future__ import annotations

from collections.abc import Mapping

from actors.core.store.txn import Check, Op, Txn, absent, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.health import HealthRecord


def record_health(view: View, found: Mapping[str, HealthRecord | None], now_ms: int) -> Txn | None:
    """Return the transaction that writes the changed records, or None if nothing has changed."""
    checks: list[Check] = []
    ops: list[Op] = []
    for subject, health in found.items():
        key = keys.health(subject)
        stored = view.get(key)
        if health != (stored.record if stored else None):
            checks.append(at(key, stored.revision) if stored else absent(key))
            ops.append((key, encode(health) if health else None))
    return Txn(tuple(checks), tuple(ops), now_ms=now_ms) if ops else None
