"""The Ray task of an attempt. It holds the attempt's resources, while a keeper does the work.

The keeper is a process of its own, so that it can end the job when Ray's worker process dies. If
the keeper dies instead, the task ends the job. One keeper serves all tasks of a worker process.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import tempfile
import time
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import Final

from actors.folders.removing import remove_tree
from actors.runners.ray_gateway.worker import KEEPER_NAME, RayFacts, python_command
from actors.runners.ray_gateway.worker.process import signal_family

# A worker process that exits kills its direct children. The shell takes that kill for the keeper.
_SHIELD: Final = ("/bin/sh", "-c", '"$@"; exit', KEEPER_NAME)
_KEEPER: Final = "actors.runners.ray_gateway.worker.keeper"


class Keeper:
    """The task's end of a keeper. It sends one line for each attempt, and gets one line back."""

    def __init__(self) -> None:
        self._process = subprocess.Popen(  # noqa: S603
            (*_SHIELD, *python_command(sys.executable, _KEEPER)),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            start_new_session=True,
        )

    def run(self, host: str, port: int, key: str, ticket: str, folder: str, facts: RayFacts) -> str:
        """Return once nothing of an attempt is left, with the reason if it may have been lost."""
        requests, answers = self._process.stdin, self._process.stdout
        assert requests is not None, "it is a pipe"
        assert answers is not None, "it is a pipe"
        home = _new_home(folder)
        answer = b""
        try:
            with suppress(BrokenPipeError):
                requests.write(json.dumps([host, port, key, ticket, home, facts]).encode() + b"\n")
                requests.flush()
                answer = answers.readline()
        except BaseException:  # Ray is ending this process, or cancels the task
            with suppress(OSError):
                requests.close()  # the keeper then stops the job, and exits
            self._process.kill()  # only the shield
            self._process.wait()
            raise
        if not answer:
            self.end()
        if answer != b"\n":
            with suppress(OSError):
                remove_tree(Path(home))
        return answer.decode().strip() if answer else "its keeper process on the Ray worker died"

    @property
    def has_ended(self) -> bool:
        """Whether it can run no more attempts."""
        return self._process.poll() is not None

    def end(self) -> None:
        """Kill the keeper and all that it has started."""
        while signal_family(self._process.pid, signal.SIGKILL):
            time.sleep(0.01)
        self._process.kill()
        self._process.communicate()


def _new_home(folder: str) -> str:
    """Give all users of a job folder the same path if it is free, because files record paths."""
    home = Path(tempfile.gettempdir(), "-".join(["jobd", *folder.split("/")[1:-1]]))
    try:
        home.mkdir(0o700)
    except OSError:
        return f"{home}-{os.urandom(8).hex()}"
    return str(home)


_keeper: Final = cache(Keeper)


def run_attempt(host: str, port: int, key: str, ticket: str, folder: str, facts: RayFacts) -> str:
    """Claim an attempt from the gateway and run it. Returns the reason if it may have been lost."""
    if _keeper().has_ended:
        _keeper.cache_clear()
    return _keeper().run(host, port, key, ticket, folder, facts)
