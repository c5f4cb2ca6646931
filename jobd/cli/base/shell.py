"""Connect jobctl's standard streams to a command in a job, with the frames of `shell_frames.py`.

The tunnel is always read, however slow the reader of our output is, so pings are answered. All
output that has arrived is written, even if the tunnel breaks afterwards.

This module loads asyncio, so import it only in the functions that need it.
"""

from __future__ import annotations

import asyncio
import errno
import io
import os
import time
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from typing import Any, Final, NamedTuple

from actors import limits
from actors.core.supervisor import shell_frames as frames
from actors.core.supervisor.shell_frames import NO_EXIT_CODE, Receipts, ShellReader, shell_frame
from actors.errors import JobdError
from actors.model.notice import Notice
from jobd.cli.base.client import Client
from jobd.cli.base.failure import CANNOT_RUN, Failure
from jobd.cli.base.output import warn
from jobd.cli.base.stdio import OutputLost
from jobd.cli.base.terminal import has_terminal, raw_terminal, terminal_size
from jobd.client.endpoints import Ops
from jobd.client.tunnels import open_tunnel
from jobd.files.transfer import in_thread
from jobd.tunnel.ends import End

_DESCRIPTORS: Final = {frames.STDOUT: 1, frames.STDERR: 2}
_LOOK_S: Final = 0.1  # for a new window size, for which Windows has no signal
_AGAIN_S: Final = 0.01  # if another program has made a stream non-blocking
_BROKEN_PIPE: Final = 141  # as for a local command that SIGPIPE has ended
_REDIRECTED: Final = Notice(
    "redirected_terminal",
    "the command has a terminal, which changes line endings in its output",
    "For binary data or a pager, run it without a terminal by adding `< /dev/null`",
)


class Exit(NamedTuple):
    """A command's exit code. `why` is empty if the command has exited by itself."""

    code: int
    why: str = ""
    is_unread: bool = False  # jobctl has hung up, because a reader such as `head` has left


class Disconnected(Failure):
    """The command has started, but jobctl can't learn its exit code."""

    def __init__(self, cause: str, remedy: str = "") -> None:
        super().__init__(cause, remedy=remedy, exit_code=NO_EXIT_CODE)


def run_shell(
    client: Client,
    job_id: str,
    argv: Sequence[str],
    *,
    task: int | None = None,
    on_started: Callable[[], None] = lambda: None,
) -> Exit:
    """Run a command in a job, or else an interactive job's own command. Raises Failure."""
    query: dict[str, Any] = {"command": tuple(argv), "task": task}
    if has_terminal():
        rows, columns = terminal_size()
        query |= {"terminal": os.environ.get("TERM") or "xterm", "rows": rows, "columns": columns}
    with ExitStack() as stack:

        def started() -> None:
            on_started()
            if "terminal" in query:
                if not os.isatty(1):
                    warn(_REDIRECTED)
                stack.enter_context(raw_terminal())

        try:
            return asyncio.run(_Shell(query, started).run(client, job_id))
        except OutputLost as lost:
            if lost.is_unread:
                return Exit(_BROKEN_PIPE, is_unread=True)
            raise Disconnected(str(lost)) from None


class _Shell:
    def __init__(self, query: dict[str, Any], on_started: Callable[[], None]) -> None:
        self._query = query
        self._on_started = on_started
        self._started = asyncio.Event()
        self._output: asyncio.Queue[tuple[int, bytes] | None] = asyncio.Queue()  # within a window
        self._unsent: asyncio.Queue[bytes] = asyncio.Queue()  # likewise
        self._credit = limits.SHELL_WINDOW_BYTES
        self._has_credit = asyncio.Event()
        self._exit: Exit | None = None

    async def run(self, client: Client, job_id: str) -> Exit:
        """Return once all output is written. Raises Failure, OutputLost."""
        talking = asyncio.create_task(self._talk(client, job_id))
        steps = (self._write_output(), self._pass_input(), self._pass_sizes())
        tasks = [asyncio.create_task(step) for step in steps]
        try:
            ended, _ = await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
            for task in ended:  # the last two only end with an error
                task.result()
            return await talking
        finally:
            for each in (talking, *tasks):
                each.cancel()
            await asyncio.gather(talking, *tasks, return_exceptions=True)

    async def _talk(self, client: Client, job_id: str) -> Exit:
        try:
            async with open_tunnel(client.nodes, Ops.exec_in_job(job_id, **self._query)) as end:
                sending = asyncio.create_task(self._send(end))
                try:
                    await self._receive(end)
                finally:
                    sending.cancel()
        except JobdError as failure:
            if not self._started.is_set():
                raise
            if self._exit is None:
                raise Disconnected(failure.message, failure.remedy) from None
        finally:
            self._output.put_nowait(None)
        if self._exit is None:
            raise Disconnected("the job's supervisor has stopped, so the exit code is unknown")
        return self._exit

    async def _send(self, end: End) -> None:
        with suppress(JobdError):  # receiving reports the cause, after the rest of the output
            while True:
                await end.send(await self._unsent.get())

    async def _receive(self, end: End) -> None:
        reader = ShellReader()
        while self._exit is None and isinstance(data := await end.receive(), bytes):
            for kind, payload in reader.feed(data):
                self._take(kind, payload)

    def _take(self, kind: int, payload: bytes) -> None:
        if kind in _DESCRIPTORS:
            self._output.put_nowait((_DESCRIPTORS[kind], payload))
        elif kind == frames.TAKEN:
            self._credit += frames.COUNT.unpack(payload)[0]
            self._has_credit.set()
        elif kind == frames.STARTED:
            self._on_started()
            self._started.set()
        elif kind == frames.REFUSED:
            raise Failure(payload.decode(errors="replace"), exit_code=CANNOT_RUN)
        elif kind == frames.EXITED:
            self._exit = Exit(payload[0], payload[1:].decode(errors="replace"))

    async def _write_output(self) -> None:
        receipts = Receipts()
        while (piece := await self._output.get()) is not None:
            try:
                await asyncio.wrap_future(in_thread(_write, *piece))
            except OSError as error:
                raise OutputLost(error) from None
            receipts.add(len(piece[1]))
            if taken := receipts.frame():
                self._unsent.put_nowait(taken)

    async def _pass_input(self) -> None:
        await self._started.wait()
        while data := await self._next_input():
            self._credit -= len(data)
            self._unsent.put_nowait(shell_frame(frames.STDIN, data))
        if "terminal" in self._query:
            raise Disconnected("the terminal has been closed")
        self._unsent.put_nowait(shell_frame(frames.STDIN))
        await asyncio.Event().wait()

    async def _next_input(self) -> bytes:
        while self._credit <= 0:
            self._has_credit.clear()
            await self._has_credit.wait()
        size = min(self._credit, frames.PAYLOAD_BYTES)
        try:
            return await asyncio.wrap_future(in_thread(_read, size))
        except OSError as error:
            if error.errno == errno.EBADF:  # as under `nohup`
                return b""
            raise Disconnected(f"the input can't be read: {error.strerror}") from None

    async def _pass_sizes(self) -> None:
        await (self._started if "terminal" in self._query else asyncio.Event()).wait()
        told = self._query["rows"], self._query["columns"]
        while True:
            if (size := terminal_size()) != told:
                self._unsent.put_nowait(shell_frame(frames.RESIZED, frames.SIZE.pack(*size)))
                told = size
            await asyncio.sleep(_LOOK_S)


def _stream(descriptor: int, mode: str) -> io.RawIOBase:
    """Return a stream without a buffer, whose lock would hold up the exit of jobctl."""
    stream = open(descriptor, mode, buffering=0, closefd=False)  # noqa: SIM115
    assert isinstance(stream, io.RawIOBase)
    return stream


def _read(size: int) -> bytes:
    with _stream(0, "rb") as stream:
        while (data := stream.read(size)) is None:
            time.sleep(_AGAIN_S)
    return data


def _write(descriptor: int, data: bytes) -> None:
    with _stream(descriptor, "wb") as stream:
        while data:
            if (written := stream.write(data)) is None:
                time.sleep(_AGAIN_S)
            data = data[written or 0 :]
