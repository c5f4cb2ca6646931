"""A client of an orchestrator, whose jobs each append their own number to a ledger.

Run: python -m tests.bench.peer.ledger_jobs SYSTEM LEDGER. For each count on stdin, it runs that
many jobs, at most `AT_ONCE` at a time, and prints a `Timing`. SYSTEM is the name of a module beside
this one, whose `connect()` returns a `Run`.
"""

from __future__ import annotations

import shlex
import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from importlib import import_module
from itertools import count, islice
from typing import Final

from tests.bench.peer.drive import Timing

AT_ONCE: Final = 8
WAIT_S: Final = 120
Run = Callable[[str], None]  # submits a shell command, and waits until it has succeeded


def main() -> None:
    """Answer until stdin ends."""
    system, ledger = sys.argv[1:]
    run: Run = import_module(f"tests.bench.peer.{system}").connect()
    commands = (f"echo {number} >>{shlex.quote(ledger)}" for number in count())
    with ThreadPoolExecutor(AT_ONCE) as threads:
        for line in sys.stdin:
            began = time.perf_counter()
            list(threads.map(run, islice(commands, int(line))))
            print(*Timing(time.perf_counter() - began), flush=True)


if __name__ == "__main__":
    main()
