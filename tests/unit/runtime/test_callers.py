"""Connections of a port that have said no hello."""

from __future__ import annotations

import socket

import pytest
import zmq

from actors import limits
from actors.runtime.transport.callers import Callers
from actors.runtime.transport.origin import Origin, ends_of


# A client first probes the port, and its real connection often gets the same descriptor.
@pytest.mark.parametrize(
    "order",
    [
        "hello ACCEPTED",
        "hello ACCEPTED DISCONNECTED ACCEPTED",
        "ACCEPTED hello DISCONNECTED ACCEPTED",
    ],
)
def test_a_hello_that_is_read_before_its_connections_event_counts(order: str) -> None:
    now_s = [0.0]
    callers = Callers(lambda: now_s[0])
    with (
        socket.create_server(("127.0.0.1", 0)) as server,
        socket.create_connection(server.getsockname()) as caller,
        server.accept()[0] as here,
    ):
        ends = ends_of(here.fileno())
        assert ends is not None
        for step in order.split():
            if step == "hello":
                callers.said_hello(Origin(b"", *ends, here.fileno()))
            else:
                callers.on_event(zmq.Event[step], here.fileno())
        now_s[0] = limits.HELLO_S + 1
        callers.tick()
        assert callers.cut == 0
        here.sendall(b"still open")
        assert caller.recv(100) == b"still open"
