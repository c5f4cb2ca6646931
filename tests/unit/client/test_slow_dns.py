"""A lookup that hangs counts toward the time limit of a connection."""

import socket
import threading

import pytest

from actors.errors import ActorUnavailable
from jobd.tls import KEY_PIN
from jobd.transport.http_connection import HttpConnection


@pytest.mark.parametrize(("scheme", "ca"), [("http", ""), ("https", ""), ("https", KEY_PIN + "a")])
def test_a_connection_gives_up_on_the_lookup(scheme, ca, monkeypatch):
    outage_is_over = threading.Event()
    monkeypatch.setattr(socket, "getaddrinfo", lambda *_, **__: outage_is_over.wait(60) and [])
    try:
        with pytest.raises(ActorUnavailable, match="timed out"):
            HttpConnection(f"{scheme}://cloud.invalid", "", ca, 0.05)
    finally:
        outage_is_over.set()
