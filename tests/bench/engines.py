"""Processes that run scripts: JobD's own worker, and Boa as its peer."""

from __future__ import annotations

import json
import socket
import subprocess
import sys
from pathlib import Path
from typing import Final

from actors.core.supervisor.supervisor_protocol import FrameReader, encode_frame
from actors.runners.javascript.messages import Ended, FromWorker, Log, Run
from tests.bench.environments import interpreter

BOA: Final = "boabem==0.4.0"
_MEMORY: Final = 256 * 1024 * 1024
_TIMEOUT_S: Final = 30


class Engine:
    """A process at the other end of a socket."""

    def __init__(self) -> None:
        self._connection, theirs = socket.socketpair()
        self._connection.settimeout(_TIMEOUT_S)
        with theirs:
            self._process = self._spawn(theirs.fileno())
        self.pid = self._process.pid

    def _spawn(self, descriptor: int) -> subprocess.Popen[bytes]:
        raise NotImplementedError

    def run(self, run: Run) -> tuple[Ended, str]:
        """Run a script; return its end and its log. Raises OSError when it doesn't end."""
        raise NotImplementedError

    def _receive(self) -> bytes:
        if data := self._connection.recv(65536):
            return data
        raise ConnectionError("the engine has failed")

    def close(self) -> None:
        """End the process."""
        self._connection.close()
        self._process.kill()
        self._process.wait()


class Worker(Engine):
    """A worker process, as the job supervisor starts it."""

    def _spawn(self, descriptor: int) -> subprocess.Popen[bytes]:
        command = [sys.executable, "-I", "-m", "actors.runners.javascript", str(_MEMORY)]
        return subprocess.Popen(command, stdin=descriptor, env={})

    def run(self, run: Run) -> tuple[Ended, str]:
        self._connection.sendall(encode_frame(run))
        frames, log = FrameReader(FromWorker), ""
        while True:
            for frame in frames.feed(self._receive()):
                if isinstance(frame, Log):
                    log += frame.text.decode()
                if isinstance(frame, Ended):
                    return frame, log


class Boa(Engine):
    """Boa by its Python binding, which runs neither modules nor promise jobs."""

    def _spawn(self, descriptor: int) -> subprocess.Popen[bytes]:
        program = Path(__file__).with_name("peer") / "boa.py"
        command = [interpreter("boa", (BOA,)), "-I", str(program)]
        return subprocess.Popen(command, stdin=descriptor, stdout=descriptor, env={})

    def run(self, run: Run) -> tuple[Ended, str]:
        self._connection.sendall(json.dumps(run.modules[run.code]).encode() + b"\n")
        line = b""
        while not line.endswith(b"\n"):
            line += self._receive()
        error = json.loads(line)
        return Ended("failed" if error else "done", error), ""
