"""A client that uses its system's own library, and fetches and checks every result.

Run: python -m tests.bench.peer.drive SYSTEM TASK [--alone]. For each count on stdin, it makes that
many calls and prints a `Timing`. TASK is a module whose `work(value)` returns `value + 1`. The
peers read its name from PEER_TASK instead. With `--alone`, it makes one call at a time.
"""

from __future__ import annotations

import sys
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from importlib import import_module
from threading import Barrier
from typing import Any, Final, NamedTuple

SUBMITTERS: Final = 16
_WAIT_S: Final = 300
_THREADS: Final = ThreadPoolExecutor(SUBMITTERS)  # they keep their connections between rounds
Submit = Callable[[int], Callable[[], object]]  # returns a function that waits for the result


class Timing(NamedTuple):
    """The seconds of a round, and the CPU seconds that the client took to submit."""

    wall_s: float
    submit_s: float = 0.0


def calls(submit: Submit, count: int) -> Timing:
    """Submit all calls from several threads, and then wait for their results."""
    began, cpu_s = time.perf_counter(), [time.process_time()]
    submitted = Barrier(SUBMITTERS, lambda: cpu_s.append(time.process_time()))

    def share(first: int) -> None:
        try:
            waits = {value: submit(value) for value in range(first, count, SUBMITTERS)}
        finally:
            submitted.wait()
        for value, wait in waits.items():
            assert (result := wait()) == value + 1, result

    list(_THREADS.map(share, range(SUBMITTERS)))
    return Timing(time.perf_counter() - began, cpu_s[1] - cpu_s[0])


def _lone_calls(submit: Submit, count: int) -> Timing:
    """Wait for the result of each call before the next one, as a loop or a web request does."""
    began = time.perf_counter()
    for value in range(count):
        assert (result := submit(value)()) == value + 1, result
    return Timing(time.perf_counter() - began)


def jobs_of(client: Any, spec: dict[str, Any]) -> Submit:
    """Submit a spec to JobD. Success counts as the right result."""

    def submit(value: int) -> Callable[[], object]:
        job = client.submit(spec)
        return lambda: value + (client.wait(job, timeout_s=_WAIT_S).state == "succeeded")

    return submit


def _submitter(system: str, task: str) -> Submit:
    if system == "jobd-command":
        spec = {"name": "bench", "type": "command", "cmd": task}
        return jobs_of(import_module("jobd.client").Client(), spec)
    if system == "jobd":
        function = import_module(task).work
        return lambda value: partial(function.submit(value).result, _WAIT_S)
    submit: Submit = partial(import_module(f"tests.bench.peer.{system}_app").submit, _WAIT_S)
    return submit


def _whole(module: Any, count: int) -> Timing:
    """Let a module make all calls in its own way, such as in a `map`."""
    began = time.perf_counter()
    assert list(module.run_all(count)) == list(range(1, count + 1))
    return Timing(time.perf_counter() - began)


if __name__ == "__main__":
    system, task, *options = sys.argv[1:]
    if system == "whole":
        run = partial(_whole, import_module(task))
    else:
        run = partial(_lone_calls if "--alone" in options else calls, _submitter(system, task))
    for line in sys.stdin:
        print(*run(int(line)), flush=True)
