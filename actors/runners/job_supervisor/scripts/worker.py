"""The job supervisor's handle on a worker process: its connection, current job and termination."""

from __future__ import annotations

import os
import signal
import socket
import sys
from contextlib import suppress

from actors.runners.javascript.messages import FromWorker
from actors.runners.javascript.stack import enlarge_stack
from actors.runners.job_supervisor.attempt import NEVER, Attempt
from actors.runners.job_supervisor.channel import Channel
from actors.runners.job_supervisor.scripts.requests import Exchange


class Worker(Channel):
    """A process that runs scripts, one at a time, each with so much memory at most."""

    def __init__(self, memory_bytes: int) -> None:
        ours, theirs = socket.socketpair()
        super().__init__(ours, FromWorker)
        self.memory_bytes = memory_bytes
        enlarge_stack()
        with theirs:
            self.pid = os.posix_spawn(
                sys.executable,
                (sys.executable, "-I", "-m", "actors.runners.javascript", str(memory_bytes)),
                {},
                file_actions=[(os.POSIX_SPAWN_DUP2, theirs.fileno(), 0)],
                setsigmask=(),
                setsigdef=(signal.SIGTERM, signal.SIGINT, signal.SIGHUP),
            )
        self.is_ready = False
        self.lacks = ""  # of protection, on this machine
        self.ran = 0  # jobs
        self.attempt: Attempt | None = None  # that it runs now
        self.listens = False  # whether that job wants to know when it is to end
        self.requests: dict[int, Exchange] = {}  # that job's open HTTP requests, by call
        self.kill_at = NEVER
        self.idle_since = 0.0
        self.is_needed = True  # so another one takes its place

    def abort_requests(self) -> None:
        """End the HTTP requests of its job, also those that wait for their turn."""
        while self.requests:
            self.requests.popitem()[1].sending.cancel()

    def signal(self, number: int) -> None:
        """Send it a signal; it was not waited for yet, so the pid is its own."""
        with suppress(ProcessLookupError):
            os.kill(self.pid, number)
