"""A job supervisor's handle on one reused worker. `actors/runners/python/worker.py` runs in it."""

from __future__ import annotations

import os
import socket
import time
from collections.abc import Callable, Hashable
from contextlib import ExitStack, suppress
from functools import cached_property
from pathlib import Path
from resource import struct_rusage
from typing import Final

import msgspec

from actors.backends.spool.spool import PASSABLE, WORKERS
from actors.core.files.work_port import FILES
from actors.core.python.variables import WORKER
from actors.core.python.worker_packets import CallEnd, WorkerCall
from actors.core.supervisor.attempt_mark import mark_of
from actors.core.supervisor.launch import Python, Reuse
from actors.limits import REUSED_WORKER_IDLE_S
from actors.model.gpu import WORKER_PREFIX, GpuWorker
from actors.runners.fork_server.server import PACKET_BYTES
from actors.runners.job_supervisor.attempt import Attempt
from actors.runners.job_supervisor.commands.cgroup import Group
from actors.runners.job_supervisor.commands.sandbox import LEFT_FILES, Sandbox
from actors.runners.job_supervisor.commands.spawn import Child, Plan
from actors.runners.job_supervisor.forked.runner import PER_ATTEMPT
from actors.runners.job_supervisor.process_tree import start_ticks_of
from actors.runners.job_supervisor.python.written_files import OWN_FOLDER, move_written

_DECODER: Final = msgspec.msgpack.Decoder(CallEnd | str)
_END_BYTES: Final = 4096
_SENT_OUTPUT_BYTES: Final = _END_BYTES - 64  # the other fields of a `CallEnd` take less
_TICK_S: Final = 0.011  # of the clock for the times of files


class Worker:
    """A worker, from before it is forked for its first attempt. Raises OSError."""

    child: Child  # once it has been forked
    call: tuple[Attempt, Plan]  # the latest, with the plan that it would have without reuse

    def __init__(self, key: Hashable, first: Attempt, reuse: Reuse) -> None:
        self.key = key
        self.folder = Path(first.directory).with_name(WORKERS) / os.urandom(8).hex()
        self.name = f"{WORKER_PREFIX}{self.folder.name}"
        self.sandbox: Sandbox | None = None
        self.group: Group | None = None
        self.calls = 0
        self.is_new_function = False  # its latest call is its first of that function
        self.has_waited = False  # its latest call, for other jobs
        self._functions: set[str] = set()
        self.end_reason = ""  # completes "the last worker ended, because"
        self.idle_s: float = REUSED_WORKER_IDLE_S  # after its latest call
        self.stays_until = 0.0
        self._version = 0  # of its app, once it has had a call by name
        self.has_unread_call = False
        self.has_own_writers = False
        self.channel, self.their_end = socket.socketpair(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.channel.setblocking(False)
        self._has_cwd = reuse.has_cwd
        self._first_use = reuse
        self._sources: dict[str, str | None] = {}  # by module
        self._sent: set[str] = set()  # the entries with which its directory began
        self._filled_at = 0.0  # when its directory got its files
        self._called_at = 0.0
        self._cpu_s = 0.0  # of its finished calls

    @property
    def is_spoiled(self) -> bool:
        """Whether it must not get another call."""
        return bool(self.end_reason)

    @cached_property
    def start_ticks(self) -> int:
        """When its process has started."""
        return start_ticks_of(self.child.pid)

    def spoil(self, reason: str) -> None:
        """Give it no further call. The first reason stands."""
        self.end_reason = self.end_reason or reason

    def with_gpus(self) -> GpuWorker:
        """Describe it to the node, once it has been forked."""
        first, call = self._first_use, self.call[0].key
        return GpuWorker(
            self.name, self.child.pid, first.gpu_kind, first.gpus, call, self.is_spoiled
        )

    def make_folder(self, plan: Plan, files: str) -> None:
        """Create its folder, and move a directory of `files` into it. Raises OSError."""
        self.folder.mkdir(0o700, parents=True)
        self.folder.parent.chmod(PASSABLE)
        top = self.folder
        if self.sandbox is not None:
            self.sandbox.create()
            top = Path(self.sandbox.own)
            (top / LEFT_FILES).mkdir(0o700)
        if files:
            self._sent = {each.name for each in Path(files).iterdir()}
            Path(files).rename(top / FILES)
            self._filled_at = time.time()
        else:
            (top / FILES).mkdir(0o700)
        if plan.user is not None:
            for each in (self.folder / FILES, self.folder):
                os.lchown(each, plan.user.pw_uid, plan.user.pw_gid)

    def placed(self, plan: Plan) -> Plan:
        """Return a call's plan with the worker's directory and cgroup."""
        return plan._replace(
            cwd=plan.cwd if self._has_cwd else f"{self.folder}/{FILES}",
            join_files=self.group.join_files if self.group is not None else (),
            sandbox=self.sandbox,
        )

    def first_plan(self, plan: Plan) -> Plan:
        """Return the plan that starts the worker."""
        environment = plan.environment | {WORKER: str(self.folder)}
        return self.placed(plan)._replace(environment=environment, stdin=self.their_end.fileno())

    def can_load(self, python: Python) -> bool:
        """Return False if it has loaded another version of a module, or of an app."""
        version = python.reuse.version if python.reuse is not None else 0
        if version and self._version not in (0, version):
            return False
        return self._sources.get(python.module, python.code) == python.code

    def fits_call_of(self, other: Worker) -> bool:
        """Return whether it could have run the latest call of another worker."""
        python = other.call[0].launch.python
        return self.key == other.key and python is not None and self.can_load(python)

    def send(self, attempt: Attempt, plan: Plan) -> None:
        """Give it a call. Raises OSError."""
        python = attempt.launch.python
        assert python is not None, "only Python jobs come here"
        assert python.reuse is not None, "only calls with reuse have workers"
        secrets = attempt.launch.secrets.by_variable  # an earlier call may have removed them
        own = {k: v for k, v in plan.environment.items() if k.startswith(PER_ATTEMPT)}
        folder = plan.cwd
        if self.sandbox is not None:
            own |= self.sandbox.variables(own)
            folder = f"{self.folder}/{LEFT_FILES}"
        call = WorkerCall(
            module=python.module,
            code=python.code if self.calls and python.module not in self._sources else None,
            function=python.function or "",
            args=python.args,
            variables=secrets | own,
            secrets=tuple(secrets),
            mark=mark_of(attempt.key),
            folder="" if self._has_cwd else folder,
            has_gpu=bool(attempt.launch.gpus),
            sent_output_bytes=min(attempt.most_sent_output_bytes, _SENT_OUTPUT_BYTES),
        )
        if len(packet := msgspec.msgpack.encode(call)) > PACKET_BYTES:
            raise OSError("its variables and `args` are too large")
        self._called_at = time.time() - _TICK_S
        try:
            if self.sandbox is not None:
                self.sandbox.receive(attempt)
            self.channel.send(packet)
        except OSError:
            self.take_back(attempt)
            raise
        self._sources.setdefault(python.module, python.code)
        self._version = python.reuse.version or self._version
        self.idle_s = python.reuse.idle_ms / 1000 or REUSED_WORKER_IDLE_S
        self.is_new_function = python.reuse.function not in self._functions
        self._functions.add(python.reuse.function)
        self.has_waited = False
        self.call, self.calls = (attempt, plan), self.calls + 1

    def guard(self, work: Callable[..., None], *arguments: object) -> None:
        """Do work for its latest call. After an exception, it is killed as that call's process."""
        self.call[0].guard(work, *arguments)

    def take_back(self, attempt: Attempt) -> None:
        """Take the files of a call that it hasn't read."""
        if self.sandbox is not None:
            self.sandbox.release(attempt, has_run=False)

    def rescue_files(self) -> None:
        """Give its last call that call's new files, as a worker that survives its call does."""
        if self._has_cwd:
            return
        top, target = str(self.folder), self.call[1].cwd
        if self.sandbox is not None:
            top, target = self.sandbox.own, f"{self.sandbox.own}/{LEFT_FILES}"
        own = self._sent | {module.partition("/")[0] for module in self._sources}
        with suppress(OSError), ExitStack() as stack:
            stack.callback(os.close, source := os.open(f"{top}/{FILES}", OWN_FOLDER))
            stack.callback(os.close, folder := os.open(target, OWN_FOLDER))
            for name in set(os.listdir(source)) - own:  # noqa: PTH208 - a descriptor
                changed_at = os.lstat(name, dir_fd=source).st_ctime
                if name[0] not in "._" and changed_at >= self._called_at:
                    os.rename(name, name, src_dir_fd=source, dst_dir_fd=folder)
            modules = {module for module, code in self._sources.items() if code is not None}
            since = max(self._called_at, self._filled_at)
            move_written(source, folder, since, modules)

    def receive(self) -> CallEnd | None:
        """Return the end of its call, or None if it will report none. Raises BlockingIOError."""
        try:
            packet: CallEnd | str = _DECODER.decode(self.channel.recv(_END_BYTES))
        except ConnectionResetError:
            self.has_unread_call = True
            return None
        except (msgspec.DecodeError, UnicodeDecodeError):
            return None
        if isinstance(packet, str):
            self.spoil(f"a call {self.call[0].masked(packet)}")
            return None
        if packet.is_damaged:
            self.spoil("a call raised an exception that may have damaged its state")
        return packet

    def hang_up(self) -> None:
        """Ask it to exit."""
        with suppress(OSError):
            self.channel.shutdown(socket.SHUT_WR)

    def usage_of_call(self, cpu_s: float, max_rss_kib: int) -> struct_rusage:
        """Return the latest call's share of the worker's usage so far."""
        before_s, self._cpu_s = self._cpu_s, cpu_s
        return struct_rusage((max(0.0, cpu_s - before_s), 0.0, max_rss_kib, *[0] * 13))
