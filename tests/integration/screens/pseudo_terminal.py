"""Run jobctl in the test's process, with a pseudo-terminal for each of its output streams."""

from __future__ import annotations

import os
import shlex
import termios
import threading
import tty
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout, suppress
from typing import TextIO
from unittest import mock

import pytest

from jobd.cli.__main__ import main
from tests.integration.node_process import NodeProcess
from tests.support.jobctl import Ran


def on_terminal(
    node: NodeProcess,
    line: str,
    columns: int = 80,
    *,
    code: int | None = 0,
    encoding: str = "utf-8",
    **variables: str,
) -> Ran:
    """Run a command line, and check its exit code unless `code` is None."""
    environment = {"PATH": os.defpath, "HOME": str(node.data.parent), "JOBD_DATA": str(node.data)}
    out, err = bytearray(), bytearray()
    with (
        mock.patch.dict(os.environ, environment | variables, clear=True),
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
