"""The node's side of the job supervisor: connect, start it if none runs, exchange frames."""

from __future__ import annotations

import asyncio
import os
import signal
import socket
import sys
from collections.abc import Callable, Sequence
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path
from typing import Final, cast

from actors.backends.spool.endpoint import (
    RUN_MODE,
    connect,
    may_hold_attempts,
    peer_of,
    run_directory,
    used_seats,
)
from actors.backends.spool.spool import seat_of
from actors.core.supervisor.machine_variables import authority_variables
from actors.core.supervisor.supervisor_protocol import (
    EXEC_ACCEPTED,
    FRAME_BYTES,
    SUPERVISOR_SCHEMA,
    VERSION,
    Exec,
    FrameReader,
    Held,
    Hello,
    ListHeld,
    Listing,
    NodeFrame,
    Refused,
    SetTimeout,
    SupervisorFrame,
    Welcome,
    WorkerWaits,
    encode_frame,
)
from actors.errors import Busy, Conflict, InvalidInput, Unavailable
from actors.runners.job_supervisor.environment import base_environment
from actors.runners.job_supervisor.moved_data import (
    stop_supervisors_left_behind,
    with_present_paths,
)
from actors.runners.job_supervisor.origin import has_older_code, is_from_elsewhere
from actors.runners.job_supervisor.predecessors import predecessors_of, record_home

_BACKLOG_BYTES: Final = 4 * FRAME_BYTES
_CAPABILITY_FOR: Final[dict[type, str]] = {SetTimeout: "set_timeout", WorkerWaits: "warm_up"}
_CONNECT_S: Final = 10.0
_GREET_S: Final = 5.0
_START_S: Final = 1.0  # from the end of a starter to the next start; it doubles
_SHELL_S: Final = 30.0  # a supervisor may only start with the attempt
_RETRY_S: Final = 0.02
_PREDECESSOR_S: Final = 0.2
_NEW_ATTEMPTS: Final = "jobs.seat"  # a link whose target is the seat that gets them, unless it is 0
_TOO_BUSY: Final = (BlockingIOError, TimeoutError)  # errors of a supervisor that does listen


class _Starts:
    """Starts supervisors one at a time, so that a slow machine gets no more to do.

    The process that is spawned loads the supervisor's modules, forks and ends. Its child gives up
    if a dying supervisor still holds the lock, so another start may be needed.
    """

    def __init__(self, spawn: Callable[[], int]) -> None:
        self.count = 0
        self._spawn = spawn
        self._starter: int | None = None
        self._due_s = 0.0

    def is_under_way(self, now_s: float) -> bool:
        """Return whether the last starter still runs; reap it if it has ended."""
        if self._starter is not None and os.waitpid(self._starter, os.WNOHANG) != (0, 0):
            self._starter = None
            self._due_s = now_s + _START_S * 2 ** (self.count - 1)
        return self._starter is not None

    def start_if_due(self, now_s: float) -> None:
        """Start a supervisor, unless the last one may still come up."""
        if not self.is_under_way(now_s) and now_s >= self._due_s:
            self._starter = self._spawn()
            self.count += 1


class SupervisorClient(asyncio.Protocol):
    """One connection. `on_frame` gets what the supervisor says after its Welcome, on the loop.

    `on_lost` is called once when a connection that was open ends without `close`; the client may
    then connect again (the jobs go on, or a new instance reports them). `open_files` is the soft
    limit for jobs, None this process's own. `arguments` say what a new supervisor runs, `engine`
    which container engine it is to use, if any. It gets only the basic variables of this process's
    environment, unless it `inherits_environment`. Its jobs also get `job_variables`.
    """

    def __init__(
        self,
        data: Path,
        node_id: str,
        incarnation: int,
        on_frame: Callable[[SupervisorFrame], None],
        on_lost: Callable[[], None],
        *,
        seat: int = 0,
        open_files: int | None = None,
        arguments: Sequence[str] = (),
        engine: str = "",
        inherits_environment: bool = False,
        job_variables: dict[str, str] | None = None,
    ) -> None:
        self.is_current = False  # whether the supervisor is as this node would start it
        self._data = data
        self._seat = seat
        variables = base_environment(os.environ) | (job_variables or {})
        passed = {name: os.fsencode(value) for name, value in variables.items()}
        self._hello = Hello(VERSION, node_id, incarnation, answers=True, environment=passed)
        self._on_frame = on_frame
        self._on_lost = on_lost
        self._open_files = open_files
        self._arguments = arguments
        self._engine = engine
        self._inherits_environment = inherits_environment
        self._transport: asyncio.Transport | None = None
        self._reader = FrameReader(SupervisorFrame)
        self._welcome: asyncio.Future[Welcome] | None = None
        self._listing: asyncio.Future[Listing] | None = None
        self._listed: list[Held] = []
        self._unsent = bytearray()
        self._can = frozenset[str]()

    async def connect(self) -> Welcome:
        """Connect, starting a supervisor if the seat has none.

        One that has another schema, runs other or older code, or uses another engine, is
        replaced if it holds nothing. Raises Unavailable when none comes up in time,
        Conflict when it refuses this node (a newer incarnation was there, or it speaks another
        version).
        """
        if not may_hold_attempts(self._data):
            await self._outwait(predecessors_of(self._data).stop)
        await self._outwait(partial(stop_supervisors_left_behind, self._data))
        welcome = await self._connect_or_start()
        if self._transport is None:  # lost while a second start was awaited
            raise Unavailable("the job supervisor closed the connection")
        return welcome

    async def _connect_or_start(self) -> Welcome:
        loop = asyncio.get_running_loop()
        deadline = loop.time() + _CONNECT_S
        starts = _Starts(self._start)
        try:
            while True:
                try:
                    connection = connect(self._data, self._seat)
                    pid, _ = peer_of(connection)
                    welcome = await self._greet(connection)
                    self._can = frozenset(welcome.capabilities)
                    self.is_current = bool(starts.count) or not self._is_outdated(welcome, pid)
                    if self.is_current or not pid or await self.held():
                        record_home(self._data)
                        return welcome
                    await self.close()
                    os.kill(pid, signal.SIGKILL)
                except OSError as error:
                    await self.close()
                    if starts.count == 1 and starts.is_under_way(loop.time()):
                        deadline = loop.time() + _CONNECT_S  # counts from when it has loaded
                    elif loop.time() >= deadline:
                        raise Unavailable(
                            f"the job supervisor did not start: {error}",
                            remedy=f"see {run_directory(self._data) / 'jobs.err'}",
                        ) from error
                    elif not isinstance(error, _TOO_BUSY):
                        starts.start_if_due(loop.time())
                await asyncio.sleep(_RETRY_S)
        finally:
            while starts.is_under_way(loop.time()):
                await asyncio.sleep(_RETRY_S)

    def _is_outdated(self, welcome: Welcome, pid: int) -> bool:
        differs = welcome.schema != SUPERVISOR_SCHEMA or welcome.engine != self._engine
        return differs or is_from_elsewhere(pid) or has_older_code(pid)

    async def _outwait(self, stop: Callable[[], list[int]]) -> None:
        """Wait until `stop` finds no more processes of an earlier node. Raises Unavailable."""
        loop = asyncio.get_running_loop()
        deadline = loop.time() + _CONNECT_S
        while pids := await asyncio.to_thread(stop):
            if loop.time() >= deadline:
                raise Unavailable(
                    "the jobs of an earlier node that used this data directory are still "
                    f"stopping (process {pids[0]})",
                    remedy="wait until their grace period has passed",
                )
            await asyncio.sleep(_PREDECESSOR_S)

    async def _greet(self, connection: socket.socket) -> Welcome:
        """Send Hello and wait for Welcome. Raises Conflict, or OSError if the connection breaks."""
        loop = asyncio.get_running_loop()
        self._reader = FrameReader(SupervisorFrame)
        self._listed = []
        self._welcome = loop.create_future()
        await loop.create_unix_connection(lambda: self, sock=connection)
        self.send(self._hello)
        try:
            return await asyncio.wait_for(self._welcome, _GREET_S)
        except BaseException:
            await self.close()
            raise

    async def held(self) -> tuple[Held, ...]:
        """Ask what the supervisor holds. Raises OSError or Unavailable if the connection breaks."""
        self._listing = asyncio.get_running_loop().create_future()
        self.send(ListHeld())
        return (await asyncio.wait_for(self._listing, _GREET_S)).held

    def send(self, frame: NodeFrame) -> None:
        """Queue a frame; never waits. Raises Busy above the bound, Unavailable if not connected."""
        transport = self._transport
        if transport is None or transport.is_closing():
            raise Unavailable("the job supervisor is not connected")
        if transport.get_write_buffer_size() + len(self._unsent) > _BACKLOG_BYTES:
            raise Busy("the job supervisor is not reading its messages")
        if (needed := _CAPABILITY_FOR.get(type(frame))) and needed not in self._can:
            return  # an old supervisor that finishes its attempts would hang up
        if not self._unsent:
            asyncio.get_running_loop().call_soon(self._write)
        self._unsent += encode_frame(frame)

    def _write(self) -> None:
        """Write the frames of one turn of the loop together: they wake the supervisor once."""
        frames, self._unsent = self._unsent, bytearray()
        if frames and self._transport is not None and not self._transport.is_closing():
            self._transport.write(frames)

    async def close(self) -> None:
        """Disconnect; the jobs go on."""
        self.disconnect()

    def disconnect(self) -> None:
        """Send the queued frames, and close the connection."""
        self._write()
        transport, self._transport = self._transport, None
        if transport is not None:
            transport.close()

    # -- asyncio.Protocol

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        """Keep the transport."""
        self._transport = cast(asyncio.Transport, transport)  # uvloop's is not a subclass

    def data_received(self, data: bytes) -> None:
        """Pass frames on; disconnect from a supervisor that sends nonsense."""
        try:
            frames = self._reader.feed(data)
        except InvalidInput:
            assert self._transport is not None
            self._transport.abort()
            return
        for frame in frames:
            self._take(frame)

    def connection_lost(self, exc: Exception | None) -> None:
        """Report the loss to `connect`, or to the node."""
        lost = self._transport is not None
        self._transport = None
        if self._welcome is not None and not self._welcome.done():
            self._welcome.set_exception(ConnectionResetError("it closed the connection"))
        elif lost:
            self._on_lost()

    def _take(self, frame: SupervisorFrame) -> None:
        if self._welcome is not None and not self._welcome.done():
            if isinstance(frame, Welcome):
                self._welcome.set_result(frame)
            elif isinstance(frame, Refused):
                self._welcome.set_exception(Conflict(frame.reason))
            return
        if isinstance(frame, Listing):
            self._listed += (with_present_paths(held, self._data) for held in frame.held)
            if frame.more:
                return
            frame, self._listed = Listing(tuple(self._listed)), []
            if self._listing is not None and not self._listing.done():
                self._listing.set_result(frame)
                return
        self._on_frame(frame)

    def _start(self) -> int:
        """Spawn the supervisor, which forks itself away from us; return the pid to wait for."""
        run_directory(self._data).mkdir(mode=RUN_MODE, parents=True, exist_ok=True)
        command = ["-I", "-m", "actors.runners.job_supervisor", "--data", str(self._data)]
        command += ["--seat", str(self._seat)] if self._seat else []
        command += self._arguments
        if self._open_files is not None:
            command += ["--open-files", str(self._open_files)]
        variables = base_environment(os.environ) | authority_variables(os.environ)  # for `fetch`
        return os.posix_spawn(
            sys.executable,
            (sys.executable, *command),
            os.environ if self._inherits_environment else variables,
            setpgroup=0,  # a Ctrl-C before it has forked must reach the node only
            setsigmask=(),
            setsigdef=(signal.SIGINT, signal.SIGTERM, signal.SIGHUP, signal.SIGPIPE),
        )


def record_seat(data: Path, seat: int) -> None:
    """Record which seat gets the new attempts, for shells that arrive before their attempt."""
    link = run_directory(data) / _NEW_ATTEMPTS
    with suppress(OSError):
        link.unlink(missing_ok=True)
        if seat:
            link.symlink_to(str(seat))


async def connect_shell(data: Path, request: Exec) -> socket.socket:
    """Return a connection that carries a shell's frames. Raises Conflict, Unavailable."""
    loop = asyncio.get_running_loop()
    with ExitStack() as undo:
        try:
            async with asyncio.timeout(_SHELL_S):
                connection = undo.enter_context(await _connected(data, request.attempt))
                await loop.sock_sendall(connection, encode_frame(request))
                answer = await loop.sock_recv(connection, len(EXEC_ACCEPTED))
        except OSError:
            raise Unavailable(
                "the job supervisor on the job's node is not responding", remedy="Try again soon."
            ) from None
        if answer != EXEC_ACCEPTED:
            raise Conflict(
                "the job runs under a job supervisor of an earlier release, which has no shells",
                remedy="Run the job again: new attempts get the current supervisor.",
            )
        undo.pop_all()
    return connection


async def _connected(data: Path, attempt: str) -> socket.socket:
    while True:
        try:
            return connect(data, _seat_for(data, attempt))
        except OSError:
            await asyncio.sleep(_RETRY_S)


def _seat_for(data: Path, attempt: str) -> int:
    if used_seats(data) == [0]:
        return 0
    if (seat := seat_of(data / "spool", attempt)) is not None:
        return seat
    link = run_directory(data) / _NEW_ATTEMPTS
    return int(link.readlink().name) if link.is_symlink() else 0
