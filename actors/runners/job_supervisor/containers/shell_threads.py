"""The threads that connect a command in a container to the pipes of its shell."""

from __future__ import annotations

import os
import select
import threading
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from functools import partial
from itertools import chain
from typing import Final

from actors.core.supervisor.log_record import STDERR
from actors.runners.job_supervisor.containers.engine import EngineAwayError, Execution
from actors.runners.job_supervisor.containers.problems import NO_ANSWER, CannotStartError
from actors.runners.job_supervisor.shells.port import ShellListener, ShellProcess

_READ_BYTES: Final = 64 * 1024
_REST_BYTES: Final = 8 * 1024 * 1024  # Docker buffers up to 2 MB of each stream
_LOOK_MS: Final = 100  # whether a command has exited while its output is stuck


def run_shell(
    execute: Callable[[], Execution],
    listener: ShellListener,
    on_loop: Callable[[Callable[[], None]], None],
) -> None:
    """Start a command, and copy its output until it ends. This blocks."""
    with ExitStack() as undo:
        try:
            stdin, stdout, stderr = (_pipe(undo) for _ in range(3))
            execution = execute()
        except (CannotStartError, OSError) as error:
            return on_loop(partial(listener.refused, str(error)))
        except EngineAwayError:
            return on_loop(partial(listener.refused, NO_ANSWER))
        undo.pop_all()
    controls = _Controls(execution)
    process = ShellProcess(stdin[1], stdout[0], stderr[0], controls.resize, controls.hang_up)
    on_loop(partial(listener.started, process))
    threading.Thread(target=_feed, args=(stdin[0], execution, controls), daemon=True).start()
    with suppress(OSError):  # the shell or the engine has closed its end
        _copy_output(execution, stdout[1], stderr[1])
    os.close(stdout[1])
    os.close(stderr[1])
    code = None
    if controls.hanging_up is not None:
        controls.hanging_up.join()
    with suppress(EngineAwayError):
        code = execution.finish()
    return on_loop(partial(listener.exited, code))


def _pipe(undo: ExitStack) -> tuple[int, int]:
    ends = os.pipe2(os.O_CLOEXEC)
    for end in ends:
        undo.callback(os.close, end)
    return ends


def _copy_output(execution: Execution, stdout: int, stderr: int) -> None:
    """Copy the output. Once the command has exited, take the rest at once. Raises OSError.

    Two seconds after the exit, Docker drops the output that it has no room for. It also reports no
    other exit in the container, not even that of the job, until we have made room.
    """
    os.set_blocking(stdout, False)
    os.set_blocking(stderr, False)
    output, has_exited = execution.output(), False
    while piece := next(output, None):
        stream, data = piece
        pipe, room = stderr if stream == STDERR else stdout, select.poll()
        room.register(pipe, select.POLLOUT)
        while data:
            if room.poll(None if has_exited else _LOOK_MS):
                data = data[os.write(pipe, data) :]
            elif has_exited := execution.has_exited():
                output = chain(_rest_of(output), output)


def _rest_of(output: Iterator[tuple[int, bytes]]) -> list[tuple[int, bytes]]:
    pieces, size = [], 0
    with suppress(OSError):  # an engine that hasn't read all input resets the connection at the end
        while size < _REST_BYTES and (piece := next(output, None)):
            pieces.append(piece)
            size += len(piece[1])
    return pieces


def _feed(pipe: int, execution: Execution, controls: _Controls) -> None:
    with suppress(OSError):  # the command has ended without reading all of it
        while data := os.read(pipe, _READ_BYTES):
            execution.write(data)
        if controls.hanging_up is None:  # else it could take a part of its input for all of it
            execution.end_input()
    os.close(pipe)


class _Controls:
    """Passes the loop's requests to the engine. Of several new sizes, only the last one is sent."""

    def __init__(self, execution: Execution) -> None:
        self._execution = execution
        self._lock = threading.Lock()
        self._size: tuple[int, int] | None = None  # set while a thread is resizing
        self.hanging_up: threading.Thread | None = None

    def resize(self, rows: int, columns: int) -> None:
        with self._lock:
            is_idle, self._size = self._size is None, (rows, columns)
        if is_idle:
            threading.Thread(target=self._resize, daemon=True).start()

    def _resize(self) -> None:
        while (size := self._size) is not None:
            with suppress(EngineAwayError):
                self._execution.resize(*size)
            with self._lock:
                if self._size == size:
                    self._size = None
                    return

    def hang_up(self) -> None:
        thread = threading.Thread(target=self._hang_up, daemon=True)
        thread.start()
        self.hanging_up = thread

    def _hang_up(self) -> None:
        with suppress(EngineAwayError):
            self._execution.hang_up()
