"""The port of a warm class admits only its own user, whichever way the kernel names users."""

from __future__ import annotations

import os
import socket

import pytest

from actors.backends.machine import connection_user, socket_groups
from actors.core.python.call_lines import Greeting, Methods
from actors.runners.python.callers import Listener
from tests.support.parts import need

_GREETING = Greeting("job", Methods())
_NO_PROTOCOL = 99


@pytest.fixture(params=["sock_diag", "proc"])
def listener(request, monkeypatch):
    if request.param == "proc":
        monkeypatch.setattr(socket_groups, "_NETLINK_SOCK_DIAG", _NO_PROTOCOL)
    with Listener(0, _GREETING) as made:
        yield made


def test_another_user_is_rejected(listener):
    need("root", os.geteuid() == 0, "only root can give a socket to another user")
    with socket.socket() as other:
        os.fchown(other.fileno(), 65534, -1)
        other.connect(listener.server_address)
        assert not listener.verify_request(None, other.getsockname())


def test_a_closed_socket_does_not_pass_for_root(listener):
    with socket.create_connection(listener.server_address) as own:
        assert listener.verify_request(None, address := own.getsockname())
    assert connection_user.user_at(address, listener.server_address) is None
    assert not listener.verify_request(None, address)


def test_a_class_is_not_served_if_the_kernel_names_no_users(monkeypatch):
    monkeypatch.setattr(socket_groups, "_NETLINK_SOCK_DIAG", _NO_PROTOCOL)
    monkeypatch.setattr(connection_user, "TABLES", {})
    with pytest.raises(OSError, match="other users"):
        Listener(0, _GREETING).server_close()
