"""Run another project's server for the length of a test."""

from __future__ import annotations

import os
import socket
import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from tests.integration.node_process import until


@contextmanager
def listening(command: list[str], port: int, home: Path) -> Iterator[None]:
    """Start a program in `home`, and wait until it accepts connections on a loopback port."""

    def accepts() -> bool:
        assert process.poll() is None, f"{command[0]} has exited"
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", port)) == 0

    env = {"PATH": os.environ["PATH"], "HOME": str(home)}
    with subprocess.Popen(command, cwd=home, env=env) as process:
        try:
            until(accepts)
            yield
        finally:
            process.kill()
