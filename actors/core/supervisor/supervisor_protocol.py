"""Messages between a node and its job supervisor, and their frames on the socket.

A frame is `[u32 length, big endian][msgpack]`: an array whose first item is the message's name. New
fields are only appended, so within one `VERSION` either side may be the older one.

Rules
1. A connection opens with `Hello`. Nothing else is read from it until `Welcome` has been returned.
2. The newest `Hello` owns the supervisor. From then on, frames from an older incarnation, or from
   an older connection of the same incarnation, are rejected, even if they are already in the
   socket.
3. Every message to the supervisor may be repeated. The response then reports the current state.
4. `Listing` may come in parts (`more`), so that no frame exceeds `FRAME_BYTES`.
5. A `Call` is resent after each `Listing` until its `Answer` arrives.
6. `Configure`, `LetGo` and `PoolStatus` pass only between a node and the supervisor of a
   pool, so releases without pools never see them. The status is resent after each `Listing`.
7. A connection may open with `Exec` instead of `Hello`. The supervisor returns `EXEC_ACCEPTED`, and
   from then on the connection carries the frames of `shell_frames.py`. A supervisor without the
   capability `exec` closes the connection.
8. Outside a pool, `Waiting` is sent only for a launch with `Reuse`, and asks for `WorkerFiles`.
9. `GpuWorkers` precedes the start of each call in such a worker, and follows a `Listing` unless it
   is empty. Without a node, which watches the GPUs, the supervisor kills its idle GPU workers.
"""

from __future__ import annotations

import struct
from typing import Any, Final, Literal

import msgspec

from actors.core.supervisor.launch import (
    Launch,
    SecretValues,
)
from actors.core.supervisor.pools.settings import PoolSettings
from actors.errors import InvalidInput, TooLarge
from actors.limits import ENVELOPE_BYTES
from actors.model.end_cause import CTRL_C_TEXT
from actors.model.failed_line import FailedLine
from actors.model.gpu import GpuWorker
from actors.model.level import FLOOR
from actors.model.notice import Notice
from actors.model.used_image import UsedImage

VERSION: Final = 1
SUPERVISOR_SCHEMA: Final = FLOOR + 1  # the codec's `SCHEMA`, whose module would load every record
# What a job supervisor can do, for those that send no `Welcome.schema`. The list no longer grows.
CAPABILITIES: Final = (
    "secrets",
    "gpu",
    "checkpoint",
    "calls",
    "masked_details",
    "container_options",
    "files",
    "module_files",
    "live_lines",
    "ports",
    "exec",
    "private_data",
    "convert",
    "durable",
    "set_timeout",
    "text_output",
    "retry_for",
    "secret_files",
    "setup",
    "reuse",
    "tagged_input",
    "devices",
    "pool_files",
    "folder",
    "around",
    "seats",
    "isolation",
    "gpu_workers",
    "packages",
    "build",
    "lost_files",
    "warm_up",
    "notices",
    "base_images",
)
FRAME_BYTES: Final = ENVELOPE_BYTES
ANSWER_BYTES: Final = FRAME_BYTES - 1024  # of the value of an answer
EXEC_ACCEPTED: Final = b"+"
_LENGTH: Final = struct.Struct(">I")

CgroupMode = Literal["v2", "hybrid", "none"]
HeldState = Literal["registered", "running", "exited"]
ExitReason = Literal["exit", "signal", "timeout", "idle_timeout", "oom", "killed", "spawn", "lost"]
PoolProblem = Literal["", "unreachable", "credential", "fenced", "unusable"]
NOT_STARTED_IN_TIME: Final = "schedule_timeout"  # the reason of the kill at `start_within_ms`
CTRL_C: Final = f"cancelled: {CTRL_C_TEXT}"  # the reason of the kill for Ctrl-C in `jobctl`
SHUTDOWN: Final = "evicted: shutdown: its machine is shutting down"  # the reason of that kill
LOST_PROCESS: Final = "process_out_of_memory"  # with this in `ignore`, a job may lose a process
ENGINE_AWAY: Final = "engine"  # the obstacle of a container whose engine doesn't answer
NOT_STARTED: Final = "not_started"  # the obstacle of a lost attempt that is known not to have run


class ExitRecord(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """How an attempt ended. Times are Unix milliseconds.

    `reason` is the first cause: a job that catches TERM and exits 0 after its timeout has reason
    `timeout` and code 0. `detail` is one sentence for a person.
    """

    reason: ExitReason
    code: int | None = None
    signal: int | None = None
    detail: str = ""
    started_ms: int = 0
    ended_ms: int = 0
    cpu_ms: int = 0
    max_rss_bytes: int = 0
    log_seq: int = 0  # all log records below it exist
    output: bytes | None = None  # what was written to $JOBD_OUTPUT, if it fits inline
    output_size: int = 0
    output_path: str | None = None  # where it is when it doesn't
    output_error: str = ""
    kill_reason: str = ""  # as given in `Kill`
    log_dropped_bytes: int = 0  # beyond log_bytes
    obstacle: str = ""  # what kept it from starting, where `spawn` can be told more exactly
    image: str = ""  # the digest of the image that a container ran
    artifacts_error: str = ""  # why the artifacts could not be copied out of a container
    left_in: str = ""  # the temporary working directory, if it has files
    has_saved: bool | None = None  # after a kill: whether it changed its checkpoint, if known
    may_have_metrics: bool = False  # in its log
    lacks_state: bool = False  # its pool hasn't returned its last checkpoint
    warning: str = ""  # from its pool, about its job folder
    used_image: UsedImage | None = None  # more about `image`, if that is known
    new_worker: str | None = None  # if it started a reused worker: why, or "" for the first
    output_ignores_json: bool = False  # the lines before its output are JSON too
    notices: tuple[Notice, ...] = ()
    stopping_ms: int = 0  # how long it took to end after a kill or a limit
    has_folder_terms: bool = False  # only 0.9.0 reads it; it keeps the following fields in place
    skipped_caches: tuple[tuple[str, int], ...] = ()  # by its pool, as `largest_caches` names them
    failed_line: FailedLine | None = None  # the last one that the job's shell has reported
    unfinished: str = ""  # names the processes that were stopped at work after the job's own exit


class RunningContainer(msgspec.Struct, frozen=True, array_like=True):
    """A container's id, and the `ports` that it publishes, each with the node's port."""

    id: str
    ports: tuple[str, ...]
    image: UsedImage | None = None


class Held(msgspec.Struct, frozen=True, array_like=True):
    """One attempt that the supervisor holds.

    If it `is_left` by an earlier instance, it may be running, and is continued when its `Start`
    arrives.
    """

    attempt: str
    fence: int
    state: HeldState
    exit: ExitRecord | None = None
    log_seq: int = 0
    is_left: bool = False
    waiting: str = ""  # what it waits for in its pool
    container: RunningContainer | None = None  # as in `Started`


# -- node to supervisor


class Hello(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """The node process introduces itself. `incarnation` is durable, and grows with each start.

    `environment` has the variables that new jobs inherit. Earlier supervisors send a `Call` only
    if the node `answers`.
    """

    version: int
    node_id: str
    incarnation: int
    answers: bool = False
    environment: dict[str, bytes] | None = None


class Start(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """Spawn or continue this attempt. If it is already known, report its state instead."""

    attempt: str
    fence: int
    launch: Launch


class Kill(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """End an attempt: send its kill signal, wait `grace_ms`, then SIGKILL all its processes."""

    attempt: str
    reason: str
    grace_ms: int


class SetTimeout(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """Replace the timeout of an attempt's launch. It needs the capability `set_timeout`."""

    attempt: str
    timeout_ms: int


class WorkerFiles(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """Hand over the directory for an attempt's new worker, or say why it couldn't be filled."""

    attempt: str
    directory: str
    problem: str = ""


class Dismiss(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """Let a GPU worker exit, as soon as it has no call."""

    worker: str
    reason: str = ""  # completes "the last worker ended, because"


class WorkerWaits(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """An attempt waits for other jobs, in this GPU worker if any. It needs `warm_up`."""

    worker: str
    attempt: str = ""


class ListHeld(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """Ask for a `Listing`."""


class Ack(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """The attempt is gone from the store. If it has exited, forget it and remove its spool."""

    attempt: str


class Answer(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """The result of a `Call`, as JSON. A failure is `{name, message}`."""

    attempt: str
    call: int
    is_good: bool
    value: bytes


class Configure(msgspec.Struct, frozen=True, array_like=True, tag=True, kw_only=True):
    """Hold this pool. It precedes every `Start` of a link, and is sent again when it changes.

    `attempts` are all that the store has in this pool. The supervisor removes any other attempt of
    this cluster from the pool, unless it holds that attempt itself.
    """

    cluster: str  # its id
    pool: str
    settings: PoolSettings
    credentials: SecretValues = SecretValues()  # by the name of the secret
    epoch: int = 0  # grows with each change of holder
    attempts: tuple[str, ...] = ()


class LetGo(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """Hold the pool no longer: forget all attempts, but end or delete nothing at the pool."""


class Terminal(msgspec.Struct, frozen=True, array_like=True):
    """A client's terminal. `name` is its $TERM."""

    name: str
    rows: int
    columns: int


class Exec(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """Run a command in an attempt. Without `argv`, run an interactive attempt's own command."""

    attempt: str
    argv: tuple[str, ...] = ()
    terminal: Terminal | None = None


# -- supervisor to node


class Welcome(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """The supervisor introduces itself. Each supervisor process has a new `instance`.

    A supervisor keeps running through an upgrade, so it may be from another release, and names its
    `schema`. `engine` is the address of its container engine, if it uses one.
    """

    version: int
    instance: str
    boot_id: str
    cgroup: CgroupMode
    pid: int
    masks_secrets: bool = False  # unused, but keeps the positions of the later fields
    capabilities: tuple[str, ...] = ()
    engine: str = ""
    schema: int = 0

    @property
    def may_start_attempts(self) -> bool:
        """Whether it can run every launch. Otherwise it only finishes those that it holds."""
        return self.schema >= FLOOR if self.schema else set(CAPABILITIES) <= set(self.capabilities)


class Listing(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """All held attempts, or a part of them if `more` is set."""

    held: tuple[Held, ...]
    more: bool = False


class Started(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """An attempt is running. (pid, start_ticks, boot) identifies its process uniquely.

    A supervisor without the capability `ports` doesn't report the attempt's `container`.
    """

    attempt: str
    pid: int
    start_ticks: int
    started_ms: int
    container: RunningContainer | None = None


class Waiting(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """An attempt waits in its pool, or for the files of a new worker, and `text` says why."""

    attempt: str
    text: str


class PoolStatus(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """Whether the pool can be used. With a `problem`, it gets no new attempts.

    `detail` is one sentence with the cause and the remedy, and `version` that of the engine.
    """

    problem: PoolProblem = ""
    detail: str = ""
    version: str = ""


class GpuWorkers(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """All reused workers that hold GPUs, the most recently used last."""

    workers: tuple[GpuWorker, ...] = ()
    must_stay: bool = False  # any worker, even without a GPU, has an `idle` of its own


class Output(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """New log records below `next_seq` can be read."""

    attempt: str
    next_seq: int


class Exited(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """An attempt has ended, and none of its processes are left."""

    attempt: str
    exit: ExitRecord


class Call(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """An attempt calls an operation of the API, as its job's principal.

    `arguments` is a JSON array. (`attempt`, `call`) identifies the call uniquely.
    """

    attempt: str
    fence: int
    call: int
    operation: str
    arguments: bytes


class Refused(msgspec.Struct, frozen=True, array_like=True, tag=True):
    """The supervisor has rejected this connection, for the given reason."""

    reason: str


NodeFrame = (
    Hello
    | Start
    | Kill
    | SetTimeout
    | ListHeld
    | Ack
    | Answer
    | Configure
    | LetGo
    | WorkerFiles
    | Dismiss
    | WorkerWaits
)
SupervisorFrame = (
    Welcome
    | Listing
    | Started
    | Output
    | Exited
    | Call
    | Refused
    | Waiting
    | PoolStatus
    | GpuWorkers
)

_ENCODER: Final = msgspec.msgpack.Encoder()


def encode_frame(frame: msgspec.Struct) -> bytes:
    """Return the bytes of a frame. Raises TooLarge above `FRAME_BYTES`."""
    body = _ENCODER.encode(frame)
    if len(body) > FRAME_BYTES:
        raise TooLarge(f"a {type(frame).__name__} of {len(body)} bytes is above {FRAME_BYTES}")
    return _LENGTH.pack(len(body)) + body


class FrameReader:
    """Splits a byte stream into one side's frames. The stream can't be used after an error."""

    def __init__(self, side: Any) -> None:
        self._decoder = msgspec.msgpack.Decoder(side)
        self._buffer = bytearray()

    def feed(self, data: bytes) -> list[Any]:
        """Return the frames that are complete now.

        Raises TooLarge for a length above `FRAME_BYTES` (before its bytes are awaited) and
        InvalidInput for bytes that are not a message of this side.
        """
        self._buffer += data
        frames = []
        start = 0
        while len(self._buffer) - start >= _LENGTH.size:
            (length,) = _LENGTH.unpack_from(self._buffer, start)
            if length > FRAME_BYTES:
                raise TooLarge(f"a frame of {length} bytes is above {FRAME_BYTES}")
            end = start + _LENGTH.size + length
            if len(self._buffer) < end:
                break
            try:
                frames.append(self._decoder.decode(self._buffer[start + _LENGTH.size : end]))
            except (msgspec.DecodeError, UnicodeDecodeError, RecursionError) as error:
                raise InvalidInput(f"not a frame of the job supervisor protocol: {error}") from None
            start = end
        del self._buffer[:start]
        return frames
