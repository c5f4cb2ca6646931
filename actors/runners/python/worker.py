"""Run one call after another in a reused worker, whose standard input is a packet socket.

The job supervisor sends a `WorkerCall`, and the worker responds with a `CallEnd`. A worker that
can't go on only says why. It exits as a job without reuse does, and so ends its call.

A worker that an exception has spoiled refuses further calls, responds, and exits as an idle worker
does. The threads and processes of its setup then can't keep the failed call from ending.
"""

from __future__ import annotations

import _signal  # type: ignore[import-not-found]  # `signal` converts each handler to an enum
import ctypes
import os
import resource
import signal
import socket
import sys
from contextlib import suppress
from functools import cache, partial
from typing import Any, Final, NoReturn

import msgspec

from actors.core.python.durable import running
from actors.core.python.stop import stop
from actors.core.python.worker_packets import CallEnd, WorkerCall
from actors.limits import REUSED_WORKER_EXIT_S
from actors.runners.fork_server.server import PACKET_BYTES
from actors.runners.python.boundary import Boundary
from actors.runners.python.call_variables import CallVariables
from actors.runners.python.calls import call_function, write_output
from actors.runners.python.event_loop import EventLoop
from actors.runners.python.helper_processes import children
from actors.runners.python.job_module import JobModule
from actors.runners.python.remains import Remains, is_library, note
from actors.runners.python.running import clean_up
from actors.runners.python.tracebacks import install_hook
from actors.runners.python.unwinding import die_if_stopped, flush_output
from actors.runners.python.watched_files import WatchedFiles

_BUFFER: Final = memoryview(bytearray(PACKET_BYTES))
_DECODER: Final = msgspec.msgpack.Decoder(WorkerCall)
_function_of: Final = cache(JobModule.function)
_LIBC: Final = ctypes.CDLL(None)


def work(first: JobModule) -> NoReturn:
    """Serve calls, the first of which is to this module, and exit."""
    channel = socket.socket(fileno=os.dup(0))
    os.dup2(null := os.open(os.devnull, os.O_RDONLY), 0)
    os.close(null)
    os.register_at_fork(after_in_child=channel.close)
    os.environ.setdefault("OMP_WAIT_POLICY", "PASSIVE")  # or PyTorch spins after each short call
    install_hook()
    worker, code = None, 0
    while call := _receive(channel):
        worker = worker or _Worker(first, has_cwd=not call.folder, has_gpu=call.has_gpu)
        code, goes_on = worker.run(call)
        if worker.obstacle:
            with suppress(OSError, UnicodeError):
                channel.send(msgspec.msgpack.encode(worker.obstacle))
        if not goes_on:
            if worker.output:
                write_output(worker.output_path, worker.output)
            break
        with suppress(OSError):  # the next read notices that the job supervisor is gone
            if worker.boundary.is_spoiled:
                channel.shutdown(socket.SHUT_RD)
            channel.send(msgspec.msgpack.encode(_end(code, worker)))
    else:
        signal.signal(signal.SIGALRM, signal.SIG_DFL)
        signal.alarm(REUSED_WORKER_EXIT_S)
    if worker is not None:
        worker.loop.close()
    clean_up(first)
    if worker is not None and not stop.is_requested:
        worker.remains.stop_own_processes()
    for pid in () if call else children():  # there may be no job supervisor to end them
        with suppress(OSError):
            os.kill(pid, signal.SIGKILL)
    os._exit(code)


def _receive(channel: socket.socket) -> WorkerCall | None:
    with suppress(OSError):
        if size := channel.recv_into(_BUFFER):
            return _DECODER.decode(_BUFFER[:size])
    return None


def _end(code: int, worker: _Worker) -> CallEnd:
    both = list(map(resource.getrusage, (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN)))
    cpu_s = sum(each.ru_utime + each.ru_stime for each in both)
    rss_kib = max(each.ru_maxrss for each in both)
    has_own_writers, is_damaged = worker.remains.has_own_writers, worker.boundary.is_spoiled
    return CallEnd(code, cpu_s, rss_kib, has_own_writers, is_damaged, worker.output)


class _KeptLoop(EventLoop):
    def __exit__(self, *_: object) -> None:
        if stop.is_requested:
            self.close()

    @property
    def has_own_tasks(self) -> bool:
        """Whether tasks are left, other than those with which libraries keep their connections."""
        tasks = sys.modules["asyncio"].all_tasks(self._runner.get_loop()) if self._runner else ()
        codes = (getattr(task.get_coro(), "cr_code", None) for task in tasks)
        return not all(is_library(code) for code in codes if code)


class _Worker:
    def __init__(self, first: JobModule, *, has_cwd: bool, has_gpu: bool) -> None:
        self.loop = _KeptLoop()
        self.boundary = Boundary(self.loop, has_gpu=has_gpu)
        self.obstacle = ""  # how its last call has ruled out another
        self.output, self.output_path = b"", ""  # of its last call, unless that is in the file
        self._first = first
        self._files = WatchedFiles(_LIBC, has_cwd=has_cwd)
        self._pid = os.getpid()
        self.remains = Remains("" if has_cwd else os.getcwd())  # noqa: PTH109
        self._modules: dict[str, JobModule] = {}
        self._variables = CallVariables()
        self._note_state()

    def _note_state(self) -> None:
        """Remember the state in which each call begins. A setup or an import may change it."""
        self._directory = os.getcwd()  # noqa: PTH109
        self._streams = sys.stdout, sys.stderr
        self._on_term = _signal.getsignal(signal.SIGTERM)

    def run(self, call: WorkerCall) -> tuple[int, bool]:
        """Return the exit code of a call, and whether another call may follow."""
        self._begin(call)
        load = partial(self._function, call)
        deliver = partial(self._deliver, call.sent_output_bytes)
        code = call_function(load, call.secrets, self.boundary, self._files, deliver)
        if os.getpid() != self._pid:  # the function has forked
            return code, False
        if code:
            self.remains.recall_moved_files()
        is_tidy = self.remains.move_files(call.folder)
        self._files.link_written(call.folder)
        die_if_stopped()
        if call.module not in self._modules:  # the log has the error of the import
            return code, False
        self.obstacle = self._obstacle(is_tidy=is_tidy)
        if self.obstacle:
            note(f"the worker exits, because the call {self.obstacle}")
        elif self.boundary.is_spoiled:
            note("the worker exits, because the exception may have damaged its state")
        return code, not self.obstacle

    def _deliver(self, most_bytes: int, path: str, text: bytes) -> None:
        """Keep a small output for the `CallEnd`, and write any other output to its file."""
        has_note = b"\n" in text
        if len(text) > most_bytes or has_note:
            write_output(path, text)
        else:
            self.output, self.output_path = text, path

    def _obstacle(self, *, is_tidy: bool) -> str:
        """Prepare for another call, or say how this call has made that impossible."""
        if not is_tidy:
            return "left files that can't be moved"
        if self._files.changed or self._files.removed:
            return "changed a sent file"
        if self.loop.has_own_tasks:
            return "left asyncio tasks running"
        if left := self.remains.obstacle():
            return left
        if not self._restore():
            return "closed a standard stream or removed its directory"
        return ""

    def _begin(self, call: WorkerCall) -> None:
        self.output = b""
        self._variables.replace(call.variables)
        with suppress(ValueError):  # under a finite hard limit, no process has a mark
            resource.setrlimit(resource.RLIMIT_RTTIME, (call.mark, resource.RLIM_INFINITY))
        sys.argv = [call.module, *call.args]
        running.attempt = None
        stop.kept_calls.clear()

    def _function(self, call: WorkerCall) -> Any:
        if call.module not in self._modules:
            with self.remains.importing():
                if self._modules:
                    module = JobModule(call.module, call.code)
                    module.load_beside_others()
                else:
                    module = self._first
                    module.load()
            self._modules[call.module] = module
            self._files.adopt_written()
            self._note_state()
        return _function_of(self._modules[call.module], call.function)

    def _restore(self) -> bool:
        flush_output()
        _LIBC.fflush(None)
        sys.stdout, sys.stderr = self._streams
        signal.alarm(0)
        if self._on_term is not None:
            _signal.signal(signal.SIGTERM, self._on_term)
        try:
            os.chdir(self._directory)
        except OSError:
            return False
        return not any(getattr(stream, "closed", False) for stream in self._streams)
