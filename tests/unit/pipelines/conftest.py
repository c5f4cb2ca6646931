"""A facade, or a node with its controllers, for each test."""

from __future__ import annotations

from tests.unit.http.conftest import served
from tests.unit.limits.conftest import node

__all__ = ["node", "served"]
