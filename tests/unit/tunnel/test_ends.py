"""The program at a tunnel's socket can tell a part of the data from all of it."""

from __future__ import annotations

import asyncio
import socket

import pytest

from jobd.tunnel.ends import SocketEnd
from jobd.tunnel.messages import Eof


@pytest.fixture
def connection():
    with (
        socket.create_server(("127.0.0.1", 0)) as listener,
        socket.create_connection(listener.getsockname(), timeout=60) as theirs,
        listener.accept()[0] as ours,
    ):
        yield ours, theirs


def send_and_die(ours, *messages):
    async def run():
        end = SocketEnd(ours)
        for message in messages:
            await end.send(message)
        ours.close()  # as the kernel does for a process that was killed

    asyncio.run(run())


def test_the_death_of_the_process_resets_an_unfinished_connection(connection):
    ours, theirs = connection
    send_and_die(ours, b"half")
    with pytest.raises(ConnectionResetError), theirs.makefile("rb") as file:
        file.read()


def test_the_death_of_the_process_after_the_last_byte_loses_nothing(connection):
    ours, theirs = connection
    send_and_die(ours, b"all", Eof())
    with theirs.makefile("rb") as file:
        assert file.read() == b"all"
    assert theirs.getsockopt(socket.SOL_SOCKET, socket.SO_ERROR) == 0


def test_a_block_without_an_error_closes_the_connection_in_order(connection):
    ours, theirs = connection

    async def run():
        with SocketEnd(ours):
            pass

    asyncio.run(run())
    assert theirs.recv(1) == b""
