"""The launcher: `python -I -m jobd.upgrade.launcher DATA JOBD start ...`.

It runs from the original installation, and starts the node from the release that the state names.
It stays the node's parent, and the node dies with it. It loads no part of a node and doesn't read
the configuration, which may belong to a later release.
"""

from __future__ import annotations

import fcntl
import hashlib
import os
import select
import signal
import subprocess
import sys
import time
from collections.abc import Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

from actors.errors import DataDirectory
from actors.system.prctl import SET_PDEATHSIG, prctl
from jobd.release.installer.manifest import environment_manifest
from jobd.system.socket_activation import activated_descriptors
from jobd.upgrade.launch import Launch
from jobd.upgrade.output_tail import OutputTail
from jobd.upgrade.state import Installation, State
from jobd.upgrade.state_file import read_state, releases_folder, write_state
from jobd.upgrade.supervision import Ending, supervise, time_spent

_LOOK_S: Final = 0.5
_PAUSE_S: Final = 2.0
_LOCK_S: Final = 30.0
_CHUNK_BYTES: Final = 1 << 16
_USAGE, _TRY_AGAIN, _MISCONFIGURED = 64, 75, 78  # sysexits.h


class _Host:
    """Implements `Host` with files, processes and signals."""

    def __init__(self, data: Path, command: Sequence[str]) -> None:
        self.is_stopping = False
        self._folder = releases_folder(data)
        self._command = tuple(command)
        self._node: subprocess.Popen[bytes] | None = None
        self._signalled, wake = os.pipe2(os.O_NONBLOCK | os.O_CLOEXEC)
        signal.set_wakeup_fd(wake, warn_on_full_buffer=False)
        signal.signal(signal.SIGCHLD, lambda *_: None)
        for number in (signal.SIGTERM, signal.SIGINT):
            signal.signal(number, self._stop)

    def _stop(self, *_: object) -> None:
        self.is_stopping = True
        if self._node is not None:
            self._node.terminate()

    def read(self) -> State | None:
        return read_state(self._folder)

    def write(self, state: State) -> str:
        if not self._folder.parent.exists():  # the first node creates it
            return "there is no data directory"
        try:
            write_state(self._folder, state)
        except DataDirectory as error:
            _say(error.message)
            return error.message
        return ""

    def can_run(self, release: str) -> bool:
        programs = (self._folder / release / "bin" / name for name in ("jobd", "python"))
        return os.geteuid() != 0 and all(os.access(each, os.X_OK) for each in programs)

    def pause(self) -> None:
        deadline = time.monotonic() + _PAUSE_S
        while not self.is_stopping and (left := deadline - time.monotonic()) > 0:
            self._wait([], left)

    def run(self, state: State) -> Ending:
        launch, began = Launch(str(self._folder), self._command, state), time.monotonic()
        _say(_introduction(launch))
        try:
            node = self._node = subprocess.Popen(  # noqa: S603 - the owner's command
                launch.arguments,
                env=launch.environment,
                stderr=None if state.trial is None else subprocess.PIPE,
                pass_fds=activated_descriptors(os.getpid()),
                process_group=0,  # the launcher passes a Ctrl-C on
                preexec_fn=partial(_die_with, os.getpid()),
            )
        except OSError as error:
            _say(cause := f"{launch.arguments[0]} can't be started: {error.strerror}")
            return Ending(_TRY_AGAIN, output=cause)
        with node:
            if self.is_stopping:
                node.terminate()
            tail = OutputTail()
            is_late = self._watch(node, None if state.trial is None else state.trial.seconds, tail)
        return Ending(node.returncode, time.monotonic() - began, is_late, "\n".join(tail.lines))

    def _watch(
        self, node: subprocess.Popen[bytes], trial_s: float | None, tail: OutputTail
    ) -> bool:
        """Pass the node's output on until it exits. Return whether its trial had to be ended."""
        pipes = [] if node.stderr is None else [node.stderr.fileno()]
        spent_s, looked, is_late = 0.0, _now(), False
        while True:
            has_exited = node.poll() is not None
            timeout_s = None if trial_s is None else _LOOK_S
            for pipe in self._wait(pipes, 0 if has_exited else timeout_s):
                if chunk := os.read(pipe, _CHUNK_BYTES):
                    tail.add(chunk)
                    _write(chunk)
                else:
                    pipes.remove(pipe)
            if has_exited:
                return is_late
            if trial_s is None:
                continue
            now = _now()
            spent_s, looked = time_spent(spent_s, now - looked), now
            if spent_s > trial_s:
                trial_s, state = None, self.read()
                if is_late := state is None or state.has_started_trial:
                    node.kill()  # it may hang, and with --stop-jobs a SIGTERM would end its jobs

    def _wait(self, pipes: list[int], timeout_s: float | None) -> list[int]:
        """Wait for a signal or for output, and return the pipes that can be read."""
        ready = select.select([self._signalled, *pipes], [], [], timeout_s)[0]
        if self._signalled in ready:
            os.read(self._signalled, _CHUNK_BYTES)
        return [pipe for pipe in pipes if pipe in ready]


def _now() -> float:
    return time.clock_gettime(time.CLOCK_BOOTTIME)  # includes the time of a sleep


def _die_with(launcher: int) -> None:
    """Have the kernel kill this process with the launcher. It would otherwise hold the lock."""
    prctl(SET_PDEATHSIG, signal.SIGKILL)
    if os.getppid() != launcher:
        os._exit(_TRY_AGAIN)


def _introduction(launch: Launch) -> str:
    state = launch.state
    text = f"starting {launch.program}"
    text += f" with the remote settings in {launch.overlay}" if launch.overlay else ""
    if state.trial is not None:
        return f"{text}, for a trial of {state.trial.seconds:g} s"
    if state.last is not None and state.last.state == "rolled_back":
        return f"{text}; the last change was rolled back: {state.last.reason}"
    return text


def _say(text: str) -> None:
    _write(os.fsencode(f"jobd launcher: {text}\n"))


def _write(output: bytes) -> None:
    with suppress(OSError):  # a full disk or a closed pipe must not end the node
        while output:
            output = output[os.write(2, output) :]


def _is_locked(descriptor: int) -> bool:
    """Take a lock, or return True if another process has it."""
    try:
        fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError as error:
        return isinstance(error, BlockingIOError)
    return False


def _take_over(data: Path) -> bool:
    """Exclude other launchers, and wait until the node of a killed launcher is gone."""
    with suppress(OSError):  # the node creates a missing directory, and reports other problems
        if _is_locked(os.open(data, os.O_RDONLY | os.O_CLOEXEC)):
            return False
        deadline = time.monotonic() + _LOCK_S
        with (data / "lock").open("rb") as lock:
            while _is_locked(lock.fileno()):
                if time.monotonic() > deadline:
                    return False
                time.sleep(_LOOK_S / 10)
    return True


def own_installation() -> Installation:
    """Describe the installation that this process runs from."""
    manifest = environment_manifest(Path(sys.prefix))
    if manifest is not None:
        return Installation(hashlib.sha256(manifest.encode()).hexdigest(), manifest.schema)
    from actors.model.codec import SCHEMA
    from jobd import __version__

    return Installation(__version__, SCHEMA)


def main(arguments: Sequence[str]) -> int:
    """Run the launcher, and return its exit code."""
    if len(arguments) < 2:
        _say("give the data directory and the command that starts the node")
        return _USAGE
    data = Path(arguments[0])
    if os.geteuid() == 0 and data.exists() and data.stat().st_uid != 0:
        _say(f"{data} belongs to another user; start the launcher as that user, not as root")
        return _MISCONFIGURED
    if not _take_over(data):
        _say(f"another node or launcher is using {data}; stop it first")
        return _TRY_AGAIN
    return supervise(_Host(data, arguments[1:]), own_installation())


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
