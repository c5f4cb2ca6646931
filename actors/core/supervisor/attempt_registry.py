"""The job supervisor's state machine, without I/O: frames and events in, effects out.

The real process and the simulator run the same machine. The I/O shell around it carries out the
effects in order, before it passes in the next event, and reports their results.

    unknown --Start--> registered --spawned--> running --ended--> exited --Ack--> unknown
    unknown --Kill---> exited (killed before it was spawned)
    unknown --adopt--> exited, or left (by an earlier supervisor instance, and possibly running)
    left --Start, Kill--> registered, to be continued

Invariants (see `docs/internals/job-lifecycle.md`)
1. An attempt is durably registered before it is spawned, and is spawned at most once.
2. A repeated `Start` of a known attempt spawns nothing, and is answered with the attempt's status.
3. After a newer `Hello`, frames from an older incarnation or connection have no effect.
4. A `Kill` of an unknown attempt registers it as killed, so a `Start` in flight finds it killed.
5. Only `Ack` removes an attempt, and only after it has exited. The supervisor runs until then. The
   exception is `LetGo`, after which the unfinished attempts of a pool are another node's.
6. An attempt exits once: its first exit record is final.
7. A call is kept until it is answered or its attempt has finished.
8. An attempt left by an earlier instance is continued, never spawned again. Continuing it waits for
   a `Start`, because only the node has the attempt's limits and secrets.
9. An attempt that was let go may be in the pool. If the node keeps the pool after all, the attempt
   is only followed or killed there.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.supervisor.launch import Launch
from actors.core.supervisor.supervisor_protocol import (
    CAPABILITIES,
    SUPERVISOR_SCHEMA,
    VERSION,
    Ack,
    Answer,
    Call,
    CgroupMode,
    Configure,
    Dismiss,
    Exited,
    ExitRecord,
    GpuWorkers,
    Held,
    HeldState,
    Hello,
    Kill,
    LetGo,
    ListHeld,
    Listing,
    NodeFrame,
    Output,
    PoolStatus,
    Refused,
    RunningContainer,
    SetTimeout,
    Start,
    Started,
    SupervisorFrame,
    Waiting,
    Welcome,
    WorkerFiles,
    WorkerWaits,
)

Peer = int  # the shell's name of a connection; larger is newer


class Register(NamedTuple):
    """Record the attempt on disk before anything of it runs."""

    attempt: str
    fence: int


class Spawn(NamedTuple):
    """Spawn the attempt. Then call `spawned`, or `ended` if spawning failed."""

    attempt: str
    launch: Launch


class Continue(NamedTuple):
    """Take over an attempt that an earlier instance left, and report back as for `Spawn`.

    An attempt that never ran is spawned now, unless the launch is empty because it is about to be
    terminated.
    """

    attempt: str
    launch: Launch


class Record(NamedTuple):
    """Write the exit record, before the exit is reported to anyone."""

    attempt: str
    exit: ExitRecord


class Terminate(NamedTuple):
    """End the attempt's processes with a signal, a grace period and SIGKILL. Then call `ended`.

    This also applies to an attempt that is still starting.
    """

    attempt: str
    reason: str
    grace_ms: int


class Forget(NamedTuple):
    """Remove the attempt's spool."""

    attempt: str


class Send(NamedTuple):
    """Send a frame to a connection."""

    peer: Peer
    frame: SupervisorFrame


class Close(NamedTuple):
    """Close a connection once its frames have been sent."""

    peer: Peer


class Settle(NamedTuple):
    """Give an attempt the answer of its call."""

    answer: Answer


class Abandon(NamedTuple):
    """Stop holding a pool, and remove the spools of these attempts without ending them."""

    attempts: tuple[str, ...]


Effect = (
    Register
    | Spawn
    | Continue
    | Record
    | Terminate
    | Forget
    | Send
    | Close
    | Settle
    | Configure
    | SetTimeout
    | WorkerFiles
    | Dismiss
    | WorkerWaits
    | Abandon
)

_KILLED_UNKNOWN: Final = "the attempt was stopped before it started"
_NOTHING: Final = Launch(argv=())


class _Holding:
    """One held attempt."""

    __slots__ = ("calls", "exit", "fence", "is_left", "log_seq", "started", "state", "waiting")

    def __init__(self, fence: int, state: HeldState) -> None:
        self.fence = fence
        self.state = state
        self.started: Started | None = None
        self.exit: ExitRecord | None = None
        self.log_seq = 0
        self.is_left = False
        self.waiting = ""
        self.calls: dict[int, Call] = {}  # without an answer


class AttemptRegistry:
    """The held attempts, and the connection that controls them."""

    def __init__(
        self, *, instance: str, boot_id: str, cgroup: CgroupMode, pid: int, engine: str = ""
    ) -> None:
        self.instance = instance
        self._welcome = Welcome(
            VERSION,
            instance,
            boot_id,
            cgroup,
            pid,
            capabilities=CAPABILITIES,
            engine=engine,
            schema=SUPERVISOR_SCHEMA,
        )
        self._held: dict[str, _Holding] = {}
        self._abandoned: set[str] = set()
        self._node_id = ""
        self._incarnation = 0
        self._owner: Peer | None = None
        self._status: PoolStatus | None = None
        self._workers = GpuWorkers()

    def __len__(self) -> int:
        return len(self._held)

    @property
    def owner(self) -> Peer | None:
        """The connection whose frames are accepted."""
        return self._owner

    def listing(self) -> Listing:
        """Return all held attempts, in the order in which they arrived."""
        return Listing(
            tuple(
                Held(
                    key,
                    held.fence,
                    held.state,
                    held.exit,
                    held.log_seq,
                    held.is_left,
                    held.waiting,
                    held.started.container if held.started else None,
                )
                for key, held in self._held.items()
            )
        )

    # -- what the node says

    def receive(self, peer: Peer, frame: NodeFrame, now_ms: int) -> list[Effect]:
        """Handle a frame from a connection. `now_ms` is the time for exit records created here."""
        if isinstance(frame, Hello):
            return self._hello(peer, frame)
        if peer != self._owner:
            return [Send(peer, Refused("not the owner: no Hello yet, or a newer one")), Close(peer)]
        if isinstance(frame, Start):
            return self._start(peer, frame)
        if isinstance(frame, Kill):
            return self._kill(frame, now_ms)
        if isinstance(frame, ListHeld):
            status = [] if self._status is None else [Send(peer, self._status)]
            workers = [Send(peer, self._workers)] if self._workers != GpuWorkers() else []
            return [Send(peer, self.listing()), *self._open_calls(peer), *status, *workers]
        if isinstance(frame, Configure):
            self._abandoned.intersection_update(frame.attempts)
        if isinstance(frame, Configure | SetTimeout | WorkerFiles | Dismiss | WorkerWaits):
            return [frame]
        if isinstance(frame, LetGo):
            return [self._let_go()]
        held = self._held.get(frame.attempt)
        if held is None:
            return []
        if isinstance(frame, Answer):
            return [Settle(frame)] if held.calls.pop(frame.call, None) is not None else []
        assert isinstance(frame, Ack)
        if held.state != "exited":
            return []
        del self._held[frame.attempt]
        return [Forget(frame.attempt)]

    def disconnected(self, peer: Peer) -> None:
        """Note that a connection has closed. The attempts keep running."""
        if peer == self._owner:
            self._owner = None

    def _hello(self, peer: Peer, hello: Hello) -> list[Effect]:
        refusal = ""
        if hello.version != VERSION:
            refusal = f"this job supervisor speaks version {VERSION}, not {hello.version}"
        elif self._node_id and hello.node_id != self._node_id:
            refusal = f"this job supervisor serves node {self._node_id}"
        elif hello.incarnation < self._incarnation:
            refusal = f"incarnation {self._incarnation} of this node has connected already"
        if refusal:
            return [Send(peer, Refused(refusal)), Close(peer)]
        effects: list[Effect] = []
        if self._owner is not None and self._owner != peer:
            effects += [
                Send(self._owner, Refused("a newer node process took over")),
                Close(self._owner),
            ]
        self._node_id, self._incarnation, self._owner = hello.node_id, hello.incarnation, peer
        return [*effects, Send(peer, self._welcome)]

    def _let_go(self) -> Abandon:
        """Keep only the attempts that have exited: their logs may not be archived yet."""
        abandoned = tuple(key for key, held in self._held.items() if held.exit is None)
        for key in abandoned:
            del self._held[key]
        self._abandoned.update(abandoned)
        self._status = None
        return Abandon(abandoned)

    def _open_calls(self, peer: Peer) -> list[Effect]:
        return [Send(peer, call) for held in self._held.values() for call in held.calls.values()]

    def _start(self, peer: Peer, start: Start) -> list[Effect]:
        held = self._held.get(start.attempt)
        if held is None:
            return self._register(start)
        if held.exit is not None:
            return [Send(peer, Exited(start.attempt, held.exit))]
        if held.is_left:
            return [self._continue(start.attempt, held, start.launch)]
        return [Send(peer, held.started)] if held.started is not None else []

    def _register(self, start: Start) -> list[Effect]:
        launch = start.launch
        if start.attempt in self._abandoned and launch.pool is not None:
            launch = replace(launch, pool=replace(launch.pool, is_adopted=True))
        self._held[start.attempt] = _Holding(start.fence, "registered")
        return [Register(start.attempt, start.fence), Spawn(start.attempt, launch)]

    def _continue(self, attempt: str, held: _Holding, launch: Launch) -> Effect:
        held.is_left = False
        return Continue(attempt, launch)

    def _kill(self, kill: Kill, now_ms: int) -> list[Effect]:
        held = self._held.get(kill.attempt)
        if held is not None:
            if held.exit is not None:
                return self._tell(Exited(kill.attempt, held.exit))
            left = [self._continue(kill.attempt, held, _NOTHING)] if held.is_left else []
            return [*left, Terminate(kill.attempt, kill.reason, kill.grace_ms)]
        if kill.attempt in self._abandoned:
            return [*self._register(Start(kill.attempt, 0, _NOTHING)), *self._kill(kill, now_ms)]
        self._held[kill.attempt] = _Holding(0, "registered")
        killed = ExitRecord(
            reason="killed",
            detail=_KILLED_UNKNOWN,
            ended_ms=now_ms,
            kill_reason=kill.reason,
        )
        return [Register(kill.attempt, 0), *self.ended(kill.attempt, killed)]

    # -- what the shell says

    def spawned(
        self,
        attempt: str,
        pid: int,
        start_ticks: int,
        now_ms: int,
        container: RunningContainer | None = None,
    ) -> list[Effect]:
        """Note that an attempt's process is running."""
        held = self._held[attempt]
        assert held.state == "registered", "spawned twice"
        held.state, held.waiting = "running", ""
        held.started = Started(attempt, pid, start_ticks, now_ms, container)
        return self._tell(held.started)

    def waits(self, attempt: str, text: str) -> list[Effect]:
        """Note that an attempt is waiting in its pool."""
        held = self._held[attempt]
        if held.state == "exited" or held.waiting == text:
            return []
        held.waiting = text
        return self._tell(Waiting(attempt, text))

    def pool_is(self, status: PoolStatus) -> list[Effect]:
        """The pool has been reached, or has a problem."""
        known, self._status = self._status, status
        return [] if status == known else self._tell(status)

    def keeps(self, workers: GpuWorkers) -> list[Effect]:
        """Note the workers that hold GPUs now."""
        known, self._workers = self._workers, workers
        return [] if workers == known else self._tell(workers)

    def wrote(self, attempt: str, next_seq: int) -> list[Effect]:
        """Note that an attempt's log records below `next_seq` can be read."""
        self._held[attempt].log_seq = next_seq
        return self._tell(Output(attempt, next_seq))

    def called(self, call: Call) -> list[Effect]:
        """Pass an attempt's call to the node, or keep the call until a node connects."""
        held = self._held[call.attempt]
        call = held.calls[call.call] = replace(call, fence=held.fence)
        return self._tell(call)

    def ended(self, attempt: str, exit_record: ExitRecord) -> list[Effect]:
        """Note that all of an attempt's processes have ended, or that it could not be spawned."""
        held = self._held[attempt]
        if held.exit is not None:
            return []
        held.state, held.exit, held.log_seq = "exited", exit_record, exit_record.log_seq
        held.waiting = ""
        held.calls.clear()
        return [Record(attempt, exit_record), *self._tell(Exited(attempt, exit_record))]

    def adopt(self, attempt: str, fence: int, exit_record: ExitRecord | None) -> None:
        """Hold an attempt that an earlier instance held.

        With an exit record, the attempt's processes have ended. Without one, it may still be
        running.
        """
        held = self._held[attempt] = _Holding(fence, "exited" if exit_record else "registered")
        held.is_left = exit_record is None
        if exit_record is not None:
            held.exit, held.log_seq = exit_record, exit_record.log_seq

    def _tell(self, frame: SupervisorFrame) -> list[Effect]:
        return [] if self._owner is None else [Send(self._owner, frame)]
