"""Prefect and Dagster as peers: chains of steps in one process, their states kept in SQLite."""

from __future__ import annotations

import os
import subprocess
import sys
import time
import urllib.request
from collections.abc import Callable, Iterator
from contextlib import ExitStack, contextmanager, suppress
from pathlib import Path
from typing import Final

from jobd.dev.free_port import free_port
from tests.bench.environments import interpreter

_ROOT: Final = Path(__file__).parents[2]
_BEGUN_S: Final = 120
_PACKAGES: Final = {"prefect": "prefect==3.10.0", "dagster": "dagster"}
Chain = Callable[[int, int], float]  # (steps, the n that each reckons fibo of) → seconds


def installed(name: str) -> str:
    """Return the interpreter of a peer's own environment."""
    return interpreter(name, (_PACKAGES[name],))


def environment_of(python: str, directory: Path) -> dict[str, str]:
    """Return the variables with which a peer stays in a directory, and sends no telemetry."""
    return {
        "PATH": f"{Path(python).parent}:{os.environ['PATH']}",
        "HOME": str(directory),
        "PYTHONPATH": str(_ROOT),
        "DAGSTER_HOME": str(directory),
        "DAGSTER_DISABLE_TELEMETRY": "1",
        "PREFECT_SERVER_ANALYTICS_ENABLED": "false",
        "DO_NOT_TRACK": "1",
    }


@contextmanager
def flows(name: str, directory: Path) -> Iterator[Chain | None]:
    """Run a peer and what it needs; None, and why, where it can't be installed."""
    try:
        python = installed(name)
    except subprocess.CalledProcessError as error:
        print(f"without {name}: it can't be installed ({error})", file=sys.stderr)
        yield None
        return
    directory.mkdir()
    with ExitStack() as stack:
        log = stack.enter_context((directory / "log").open("wb"))
        environment = environment_of(python, directory)
        if name == "prefect":
            stack.enter_context(prefect_server(python, environment, log.fileno()))
        caller = subprocess.Popen(
            [python, "-m", "tests.bench.peer.flows", name],
            env=environment,
            cwd=directory,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=log,
            text=True,
        )
        stack.callback(caller.wait)
        assert caller.stdin is not None
        assert caller.stdout is not None
        stack.callback(caller.stdin.close)
        answers = caller.stdout
        assert _answer(answers) == "ready", (directory / "log").read_text()[-2000:]

        def chain(count: int, n: int) -> float:
            print(count, n, file=caller.stdin, flush=True)
            return float(_answer(answers))

        yield chain


def _answer(lines: Iterator[str]) -> str:
    """Return what the caller says next; a peer's own talk on stdout is passed over."""
    return next((line[1:].strip() for line in lines if line.startswith("=")), "")


@contextmanager
def prefect_server(python: str, environment: dict[str, str], log: int) -> Iterator[None]:
    """Run the server that keeps the states of flows and tasks, and name it in the environment."""
    port = free_port()
    url = environment["PREFECT_API_URL"] = f"http://127.0.0.1:{port}/api"
    command = [python, "-m", "prefect", "server", "start", "--no-ui", f"--port={port}"]
    process = subprocess.Popen(command, env=environment, stdout=log, stderr=log)
    try:
        deadline = time.monotonic() + _BEGUN_S
        while time.monotonic() < deadline and process.poll() is None:
            with suppress(OSError), urllib.request.urlopen(f"{url}/health", timeout=5):
                break
            time.sleep(0.2)
        yield
    finally:
        process.terminate()
        process.wait()
