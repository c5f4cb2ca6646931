"""The asyncio client can wait for its socket on a loop without `add_reader`, as on Windows."""

import asyncio
import socket
import threading

import pytest

from jobd.transport.readable import when_readable
from tests.integration.node_process import until

pytestmark = pytest.mark.slow


class WithoutReaders(asyncio.SelectorEventLoop):
    def add_reader(self, *args):
        raise NotImplementedError


def test_a_thread_reports_each_arrival_and_ends_when_it_is_stopped():
    async def exchange(ours, theirs):
        arrived = asyncio.Queue()
        loop = asyncio.get_running_loop()
        stop = when_readable(loop, ours.fileno(), lambda: arrived.put_nowait(ours.recv(9)))
        for word in (b"one", b"two"):
            theirs.send(word)
            assert await arrived.get() == word
        stop()

    ours, theirs = socket.socketpair()
    with ours, theirs, asyncio.Runner(loop_factory=WithoutReaders) as runner:
        runner.run(exchange(ours, theirs))
        until(lambda: all(each.name != "jobd-readable" for each in threading.enumerate()))
