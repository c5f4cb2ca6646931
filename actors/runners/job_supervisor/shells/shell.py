"""One shell: copy between a client's connection and the streams of its command.

Invariants
1. The connection is always read, so the command is hung up on as soon as the client is gone.
2. At most a window of input and a few frames of output are buffered, whatever the client does.
3. The exit code follows all that the command wrote. Processes that it leaves behind can delay the
   exit code only by `_LATE_OUTPUT_S`, and by one more window of output.
4. An unexpected exception closes only this shell.
"""

from __future__ import annotations

import os
import socket
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Final

from actors import limits
from actors.core.supervisor import shell_frames as frames
from actors.core.supervisor.shell_frames import PAYLOAD_BYTES, Receipts, ShellReader, shell_frame
from actors.core.supervisor.supervisor_protocol import EXEC_ACCEPTED, Exec
from actors.errors import InvalidInput
from actors.runners.job_supervisor.attempt import NEVER
from actors.runners.job_supervisor.complaints import complain_of
from actors.runners.job_supervisor.poller import Poller
from actors.runners.job_supervisor.shells.port import ShellProcess

_LATE_OUTPUT_S: Final = 2.0  # for a helper such as `tee` in `cmd > >(tee log)`
_SENTENCE_BYTES: Final = 4096


class Shell:
    """Implements `ShellListener`. `on_closed` is called once, when the connection has closed."""

    def __init__(
        self,
        connection: socket.socket,
        request: Exec,
        poller: Poller,
        on_closed: Callable[[Shell], None],
    ) -> None:
        self.request = request
        self.code: int | None = None  # if the command has exited while the client was there
        self.refusal = ""
        self.why_ended: Callable[[], str] = lambda: ""  # what ended the command from outside
        self._connection = connection
        self._poller = poller
        self._on_closed = on_closed
        self._is_closed = False
        self._reader = ShellReader()
        self._receipts = Receipts()
        self._unsent = bytearray(EXEC_ACCEPTED)
        self._process: ShellProcess | None = None
        self._stdin: int | None = None
        self._input = bytearray()
        self._input_ends = False
        self._takes_input = True
        self._outputs: dict[int, int] = {}  # the kind of frame, by descriptor
        self._credit = limits.SHELL_WINDOW_BYTES
        self._exit_frame = b""  # waits for the end of the output
        self.due = NEVER  # when `on_time` must be called
        self._late_bytes: int | None = None  # that are still read once the time is over
        poller.want(connection.fileno(), partial(self.guard, self._talk), writes=True)

    def guard(self, work: Callable[..., None], *arguments: object) -> None:
        """Do work for this shell, and close it after an exception."""
        try:
            work(*arguments)
        except Exception as error:
            complain_of(f"a shell of {self.request.attempt}", error)
            if not self._is_closed:
                self.guard(self._close)

    # -- events from the runner

    def refused(self, why: str) -> None:
        """Tell the client that nothing runs."""
        self.refusal = why
        self._unsent += shell_frame(frames.REFUSED, why.encode(errors="replace")[:_SENTENCE_BYTES])
        self._advance()

    def started(self, process: ShellProcess) -> None:
        """Begin to copy, or hang up if the client has left meanwhile."""
        self._process, self._stdin = process, process.stdin
        self._outputs[process.stdout] = frames.STDOUT
        if process.stderr is not None:
            self._outputs[process.stderr] = frames.STDERR
        for fd in (process.stdin, *self._outputs):
            os.set_blocking(fd, False)
        self._unsent += shell_frame(frames.STARTED)
        if self._is_closed:
            self._hang_up()
        self._advance()

    def exited(self, code: int | None) -> None:
        """Send the exit code after the rest of the output."""
        if self._is_closed:
            return
        why = self.why_ended() or ("the command's exit code is unknown" if code is None else "")
        self.code = code if code is not None and 0 <= code <= 255 else frames.NO_EXIT_CODE
        self._exit_frame = shell_frame(frames.EXITED, bytes([self.code]) + why.encode())
        self.due = time.monotonic() + (0 if self.request.terminal else _LATE_OUTPUT_S)
        self._advance()

    def on_time(self) -> None:
        """Stop waiting for output that has not been written yet."""
        self.due, self._late_bytes = NEVER, limits.SHELL_WINDOW_BYTES
        self._advance()

    # -- the client

    def _talk(self) -> None:
        try:
            with suppress(BlockingIOError):
                if not (data := self._connection.recv(4 * PAYLOAD_BYTES)):
                    raise ConnectionResetError
                for kind, payload in self._reader.feed(data):
                    self._receive(kind, payload)
        except (InvalidInput, OSError):
            self._close()
        self._feed()

    def _receive(self, kind: int, payload: bytes) -> None:
        if self._process is None:
            raise InvalidInput("the shell has not started")
        if kind == frames.STDIN:
            self._input += payload
            self._input_ends = self._input_ends or not (payload or self.request.terminal)
            if len(self._input) > limits.SHELL_WINDOW_BYTES:
                raise InvalidInput("the client has sent more than its window")
        elif kind == frames.TAKEN:
            self._credit += frames.COUNT.unpack(payload)[0]
        elif kind == frames.RESIZED and self.request.terminal and self.code is None:
            self._process.resize(*frames.SIZE.unpack(payload))

    def _close(self) -> None:
        self._is_closed, self.due = True, NEVER
        self._poller.forget(self._connection.fileno())
        self._connection.close()
        self._hang_up()
        self._on_closed(self)

    def _hang_up(self) -> None:
        if self._process is not None and self.code is None:
            self.guard(self._process.hang_up)
        self._close_input()
        for fd in list(self._outputs):
            self._close_output(fd)

    # -- the command's streams

    def _feed(self) -> None:
        """Write as much input as the command takes."""
        if self._stdin is not None and self._takes_input and self._input:
            try:
                written = os.write(self._stdin, self._input)
            except BlockingIOError:
                written = 0
            except OSError:  # it reads no more, and the client stops at the end of its window
                written, self._takes_input = 0, False
            del self._input[:written]
            self._receipts.add(written)
        if self._input_ends and not self._input:
            self._close_input()
        self._advance()

    def _close_input(self) -> None:
        if self._stdin is not None:
            self._poller.forget(self._stdin)
            os.close(self._stdin)
            self._stdin = None

    @property
    def _has_room(self) -> bool:
        return self._credit > 0 and len(self._unsent) < PAYLOAD_BYTES

    def _readable(self, fd: int) -> None:
        if self._has_room:
            self._read(fd)
        self._advance()

    def _read(self, fd: int) -> int:
        """Queue a piece of output, and return its size."""
        try:
            data = os.read(fd, min(self._credit, PAYLOAD_BYTES))
        except BlockingIOError:
            return 0
        except OSError:  # a terminal that no process has open any more
            data, self._takes_input = b"", False
        if data:
            self._credit -= len(data)
            self._unsent += shell_frame(self._outputs[fd], data)
        else:
            self._close_output(fd)
        return len(data)

    def _close_output(self, fd: int) -> None:
        if self._outputs.pop(fd, None) is not None:
            self._poller.forget(fd)
            os.close(fd)

    def _read_rest(self) -> None:
        """Take what the pipes still hold, without waiting for their writers."""
        while self._late_bytes is not None and self._outputs and self._has_room:
            fd = next(iter(self._outputs))
            size = self._read(fd) if self._late_bytes > 0 else 0
            self._late_bytes -= size
            if not size:
                self._close_output(fd)
                self._late_bytes = limits.SHELL_WINDOW_BYTES

    def _advance(self) -> None:
        """Send what can be sent, and wait for whatever can make progress next."""
        if self._is_closed:
            return
        self._read_rest()
        if self._exit_frame and not self._outputs:
            self._unsent += self._exit_frame
            self._exit_frame, self.due = b"", NEVER
        if len(self._unsent) < PAYLOAD_BYTES:
            self._unsent += self._receipts.frame()
        writes = bool(self._unsent)  # even if all of it goes now: there may be more to queue
        try:
            with suppress(BlockingIOError):
                del self._unsent[: self._connection.send(self._unsent) if writes else 0]
        except OSError:
            self._close()
            return
        self._poller.want(self._connection.fileno(), partial(self.guard, self._talk), writes=writes)
        for fd in self._outputs:
            self._poller.want(fd, partial(self.guard, self._readable, fd), reads=self._has_room)
        if self._stdin is not None:
            has_input = self._takes_input and bool(self._input)
            self._poller.want(
                self._stdin, partial(self.guard, self._feed), reads=False, writes=has_input
            )
