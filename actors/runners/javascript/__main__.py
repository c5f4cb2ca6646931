"""`python -m actors.runners.javascript BYTES`: a worker that runs one JavaScript job at a time.

The job supervisor starts the worker and sends it jobs over a connection on stdin. BYTES is the
memory limit of a job. The worker exits when the connection closes. Each job gets a fresh context,
so it leaves nothing behind for the next job. The worker makes that context while it waits for the
job, because this takes longer than running a small script.
"""

from __future__ import annotations

import gc
import math
import os
import select
import signal
import socket
import sys
import time
from collections.abc import Callable
from contextlib import suppress
from typing import Final

import msgspec

from actors.backends.machine.process_title import set_title
from actors.core.supervisor.supervisor_protocol import FrameReader, encode_frame
from actors.runners.javascript.messages import (
    Abort,
    Answer,
    Ended,
    FromWorker,
    Ready,
    Run,
    Source,
    ToWorker,
)
from actors.runners.javascript.sandbox import confine
from actors.runners.javascript.script import Script

_READ_BYTES: Final = 64 * 1024
_LONGEST_WAIT_S: Final = 86_400  # `poll` takes no more than 24 days


class Worker:
    """Runs jobs that come over a connection."""

    def __init__(self, connection: socket.socket, memory_bytes: int) -> None:
        self._connection = connection
        self._memory_bytes = memory_bytes
        self._reader = FrameReader(ToWorker)
        self._poll = select.poll()
        self._poll.register(connection, select.POLLIN)
        self._script: Script | None = None
        self._spare: Script | None = None  # for the next job
        self._pieces: dict[str, list[str]] = {}  # of the modules of the next job
        self._began_s = 0.0  # of its CPU time
        signal.signal(signal.SIGTERM, lambda _signal, _frame: self._stop())

    def serve(self, lacks: str) -> None:
        """Run jobs until the connection ends."""
        self._send(Ready(lacks))
        while True:
            if self._script is None and self._spare is None:
                os.sched_yield()  # to the supervisor, and to workers that have a job
                self._spare = self._new_script()
            if self._script is not None and not self._poll.poll(_wait_ms(self._script.due())):
                self._step(Script.on_time)
                continue
            data = self._connection.recv(_READ_BYTES)
            if not data:
                return
            for message in self._reader.feed(data):
                self._take(message)

    def _take(self, message: ToWorker) -> None:
        match message:
            case Source():
                self._pieces.setdefault(message.name, []).append(message.piece)
            case Run():
                self._began_s = time.process_time()
                run = self._with_sources(message)
                self._script, self._spare = self._spare or self._new_script(), None
                self._step(lambda script: script.begin(run))
            case Answer():
                self._step(lambda script: script.answered(message))
            case Abort():
                self._stop()
                self._step(Script.stopped)

    def _new_script(self) -> Script:
        return Script(self._send, time.monotonic, self._memory_bytes)

    def _with_sources(self, run: Run) -> Run:
        if not self._pieces:
            return run
        sources = {name: "".join(pieces) for name, pieces in self._pieces.items()}
        self._pieces.clear()
        return msgspec.structs.replace(run, modules=sources | run.modules)

    def _step(self, step: Callable[[Script], Ended | None]) -> None:
        if self._script is None:
            return  # it has ended meanwhile
        try:
            end = step(self._script)
        except MemoryError:
            end = Ended("memory", "the job ran out of memory while passing strings")
        if end is not None:
            self._script.close()
            self._script = None
            cpu_ms = round((time.process_time() - self._began_s) * 1000)
            self._send(Ended(end.how, end.error, cpu_ms, end.code))

    def _stop(self) -> None:
        if self._script is not None:
            self._script.stop()

    def _send(self, message: FromWorker) -> None:
        self._connection.sendall(encode_frame(message))


def _wait_ms(due: float) -> int:
    return math.ceil(min(max(0, due - time.monotonic()), _LONGEST_WAIT_S) * 1000)


def _warm_up(memory_bytes: int) -> None:
    """Run a script of nothing: what it reads, or compiles, no later one could."""
    nothing = Run("warm.ts", {"warm.ts": "console; setTimeout"}, b'{"function": null}')
    script = Script(lambda _: None, time.monotonic, memory_bytes)
    script.begin(nothing)
    script.close()


def main() -> None:
    """Serve on stdin, once nothing else can be reached from here."""
    set_title("jobd: script", "jobd: script")
    os.environ["TZ"] = "UTC0"  # dates are the same on every node
    time.tzset()
    connection = socket.socket(fileno=0)
    memory_bytes = int(sys.argv[1])
    _warm_up(memory_bytes)
    worker = Worker(connection, memory_bytes)
    gc.freeze()
    with suppress(ConnectionError):  # the job supervisor has ended
        worker.serve(confine(memory_bytes))


if __name__ == "__main__":
    main()
