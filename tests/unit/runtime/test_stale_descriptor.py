"""ZeroMQ reports a connection's descriptor late, so its number may already belong to a file."""

import os
import socket

import pytest

from actors.runtime.transport.origin import ends_of


@pytest.mark.parametrize("is_reused_meanwhile", [False, True])
def test_a_descriptor_that_is_no_socket_is_not_kept_open(monkeypatch, is_reused_meanwhile):
    reader, writer = os.pipe2(os.O_NONBLOCK)
    with socket.socket() as connection:
        if is_reused_meanwhile:
            monkeypatch.setattr(socket, "dup", lambda _: os.dup(writer))
        assert ends_of(connection.fileno() if is_reused_meanwhile else writer) is None
    os.close(writer)
    assert os.read(reader, 1) == b""  # raises while a duplicate of the writer is open
    os.close(reader)


def test_a_connection_stays_open_when_its_ends_are_read():
    with (
        socket.create_server(("127.0.0.1", 0)) as server,
        socket.create_connection(server.getsockname()) as client,
    ):
        assert ends_of(client.fileno()) == (client.getsockname(), server.getsockname())


@pytest.mark.parametrize("is_blocking", [False, True])
def test_a_socket_keeps_its_mode_in_a_program_with_a_default_timeout(is_blocking):
    with socket.socket() as other:
        other.setblocking(is_blocking)
        socket.setdefaulttimeout(5)
        try:
            ends_of(other.fileno())
        finally:
            socket.setdefaulttimeout(None)
        assert os.get_blocking(other.fileno()) == is_blocking
