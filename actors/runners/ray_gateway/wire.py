"""The connections to a gateway: TLS with a pinned certificate, and messages in frames.

A frame is `[u32 text length][u32 data length][a JSON object][data]`, and the object's `op` names
the message. The first message says what a connection is for:

| first message | from | then it sends | and receives |
|---|---|---|---|
| `hold` | the holder | `attach` `kill` `forget` `wants` `room` `retire` | `welcome`, reports |
| `put` | the holder | the files of attempts, as `piece`s and `done` | `done` |
| `get` | the holder | | an attempt's files, as `piece`s and `done` |
| `claim` | a keeper | `started` `wrote` `weighed`, files, `ended` | `launch`, and orders |

A keeper whose launch has files first gets each archive: it sends `want`, and receives `size`,
`piece`s and `done`. Then it sends `ready`, and starts nothing before it has received `go`. It sends
a copy as `draft`, pieces of `state`, and `keep`, which all name their `part`. Before a copy of its
other files, it sends `reserve` and receives `reserved`.

A gateway outlives an upgrade of JobD, so messages only gain optional keys. Anything else needs a
new `PROTOCOL`, and even that must keep `hold`, `welcome`, `refused`, `forget` and `retire`.
"""

from __future__ import annotations

import asyncio
import json
import socket
import ssl
import struct
from collections.abc import AsyncIterator, Awaitable, Iterable, Iterator
from contextlib import suppress
from typing import Any, Final, TypedDict, TypeVar

from actors.limits import ENVELOPE_BYTES, RAY_SILENT_S

PROTOCOL: Final = 1
PIECE_BYTES: Final = 256 * 1024
PING_S: Final = 5.0
STDERR: Final = 2
INSTALLER: Final = 3  # the stream for the output of an installation: the port's `PROGRESS_STREAM`
STATE: Final = "state"  # the two parts of a job's files that have copies
OTHER: Final = "other"
_LENGTHS: Final = struct.Struct(">II")
_FRAME_BYTES: Final = 2 * ENVELOPE_BYTES  # a launch grows when it is written as JSON

Message = dict[str, Any]
T = TypeVar("T")


class Packages(TypedDict):
    """The environment of a command, as in the job supervisor's protocol."""

    dependencies: list[str]
    versions: str


class Python(Packages):
    """The module of a Python job, as in the job supervisor's protocol."""

    module: str
    code: str | None
    function: str | None
    args: list[str]


class Dataset(TypedDict):
    """A dataset, as in the job supervisor's protocol."""

    name: str
    digest: str
    folder: str
    is_copied: bool


class State(TypedDict):
    """A job's saved state. It is part of `files`, which then has the form of a state archive."""

    folders: list[str]
    left_out: list[str]
    copy_every_s: float


class Program(TypedDict):
    """The part of a launch that decides the job's environment and its command line."""

    argv: list[str]
    packages: Packages | None
    python: Python | None
    secrets: list[str]  # the variables that have them


class Launch(Program):
    """What a task runs. A limit of 0 means no limit. The job's input is the data of the frame."""

    environment: dict[str, str]  # with the values of the secrets
    cwd: str | None
    umask: int
    rlimits: dict[str, int]  # by name, such as NOFILE
    has_input: bool
    stdin_input: bool
    kill_signal: int
    kill_grace_s: float
    timeout_s: float
    idle_timeout_s: float
    cpus: float
    gpus: int
    memory_bytes: int
    log_bytes: int
    output_bytes: int
    files: str  # the digest of its files, if it has any
    artifacts: list[str]
    has_result_files: bool  # a function's large values may travel with its artifacts
    secret_files: dict[str, str]  # the values, by their paths
    datasets: list[Dataset]
    state: State | None
    folder: str  # the key that names its directory
    folder_terms: tuple[int, int] | None  # a `FolderTerms`
    copy_every_s: float  # for the other files; a holder of 0.9.0 leaves it out


def in_pieces(parts: Iterable[bytes | memoryview]) -> Iterator[bytes]:
    """Yield the same bytes in pieces of `PIECE_BYTES`."""
    piece = bytearray()
    for part in parts:
        piece += part
        while len(piece) >= PIECE_BYTES:
            yield bytes(piece[:PIECE_BYTES])
            del piece[:PIECE_BYTES]
    if piece:
        yield bytes(piece)


def archives_of(launch: Launch) -> list[str]:
    """Return the digests of the archives that a keeper may want."""
    datasets = (each["digest"] for each in launch["datasets"])
    return list(filter(None, (launch["files"], *datasets)))


class Broken(OSError):
    """A connection has ended, has fallen silent, or carries something that isn't a frame."""


class Failed(Broken):
    """The other side can't complete a transfer, and says why."""


class Channel:
    """One end of a connection. Its methods raise OSError."""

    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self._reader = reader
        self._writer = writer
        self._silent_s = 0.0
        self._draining = asyncio.Lock()  # Python 3.10 allows only one task to wait for room
        connection = self._socket = writer.get_extra_info("socket")
        connection.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        for option, value in (
            (socket.TCP_KEEPIDLE, RAY_SILENT_S // 2),
            (socket.TCP_KEEPINTVL, RAY_SILENT_S // 6),
            (socket.TCP_KEEPCNT, 3),
        ):
            connection.setsockopt(socket.IPPROTO_TCP, option, value)

    def limit_unacknowledged_time(self) -> None:
        """Also notice a dead peer while data is under way. The peer must never stop reading."""
        self._socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, RAY_SILENT_S * 1000)

    def post(self, op: str, data: bytes = b"", **fields: Any) -> None:
        """Send a message without waiting for room. It is dropped if the connection has ended."""
        if not self._writer.is_closing():
            text = json.dumps({"op": op, **fields}, separators=(",", ":")).encode()
            self._writer.write(_LENGTHS.pack(len(text), len(data)) + text + data)

    async def send(self, op: str, data: bytes = b"", **fields: Any) -> None:
        """Send a message, and wait until there is room for the next."""
        self.post(op, data, **fields)
        await self.drain()

    async def drain(self) -> None:
        """Wait until there is room for more, and let other tasks run."""
        async with self._draining:
            await asyncio.sleep(0)
            if self._writer.is_closing():
                raise Broken("the connection was closed")
            await self._writer.drain()

    async def receive(self, most_bytes: int = _FRAME_BYTES) -> tuple[Message, bytes]:
        """Return the next message and its data."""
        try:
            text_bytes, data_bytes = _LENGTHS.unpack(await self._reader.readexactly(_LENGTHS.size))
            if text_bytes + data_bytes > most_bytes:
                raise Broken("the other side sent a frame that is too large")
            body = await self._reader.readexactly(text_bytes + data_bytes)
            message = json.loads(body[:text_bytes])
        except asyncio.IncompleteReadError:
            raise Broken("the connection was closed") from None
        except (ValueError, RecursionError):
            message = None
        if not isinstance(message, dict) or not isinstance(message.get("op"), str):
            raise Broken("the other side sent something that isn't a message")
        self._silent_s = 0.0
        return message, body[text_bytes:]

    async def pieces(self) -> AsyncIterator[bytes]:
        """Yield the data of `piece`s until `done`. Raises Failed if the sender gives up."""
        while (received := await self.receive())[0]["op"] == "piece":
            yield received[1]
        if received[0]["op"] != "done":
            raise Failed(received[0].get("detail", ""))

    async def watch(self) -> None:
        """Send pings, and abort a silent connection. A pause of this process doesn't count."""
        while self._silent_s < RAY_SILENT_S:
            self.post("ping")
            await asyncio.sleep(PING_S)
            self._silent_s += PING_S
        self.abort()

    def abort(self) -> None:
        """Close the connection at once, even if it is already closed."""
        with suppress(AttributeError):  # Python 3.11.2 raises it for a TLS connection that is gone
            self._writer.transport.abort()


async def in_time(step: Awaitable[T]) -> T:
    """Return the result of a step that the other side should complete promptly."""
    try:
        return await asyncio.wait_for(step, RAY_SILENT_S)
    except asyncio.TimeoutError:  # noqa: UP041 - another class in Python 3.10
        raise Broken(f"no answer within {RAY_SILENT_S} s") from None


async def cancel(*tasks: asyncio.Task[Any]) -> None:
    """End tasks, wait for them, and ignore their errors."""
    for task in tasks:
        task.cancel()
    await asyncio.gather(*tasks, return_exceptions=True)


async def until_first(*steps: Awaitable[T]) -> T:
    """Run steps until one of them returns or raises, and then end the others."""
    tasks = list(map(asyncio.ensure_future, steps))
    try:
        await asyncio.wait(tasks, return_when=asyncio.FIRST_COMPLETED)
        return next(task for task in tasks if task.done()).result()
    finally:
        await cancel(*tasks)


def pinning(certificate: str) -> ssl.SSLContext:
    """Return a client's context that accepts only this certificate. Raises ssl.SSLError."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.minimum_version = ssl.TLSVersion.TLSv1_3
    context.check_hostname = False
    context.load_verify_locations(cadata=certificate)
    return context


async def connect(host: str, port: int, context: ssl.SSLContext) -> Channel:
    """Open a connection to a gateway. Raises OSError."""
    return Channel(*await in_time(asyncio.open_connection(host, port, ssl=context)))
