"""`jobctl` with a shell, and the checks that every kind of job with shells must pass."""

from __future__ import annotations

import os
import select
import termios
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from subprocess import PIPE

from tests.support.jobctl import Jobctl

DATA = bytes(range(256)) * 12_289  # three windows, and a little more
WAIT_S = 60


@contextmanager
def started(jobctl: Jobctl, *args: str):
    """Give a jobctl whose command has written its first line. Its input stays open."""
    with jobctl.start(*args, stdin=PIPE) as process:
        try:
            process.line = process.stdout.readline().decode().strip()
            assert process.line, process.stderr.read()
            yield process
        finally:
            process.kill()


class Screen:
    """A terminal of 30 rows and 100 columns, in which jobctl runs."""

    def __init__(self, jobctl: Jobctl, *args: str) -> None:
        self.keys, self.device = os.openpty()
        self.resize(30, 100)
        self._modes, self._unread = termios.tcgetattr(self.device), b""
        streams = dict.fromkeys(("stdin", "stdout", "stderr"), self.device)
        self.process = jobctl.start(*args, preexec_fn=partial(os.login_tty, 0), **streams)

    def resize(self, rows: int, columns: int) -> None:
        termios.tcsetwinsize(self.keys, (rows, columns))

    def type(self, text: str) -> None:
        os.write(self.keys, text.encode())

    def expect(self, text: str) -> None:
        while text.encode() not in self._unread:
            assert select.select([self.keys], [], [], WAIT_S)[0], self._unread
            self._unread += os.read(self.keys, 4096)
        self._unread = self._unread.partition(text.encode())[2]

    def exit_code(self) -> int:
        """Wait for jobctl, which must leave the terminal as it was."""
        code = self.process.wait(WAIT_S)
        assert termios.tcgetattr(self.device) == self._modes
        return code


@contextmanager
def screen(jobctl: Jobctl, *args: str) -> Iterator[Screen]:
    made = Screen(jobctl, *args)
    try:
        yield made
    finally:
        made.process.kill()
        made.process.wait()
        os.close(made.keys)
        os.close(made.device)


def check_pipes(jobctl: Jobctl, *command: str) -> None:
    """Check the three streams and the exit code. `command` is jobctl's part before `--`."""
    script = "test -t 0 || cat; echo oops >&2; exit 3"
    code, out, err = jobctl(*command, "--", "sh", "-c", script, stdin=DATA)
    assert (code, err, len(out)) == (3, "oops\n", len(DATA))
    assert out == DATA


def check_terminal(jobctl: Jobctl, *command: str) -> None:
    """Check the window size, Ctrl-C and the exit code of a shell."""
    with screen(jobctl, *command, "--", "sh") as shown:
        shown.type("echo $TERM $(stty size)\n")
        shown.expect("xterm 30 100\r\n")
        shown.resize(50, 132)
        shown.type('until [ "$(stty size)" = "50 132" ]; do sleep 0.05; done; echo $((6*7))nd\r')
        shown.expect("42nd")
        shown.type("sh -c 'echo $((2*2))th; exec sleep 600'\r")
        shown.expect("4th")
        shown.type("\x03")
        shown.expect("^C")
        shown.type("exit $?\r")
        assert shown.exit_code() == 130


def check_hang_up(jobctl: Jobctl, job: str) -> None:
    """Check that a command gets SIGHUP when jobctl is killed, even if it reads no input."""
    script = "trap 'rm $F; exit' HUP; F=$(mktemp -p /dev/shm) || exit; echo $F; sleep 600 & wait"
    with started(jobctl, "job", "exec", job, script) as process:
        gone = f"while [ -e {process.line} ]; do sleep 0.05; done"
    assert jobctl("job", "exec", job, gone, stdin=b"") == (0, b"", "")
