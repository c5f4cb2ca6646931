"""Killed at any write of its journal, a job supervisor leaves a successor that knows the truth."""

from __future__ import annotations

import asyncio
import subprocess
import sys
import time
from itertools import count
from pathlib import Path

import pytest

from actors.backends.spool.endpoint import connect
from actors.core.supervisor.supervisor_protocol import Ack, Exited, Kill, Start, Started
from tests.integration.supervisor.node import (
    WAIT_S,
    Node,
    attempt,
    is_alive,
    shell,
    text_of,
)
from tests.support.forking.commands import forked

pytestmark = pytest.mark.usefixtures("forked_helpers")

# The n-th write is its last: nothing but a part of it reaches the file, or all.
SERVE = """
import os, signal, sys
from pathlib import Path
from actors.backends.spool import journal
from actors.runners.job_supervisor.__main__ import serve

data, left, part = Path(sys.argv[1]), int(sys.argv[2]), float(sys.argv[3])
write_whole = journal.write_whole

def write(fd, data):
    global left
    left -= 1
    if not left:
        os.write(fd, data[: int(len(data) * part)])
        os.kill(os.getpid(), signal.SIGKILL)
    write_whole(fd, data)

journal.write_whole = write
journal.FILE_BYTES = 300
serve(data)
"""
CODES = {"first": 3, "second": 4, "long": None}


def job(data: Path, name: str) -> Start:
    """A job that notes each of its starts."""
    end = "exec sleep 60" if CODES[name] is None else f"exit {CODES[name]}"
    return Start(attempt(name), 1, shell(f"echo $$ >> {data}/{name}; echo {name}; {end}"))


def starts(data: Path, name: str) -> list[int]:
    """The pids that the job had."""
    ledger = data / name
    return [int(pid) for pid in ledger.read_text().split()] if ledger.exists() else []


async def until_lost_or(node: Node, kind: type[Started | Exited], name: str) -> None:
    await node.until(lambda: node.lost or node.of(kind, name))


async def work(node: Node, data: Path) -> None:
    """Give the supervisor something of everything to write."""
    for frame, kind, name in (
        (job(data, "long"), Started, "long"),
        (job(data, "first"), Exited, "first"),
        (Ack(attempt("first")), None, ""),
        (job(data, "second"), Exited, "second"),
        (Kill(attempt("long"), "enough", 0), Exited, "long"),
    ):
        if node.lost:
            return
        node.client.send(frame)
        if kind is not None:
            await until_lost_or(node, kind, name)


def start_supervisor(data: Path, number: int, part: float) -> subprocess.Popen[bytes]:
    data.mkdir()
    program = forked([sys.executable, "-c", SERVE], {}, "actors.runners.job_supervisor")
    process = subprocess.Popen([*program, data, str(number), str(part)])
    until = time.monotonic() + WAIT_S
    while True:
        try:
            connect(data).close()
        except OSError:
            assert time.monotonic() < until
            time.sleep(0.01)
        else:
            return process


async def is_killed_at(data: Path, number: int, part: float) -> bool:
    """Play until the n-th write; False when there are not so many."""
    process = start_supervisor(data, number, part)
    node = await Node(data).connect()
    await work(node, data)
    if not node.lost:
        await node.end()
        process.wait(WAIT_S)
        return False
    process.wait(WAIT_S)
    successor = await Node(data, 2).connect()
    try:
        await check(node, successor, data)
    finally:
        await successor.end()
    return True


async def check(before: Node, node: Node, data: Path) -> None:
    """Nothing that was told is missing, nothing runs on, and no job starts twice."""
    held = await node.held()
    assert not any(is_alive(pid) for name in CODES for pid in starts(data, name))
    for name, code in CODES.items():
        told = before.of(Exited, name)
        now = held.get(attempt(name))
        if now is None:
            acknowledged = name == "first" and told is not None
            assert acknowledged or not (before.of(Started, name) or starts(data, name))
            continue
        assert now.exit is not None
        assert now.exit.reason == "lost" or now.exit.code == code
        if told is not None:
            assert now.exit == told.exit
            if code is not None:
                assert text_of(data, name) == f"{name}\n".encode()
        node.client.send(job(data, name))
        assert await node.ended(name) == now.exit
    assert all(len(starts(data, name)) <= 1 for name in CODES)


@pytest.mark.parametrize("part", [0.5, 1])
def test_killed_at_every_write(tmp_path: Path, part: float) -> None:
    for number in count(1):
        if not asyncio.run(is_killed_at(tmp_path / str(number), number, part)):
            break
    assert number > 8, "it wrote less than it had to"
