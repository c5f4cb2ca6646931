"""A node as the job supervisor sees it: a real client, a real supervisor process, real jobs."""

from __future__ import annotations

import asyncio
import os
import signal
import time
from collections.abc import Callable, Coroutine
from contextlib import suppress
from pathlib import Path
from typing import Any, TypeVar

from actors.backends.logs.job_logs import JobLogs
from actors.backends.spool.endpoint import connect
from actors.backends.spool.journal import find_entry
from actors.core.supervisor.launch import Launch
from actors.core.supervisor.log_record import LogRecord
from actors.core.supervisor.supervisor_protocol import (
    VERSION,
    Exited,
    ExitRecord,
    FrameReader,
    Held,
    Hello,
    ListHeld,
    Listing,
    Output,
    Start,
    Started,
    SupervisorFrame,
    Welcome,
    encode_frame,
)
from actors.runners.job_supervisor.client import SupervisorClient

WAIT_S = 60.0
# A supervisor ends whatever on the machine carries the mark of an attempt that its data directory
# has lost. Real ids are unique; those of tests are by their process, which its children inherit.
_RUN = os.environ.setdefault("JOBD_TEST_RUN", str(os.getpid()))
F = TypeVar("F", bound=SupervisorFrame)


def attempt(name: str) -> str:
    return f"attempt/{name}-{_RUN}/00000/0001"


def spooled(name: str) -> str:
    """The directory of an attempt's spool, its control group too."""
    return f"{name}-{_RUN}.00000.0001"


def shell(script: str, **fields: Any) -> Launch:
    return Launch(argv=("/bin/sh", "-c", script), **fields)


def is_alive(pid: int) -> bool:
    try:
        stat = Path(f"/proc/{pid}/stat").read_text()
    except OSError:
        return False
    return stat.rpartition(")")[2].split()[0] not in "ZX"


def wait_gone(pid: int, within_s: float = WAIT_S) -> None:
    until = time.monotonic() + within_s
    while is_alive(pid):
        assert time.monotonic() < until, f"{pid} lives on"
        time.sleep(0.01)


class Node:
    """One node process's connection. `end` kills its supervisor too."""

    def __init__(self, data: Path, incarnation: int = 1, engine: str = "") -> None:
        self.data = data
        self.frames: list[SupervisorFrame] = []
        self.lost = False
        self.welcome: Welcome
        self._more = asyncio.Event()
        self.client = SupervisorClient(
            data, "n1", incarnation, self._take, self._lose, engine=engine
        )

    async def connect(self) -> Node:
        self.welcome = await self.client.connect()
        return self

    async def end(self) -> None:
        await self.client.close()
        with suppress(ProcessLookupError):  # a later node may have replaced it
            os.kill(self.welcome.pid, signal.SIGKILL)
        wait_gone(self.welcome.pid)

    def _take(self, frame: SupervisorFrame) -> None:
        self.frames.append(frame)
        self._more.set()

    def _lose(self) -> None:
        self.lost = True
        self._more.set()

    async def until(self, condition: Callable[[], Any]) -> Any:
        """Wait until the condition holds of what came; return its value."""
        async with asyncio.timeout(WAIT_S):
            while not (value := condition()):
                self._more.clear()
                await self._more.wait()
        return value

    def of(self, kind: type[F], name: str) -> F | None:
        """The first frame of a kind about an attempt."""
        wanted = attempt(name)
        for frame in self.frames:
            if isinstance(frame, kind) and getattr(frame, "attempt", None) == wanted:
                return frame
        return None

    async def wrote(self, name: str) -> None:
        """Wait for a job's first output. A silent job gets `Output` frames too."""
        await self.until(
            lambda: any(
                isinstance(frame, Output) and frame.attempt == attempt(name) and frame.next_seq
                for frame in self.frames
            )
        )

    async def start(self, launch: Launch, name: str = "j") -> int:
        """Start a job; return its pid."""
        self.client.send(Start(attempt(name), 1, launch))
        started: Started = await self.until(lambda: self.of(Started, name))
        return started.pid

    async def ended(self, name: str = "j") -> ExitRecord:
        exited: Exited = await self.until(lambda: self.of(Exited, name))
        return exited.exit

    async def run(self, launch: Launch, name: str = "j") -> ExitRecord:
        self.client.send(Start(attempt(name), 1, launch))
        return await self.ended(name)

    async def held(self) -> dict[str, Held]:
        self.frames = [frame for frame in self.frames if not isinstance(frame, Listing)]
        self.client.send(ListHeld())
        listing = await self.until(
            lambda: next((f for f in self.frames if isinstance(f, Listing)), None)
        )
        return {held.attempt: held for held in listing.held}


def recorded(data: Path, name: str) -> bool:
    """Whether the journal has an attempt's exit."""
    found = find_entry(data / "spool", attempt(name))
    return found is not None and found[1].exit is not None


def records_of(data: Path, name: str = "j", stream: int | None = None) -> list[LogRecord]:
    """All records of a job's log, page by page, which must be whole."""
    logs = JobLogs(data)
    records: list[LogRecord] = []
    seq, end = 0, False
    try:
        while not end:
            page = logs.read(attempt(name), seq, limit=100_000, stream=stream)
            assert page.gaps == []
            assert page.end or page.next_seq > seq
            records += page.lines()
            seq, end = page.next_seq, page.end
    finally:
        logs.close()
    return records


def text_of(data: Path, name: str = "j", stream: int | None = None) -> bytes:
    """All that a job's log holds, which must be whole."""
    return b"".join(record.data for record in records_of(data, name, stream))


def run(scenario: Callable[[Node], Coroutine[Any, Any, None]], data: Path) -> None:
    """Run a scenario with a node of its own; its supervisor is ended behind it."""

    async def play() -> None:
        node = await Node(data).connect()
        try:
            await scenario(node)
        finally:
            await node.end()

    asyncio.run(play())


def serves(data: Path) -> bool:
    try:
        connect(data).close()
    except OSError:
        return False
    return True


def start_before_the_upgrade(data: Path, launch: Launch) -> None:
    """Start an attempt as a node of that release does, which then ends."""
    with connect(data) as node:
        node.setblocking(True)
        node.sendall(encode_frame(Hello(VERSION, "n1", 1)))
        node.sendall(encode_frame(Start(attempt("j"), 1, launch)))
        reader, frames = FrameReader(SupervisorFrame), list[SupervisorFrame]()
        while not any(isinstance(frame, Started) for frame in frames):
            received = node.recv(4096)
            assert received, (data / "run" / "jobs.err").read_text()
            frames += reader.feed(received)
