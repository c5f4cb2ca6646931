"""The runner of the job type `echo`. The test copies it into the product."""

from __future__ import annotations

from actors.backends.spool.spool import Spawned
from actors.core.supervisor.log_record import STDOUT
from actors.runners.job_supervisor.attempt import NEVER


class Echoes:
    """Implements `Runner`."""

    cgroup = "none"

    def __init__(self, poller, children):
        pass

    def recover(self, left):
        return ()

    def start(self, attempt):
        text, stays = attempt.launch.argv
        attempt.started(Spawned(0, 0, None))
        attempt.wrote(STDOUT, f"{text} within {attempt.launch.timeout_ms} ms\n".encode())
        if not stays:
            attempt.ended("exit", code=0)

    def terminate(self, attempt, cause, reason, grace_s):
        attempt.blame(cause, reason)
        attempt.ended(cause)

    def discard(self, attempt):
        return True

    def written(self):
        pass

    def due(self):
        return NEVER

    def on_time(self, now):
        pass
