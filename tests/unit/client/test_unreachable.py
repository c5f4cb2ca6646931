"""The remedy for a failed connection fits its cause."""

from __future__ import annotations

import errno

import pytest

from jobd.transport.failures import not_connected


@pytest.mark.parametrize("platform", ["darwin", "linux"])
@pytest.mark.parametrize("code", [errno.EHOSTUNREACH, errno.ECONNREFUSED])
def test_no_route_on_macos_names_the_permission_for_the_local_network(monkeypatch, platform, code):
    monkeypatch.setattr("sys.platform", platform)
    remedy = not_connected("https://pc:8443", OSError(code, "failed")).remedy
    assert ("Local Network" in remedy) == (platform == "darwin" and code == errno.EHOSTUNREACH)
