"""What a job supervisor has for a node that reads only now."""

from __future__ import annotations

import socket
from threading import Thread

import pytest

from actors.core.supervisor.supervisor_protocol import Call, FrameReader, Listing, SupervisorFrame
from actors.runners.job_supervisor.peer import Peer

pytestmark = pytest.mark.slow


def test_calls_of_many_scripts_do_not_count_as_unread() -> None:
    """They come all at once when a node is back; it would be cut off again and again."""
    ours, theirs = socket.socketpair()
    peer = Peer(ours)
    calls = [
        Call(f"attempt/{n:026}/00000/0001", 1, 1, "submit_job", bytes(2**21)) for n in range(20)
    ]
    assert all(peer.send(frame) for frame in (Listing(()), *calls))
    read: list[object] = []

    def node() -> None:
        reader = FrameReader(SupervisorFrame)
        while len(read) <= len(calls):
            read.extend(reader.feed(theirs.recv(2**20)))

    reading = Thread(target=node, daemon=True)
    reading.start()
    ours.setblocking(True)
    while peer.has_backlog:
        peer.write()
    reading.join(30)
    assert read == [Listing(()), *calls]
    ours.close()
    theirs.close()
