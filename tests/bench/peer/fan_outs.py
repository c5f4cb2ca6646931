"""A client that runs a fan-out of shell lines, which each append their own number to a ledger.

Run: python -m tests.bench.peer.fan_outs SYSTEM LEDGER. For each count on stdin, it runs that many
lines, at most `AT_ONCE` at a time, and prints a `Timing`.
"""

from __future__ import annotations

import os
import shlex
import subprocess
import sys
import time
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import Final

from tests.bench.peer.drive import Timing
from tests.bench.peer.ledger_jobs import AT_ONCE, WAIT_S

_Run = Callable[[str, int], None]  # takes a line with `{}` for its number, and the count
_Keys = dict[str, list[str]]  # of a spec


def _for_each(count: int, *arguments: str) -> None:
    numbers = "".join(f"{number}\n" for number in range(count))
    command = ["xargs", "-I{}", *arguments]
    subprocess.run(command, input=numbers, text=True, check=True)


def _xargs() -> _Run:
    return lambda line, count: _for_each(count, f"-P{AT_ONCE}", "/bin/sh", "-c", line)


def _as_argument(line: str) -> _Keys:
    return {"args": ["-c", line]}


def _as_script(line: str) -> _Keys:
    """Each result is unique, or the node would store it only once."""
    script = Path.home() / "task.sh"
    script.write_text(f"{line}\necho $JOBD_JOB_ID $JOBD_TASK_INDEX >result.txt\n")
    return {"args": [script.name], "files": [str(script)], "artifacts": ["result.txt"]}


def _jobd(keys_for: Callable[[str], _Keys]) -> _Run:
    from jobd.client import Client

    client = Client()

    def run(line: str, count: int) -> None:
        spec = {"name": "lines", "type": "command", "cmd": "/bin/sh", "tasks": count}
        keys = keys_for(line.replace("{}", "$JOBD_TASK_INDEX"))
        job = client.wait(client.submit(spec | keys), timeout_s=WAIT_S)
        assert job.state == "succeeded", job

    return run


def _hyperqueue() -> _Run:
    """Its server and its worker are threads of this process."""
    from hyperqueue import Job, LocalCluster
    from hyperqueue.cluster import WorkerConfig

    cluster = LocalCluster(str(Path.home()), WorkerConfig(cores=AT_ONCE))
    client = cluster.client()

    def run(line: str, count: int) -> None:
        job = Job(default_workdir=Path.home())
        for number in range(count):
            command = ["/bin/sh", "-c", line.replace("{}", str(number))]
            job.program(command, stdout=None, stderr=None)
        client.wait_for_jobs([submitted := client.submit(job)])
        client.forget(submitted)

    return run


def _pueue() -> _Run:
    def pueue(*arguments: str) -> None:
        subprocess.run(["pueue", *arguments], check=True)

    def run(line: str, count: int) -> None:
        _for_each(count, "pueue", "add", line)
        pueue("wait", "--quiet")
        pueue("clean")  # or each later change would save these tasks again

    pueue("parallel", str(AT_ONCE))
    return run


_SYSTEMS: Final[dict[str, Callable[[], _Run]]] = {
    "JobD": partial(_jobd, _as_argument),
    "files": partial(_jobd, _as_script),
    "xargs": _xargs,
    "HyperQueue": _hyperqueue,
    "Pueue": _pueue,
}


def main() -> None:
    """Answer until stdin ends."""
    system, ledger = sys.argv[1:]
    answers = os.fdopen(os.dup(1), "w")
    os.dup2(os.open(os.devnull, os.O_WRONLY), 1)  # the peers print tables
    run = _SYSTEMS[system]()
    for count in sys.stdin:
        began = time.perf_counter()
        run(f"echo {{}} >>{shlex.quote(ledger)}", int(count))
        print(*Timing(time.perf_counter() - began), file=answers, flush=True)


if __name__ == "__main__":
    main()
