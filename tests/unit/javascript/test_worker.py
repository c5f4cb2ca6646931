"""What is true of a worker process, wherever it runs."""

from __future__ import annotations

import socket
import subprocess
import sys

import pytest

from actors.core.supervisor.supervisor_protocol import FrameReader, encode_frame
from actors.runners.javascript.messages import Ended, FromWorker, Output, Run

pytestmark = pytest.mark.slow


def test_local_time_is_utc() -> None:
    ours, theirs = socket.socketpair()
    command = [sys.executable, "-m", "actors.runners.javascript", str(2**26)]
    code = "var main = () => new Date(0).getHours()"
    with (
        ours,
        theirs,
        subprocess.Popen(command, stdin=theirs.fileno(), env={"TZ": "JST-9"}) as worker,
    ):
        theirs.close()
        ours.sendall(encode_frame(Run("a.js", {"a.js": code}, b'{"function": null}')))
        reader = FrameReader(FromWorker)
        frames: list[object] = []
        while not any(isinstance(frame, Ended) for frame in frames):
            frames += reader.feed(ours.recv(65536))
        ours.close()
        worker.wait()
    assert Output(b"0") in frames
