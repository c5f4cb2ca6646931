"""Run jobctl with a pseudo-terminal for each of its output streams."""

from __future__ import annotations

import os
import re
import shlex
import termios
import threading
import tty
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout, suppress
from subprocess import DEVNULL
from typing import TextIO
from unittest import mock

import pytest

from jobd.cli.__main__ import main
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Jobctl, Ran


def on_terminal(
    node: NodeProcess,
    line: str,
    columns: int = 80,
    *,
    code: int | None = 0,
    encoding: str = "utf-8",
    **variables: str,
) -> Ran:
    """Run a command line in this process, and check its exit code unless `code` is None."""
    out, err = bytearray(), bytearray()
    with (
        mock.patch.dict(os.environ, _environment(node) | variables, clear=True),
        pseudo_terminal(out, columns, encoding) as stdout,
        pseudo_terminal(err, columns, encoding) as stderr,
        redirect_stdout(stdout),
        redirect_stderr(stderr),
        pytest.raises(SystemExit) as ended,
    ):
        main(shlex.split(line))
    ran = Ran(ended.value.code, bytes(out), err.decode())
    assert code in (None, ran.code), f"jobctl {line} exited with {ran.code}:\n{ran.both}"
    return ran


def live_on_terminal(node: NodeProcess, line: str, columns: int, awaited: str) -> str:
    """Run an endless command as a process until it shows a text, and return all of its frames."""
    out, jobctl = bytearray(), Jobctl(_environment(node))
    with (
        pseudo_terminal(out, columns, "utf-8") as stdout,
        jobctl.start(*shlex.split(line), stdin=DEVNULL, stdout=stdout) as process,
    ):
        try:
            until(lambda: awaited.encode() in out)
        finally:
            process.kill()
    frames = out.decode(errors="ignore").replace("\x1b[H", "\n")
    return re.sub(r"\x1b\[[?\d]*[hlJK]", "", frames)


def _environment(node: NodeProcess) -> dict[str, str]:
    return {"PATH": os.defpath, "HOME": str(node.data.parent), "JOBD_DATA": str(node.data)}


@contextmanager
def pseudo_terminal(received: bytearray, columns: int, encoding: str) -> Iterator[TextIO]:
    """Yield a stream to a terminal. At the end, `received` has all that was written to it."""
    screen, device = os.openpty()
    tty.setraw(device)
    termios.tcsetwinsize(device, (50, columns))

    def read() -> None:
        with suppress(OSError):  # Linux reports the end as an error
            while data := os.read(screen, 65_536):
                received.extend(data)

    reader = threading.Thread(target=read)
    reader.start()
    try:
        with os.fdopen(device, "w", encoding=encoding) as stream:
            yield stream
    finally:
        reader.join()
        os.close(screen)
