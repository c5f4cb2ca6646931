"""Let the programs behind a container's shell save when Docker itself stops the container.

Docker signals only the shell, and accepts no more requests once it is shutting down. Its open
connections still work, though. So an idle shell stands by in each such container that has a
checkpoint, and starts the stop plan when Docker's event stream reports the signal.

Podman and containerd need none of this, because their containers outlive the engine.
"""

from __future__ import annotations

import shlex
import threading
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from functools import partial
from queue import SimpleQueue
from typing import Final

from actors.core.supervisor.supervisor_protocol import Exec
from actors.runners.job_supervisor.containers.docker.daemon import Daemon
from actors.runners.job_supervisor.containers.docker.execution import DockerExecution
from actors.runners.job_supervisor.containers.engine import EngineAwayError
from actors.runners.job_supervisor.containers.problems import CannotStartError
from actors.runners.job_supervisor.containers.saving import NO_TRAP, ContainerStop, follow_plan
from actors.runners.job_supervisor.containers.shell import SHELL_LABEL, stop_signal

_END: Final = "the command exited with"  # too long for the name of a process
_OUTPUT_BYTES: Final = 2**22


class Standby:
    """The idle shells, each with a thread of its own. Any thread may use it."""

    def __init__(self, daemon: Daemon) -> None:
        self._daemon = daemon
        self._signals: dict[str, SimpleQueue[int]] = {}  # by container; 0 dismisses its shell

    @contextmanager
    def attending(self, container: str) -> Iterator[None]:
        """Keep a shell in a running container with a checkpoint, if it needs one."""
        signals = self._signals[container] = SimpleQueue()
        threading.Thread(target=self._stand_by, args=(container, signals), daemon=True).start()
        try:
            yield
        finally:
            self.dismiss(container)

    def signalled(self, container: str, number: int) -> None:
        """Note that Docker has sent a signal to a container."""
        if signals := self._signals.get(container):
            signals.put(number)

    def dismiss(self, container: str) -> None:
        """End a container's shell, if it has one."""
        if signals := self._signals.pop(container, None):
            signals.put(0)

    def _stand_by(self, container: str, signals: SimpleQueue[int]) -> None:
        with suppress(EngineAwayError, CannotStartError, OSError):  # the container has ended
            with self._daemon.client() as client:
                if self._daemon.traits(client).podman:
                    return
                config = client.inspect_container(container)["Config"]
            label, grace_s = config["Labels"].get(SHELL_LABEL), config.get("StopTimeout")
            if not label or label == NO_TRAP or not grace_s:
                return
            stop = ContainerStop(label, stop_signal(config.get("StopSignal")), grace_s)
            shell = DockerExecution(self._daemon, container, Exec("", (label,)))
            try:
                if stop.number in iter(signals.get, 0):
                    follow_plan(partial(_run, shell), stop, is_first_told=True)
            finally:
                shell.close()


def _run(shell: DockerExecution, command: list[str]) -> bytes | None:
    shell.write(f"{shlex.join(command)} </dev/null; echo {_END} $?\n".encode())
    received = b""
    for _, data in shell.output():
        received += data
        output, end, code = received.rpartition(_END.encode())
        if (end and code.endswith(b"\n")) or len(received) > _OUTPUT_BYTES:
            return output if code == b" 0\n" else None
    return None
