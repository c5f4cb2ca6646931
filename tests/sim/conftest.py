"""Fixtures for all simulations."""

import pytest

from actors.runtime import SimHost


@pytest.fixture
def traced(monkeypatch):
    """Make the hosts compute their `trace_hash`."""
    monkeypatch.setattr(SimHost, "is_traced", True)
