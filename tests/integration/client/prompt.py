"""Start `jobd repl` for a node, on a pseudo-terminal."""

from __future__ import annotations

import os
import pty
import re
import select
import signal
import sys
import time
from pathlib import Path

from tests.integration.node_process import NodeProcess

PROMPT = r">>> "
REPL = [sys.executable, "-m", "jobd", "repl"]


def environment(node: NodeProcess, home: Path) -> dict[str, str]:
    shown = {"TERM": "dumb", "COLUMNS": "120", "PYTHON_HISTORY": "/dev/null"}
    return {"PATH": os.environ["PATH"], "HOME": str(home), "JOBD_DATA": str(node.data), **shown}


class Terminal:
    """The prompt on a pseudo-terminal."""

    def __init__(self, node: NodeProcess, home: Path) -> None:
        self.said = ""
        self.pid, self._file = pty.fork()
        if self.pid == 0:
            signal.signal(signal.SIGINT, signal.SIG_DFL)  # a script may have had it ignored
            os.execve(sys.executable, REPL, environment(node, home))

    def type(self, text: str) -> None:
        os.write(self._file, text.encode())

    def until(self, pattern: str, timeout_s: float = 60) -> str:
        """Read until it has said this, and return all that it said up to there."""
        deadline = time.monotonic() + timeout_s
        while (found := re.search(pattern, self.said)) is None:
            left = deadline - time.monotonic()
            assert left > 0, f"{pattern!r} did not come in {self.said!r}"
            if select.select([self._file], [], [], left)[0]:
                self.said += os.read(self._file, 65_536).decode(errors="replace")
        said, self.said = self.said[: found.end()], self.said[found.end() :]
        return said

    def exit_code(self) -> int:
        return os.waitstatus_to_exitcode(os.waitpid(self.pid, 0)[1])

    def close(self) -> None:
        os.close(self._file)
