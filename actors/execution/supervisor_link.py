"""The actor that talks to the job supervisor and mirrors the state of its attempts.

The mirror is the last `Listing` plus all later frames, and is invalid while the link is down. A
slot receives `HeldNow` when its attempt finishes and after every reconnection. It then compares the
store with the job supervisor again, so nothing depends on a single frame. Attempts without a slot
are reported to the node agent in the same way.

The supervisor of a rarely used job type may stay *dormant*: it is not started until the scheduler
wants to claim a job for it, or a slot follows one of its attempts.

It becomes dormant again after `SUPERVISOR_IDLE_S` without attempts. A claim names the supervisor's
instance, and its attempt would be lost if that instance exited. So the link first announces the
supervisor as dormant, and disconnects only when the scheduler confirms that it has no claim under
way. A supervisor without attempts and without a node then exits by itself.

A kill that comes before `Connect` opens the link early, for kills alone: the slots and the agent
learn nothing from it (see `actors/core/job/outages/local_stops.py`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, NamedTuple

import msgspec

from actors import addresses, limits
from actors.core.cluster.heartbeat import ENGINE_AWAY
from actors.core.disk.ports import SupervisorPort
from actors.core.supervisor.supervisor_protocol import (
    Ack,
    Answer,
    Call,
    CgroupMode,
    Dismiss,
    Exited,
    GpuWorkers,
    Held,
    Kill,
    ListHeld,
    Listing,
    NodeFrame,
    Output,
    Refused,
    SetTimeout,
    Start,
    Started,
    Waiting,
    Welcome,
    WorkerFiles,
    WorkerWaits,
)
from actors.execution.worker_counter import WorkerStarted
from actors.model.reports import SlotReport
from actors.runtime import (
    After,
    Context,
    Effect,
    Effects,
    LoopActor,
    Reply,
    Tell,
    handles,
)
from actors.store.wakeups import Grown


class Connect(msgspec.Struct, frozen=True):
    """Connect to the supervisor. Never sent before the node's session is applied."""

    node: str = ""  # whose session that is


class Wake(msgspec.Struct, frozen=True):
    """Start the supervisor if it is dormant."""


class Unclaimed(msgspec.Struct, frozen=True):
    """The scheduler has no claim for the dormant supervisor, and sends `Wake` before the next."""


class _IdleCheck(msgspec.Struct, frozen=True):
    pass


class LinkLost(msgspec.Struct, frozen=True):
    """The port's connection broke."""


class Reach(msgspec.Struct, frozen=True):
    """Whether the supervisor can reach what runs its jobs, such as a container engine."""

    is_reached: bool


class Unreached(msgspec.Struct, frozen=True):
    """To the scheduler: an executor can start nothing, until its claims are allowed again."""

    executor: str
    condition: str = ""  # for the node's heartbeats, if the cause is outside the node


class SupervisorReady(msgspec.Struct, frozen=True):
    """To the agent: the link is up and the mirror is complete, so jobs can be started.

    `unfollowed` are the supervisor's attempts that no slot follows.
    """

    executor: str
    welcome: Welcome
    unfollowed: tuple[Held, ...]


class SupervisorDormant(msgspec.Struct, frozen=True):
    """To the agent: the supervisor holds nothing, and starts when it is needed."""

    executor: str


class UnfollowedExit(msgspec.Struct, frozen=True):
    """To the agent: one of the `unfollowed` attempts has ended."""

    executor: str
    held: Held


class Follow(msgspec.Struct, frozen=True):
    """Send the sender a `HeldNow` of this attempt, now, at its end and on every new link."""

    attempt: str


class ReportStart(msgspec.Struct, frozen=True):
    """Respond with a slot's report, corrected if the attempt has started."""

    attempt: str
    report: SlotReport


class Unfollow(msgspec.Struct, frozen=True):
    """Stop sending `HeldNow` of this attempt."""

    attempt: str


class HeldNow(msgspec.Struct, frozen=True):
    """What this supervisor instance holds of an attempt; None: it does not know it.

    `link` counts the links so far: what was sent on an earlier one may be lost. `epoch` is that
    under which the supervisor holds its pool.
    """

    attempt: str
    held: Held | None
    instance: str
    link: int
    epoch: int = 0


class IdleExit(NamedTuple):
    """How a supervisor without work exits. `release` disconnects from it.

    If it has upkeep to do, it is started again after `upkeep_s`.
    """

    release: Callable[[], None]
    upkeep_s: float | None = None


class SupervisorLink(LoopActor):
    """One for each executor of a node. `is_unused` says whether its supervisor can stay dormant.

    Without `idle_exit`, a supervisor that has started keeps running.
    """

    # More frames than a supervisor queues for a node that doesn't read: past that it hangs up,
    # and the next link begins with a Listing. A frame that was dropped here would be missed.
    mailbox_limit = 400_000
    is_urgent = True

    def __init__(
        self,
        port: SupervisorPort,
        executor: str,
        is_unused: Callable[[], bool],
        idle_exit: IdleExit | None = None,
    ) -> None:
        super().__init__()
        self._is_unused = is_unused
        self._idle_exit = idle_exit
        self._is_dormant = False  # as announced; the link stays ready until that is confirmed
        self._is_reached = True
        self._used_s = 0.0
        self._executor = executor
        self._port = port
        self._welcome: Welcome | None = None
        self._ready = False
        self._links = 0
        self._has_session = False
        self._early_kills: dict[str, Kill] = {}
        self._held: dict[str, Held] = {}
        self._followers: dict[str, str] = {}
        self._started_s: dict[str, float] = {}  # by attempt, until it is acknowledged
        self._unfollowed: set[str] = set()  # reported to the agent, which waits for their exits
        self._has_gpu_workers = False
        self._stays_for_workers = False

    @property
    def is_silent(self) -> bool:
        """Whether the supervisor is needed, but has not listed its attempts yet."""
        return not (self._ready or self._is_dormant)

    @property
    def is_running(self) -> bool:
        """Whether the supervisor has an attempt that has not exited."""
        return any(held.exit is None for held in self._held.values())

    @property
    def cgroups(self) -> CgroupMode | None:
        """The kind of cgroups that the supervisor can use, once it has connected."""
        return self._welcome.cgroup if self._welcome is not None else None

    def held(self, attempt: str) -> Held | None:
        """Return what the supervisor has reported about an attempt, if the mirror has it."""
        return self._held.get(attempt)

    def has_ended(self, attempt: str) -> bool:
        """Return whether the supervisor has reported an attempt's exit."""
        return attempt in self._held and self._held[attempt].exit is not None

    # -- the link

    @handles(Connect)
    def connect(self, message: Connect, context: Context) -> Effects:
        """Open the link, unless the supervisor can stay dormant."""
        self._is_dormant = not (self._followers or self._early_kills) and self._is_unused()
        self._has_session, self._early_kills = True, {}
        if self._is_dormant:
            return [Tell(addresses.AGENT, SupervisorDormant(self._executor))]
        self._port.open()
        return None

    @handles(Wake)
    def wake(self, message: Wake, context: Context) -> Effects:
        """Open the link to a dormant supervisor, which starts it, or keep a link that is open."""
        if not self._is_dormant:
            return None
        self._is_dormant = False
        if self._ready:
            return self._announce()
        self._port.open()
        return None

    @handles(_IdleCheck)
    def check_idle(self, message: _IdleCheck, context: Context) -> Iterator[Effect]:
        """Announce the supervisor as dormant if it has been idle for long enough."""
        if not self._ready:
            return  # the next listing sets the timer again
        left_s = self._used_s + limits.SUPERVISOR_IDLE_S - self.clock.monotonic_s()
        yield After(left_s if left_s > 0 else limits.SUPERVISOR_IDLE_S, message, key="idle")
        if left_s <= 0 and not (self._held or self._followers or self._stays_for_workers):
            self._is_dormant = True
            yield from self._announce()

    @handles(Unclaimed)
    def unclaimed(self, message: Unclaimed, context: Context) -> Iterator[Effect]:
        """Let the supervisor exit, unless it has been woken in the meantime."""
        if self._is_dormant and self._ready and self._idle_exit is not None:
            self._ready = False
            self._idle_exit.release()
            if self._idle_exit.upkeep_s is not None:
                yield After(self._idle_exit.upkeep_s, Wake(), key="idle")

    @handles(LinkLost)
    def link_lost(self, message: LinkLost, context: Context) -> Effects:
        """Forget the mirror and reopen the link. The supervisor keeps running in the meantime."""
        self._ready = self._is_dormant = False
        self._held.clear()
        self._port.open()
        lost = Tell(addresses.SCHEDULER, Unreached(self._executor))
        return [lost, *self._tell_workers(GpuWorkers())]  # the idle workers end with the link

    @handles(Welcome)
    def welcome(self, message: Welcome, context: Context) -> Effects:
        """Ask the supervisor for everything that it holds."""
        self._welcome, self._is_dormant = message, False
        self._port.send(ListHeld())
        return None

    @handles(Refused)
    def refused(self, message: Refused, context: Context) -> Effects:
        """Crash, because a newer process of this node has taken over the supervisor."""
        raise RuntimeError(f"the job supervisor refuses this node process: {message.reason}")

    @handles(Listing)
    def listing(self, message: Listing, context: Context) -> Iterator[Effect]:
        """Complete the mirror, then tell the agent and the slots."""
        if self._welcome is None:
            return  # asked for by an earlier instance of this actor
        self._held = {held.attempt: held for held in message.held}
        self._started_s = {key: at for key, at in self._started_s.items() if key in self._held}
        if self._early_kills:
            self._send_early_kills()
            return
        self._ready = True
        self._links += 1
        self._used_s = self.clock.monotonic_s()
        if self._idle_exit is not None:
            yield After(limits.SUPERVISOR_IDLE_S, _IdleCheck(), key="idle")
        yield self._tell_agent(self._welcome)
        for attempt, follower in self._followers.items():
            yield Tell(follower, self._now(attempt))

    @handles(Reach)
    def reach(self, message: Reach, context: Context) -> Effects:
        """Stop or resume claims, depending on whether the supervisor can start attempts."""
        self._is_reached = message.is_reached
        if message.is_reached:
            return self._announce()
        if self._welcome is None:
            return None  # a machine without an engine is not in trouble
        return [Tell(addresses.SCHEDULER, Unreached(self._executor, ENGINE_AWAY))]

    def _announce(self) -> list[Effect]:
        """Tell the agent that claims are possible, if they are."""
        if not self._is_reached:
            return []
        if self._is_dormant:
            return [Tell(addresses.AGENT, SupervisorDormant(self._executor))]
        return [self._tell_agent(self._welcome)] if self._welcome and self._ready else []

    def _tell_agent(self, welcome: Welcome) -> Effect:
        unfollowed = tuple(held for key, held in self._held.items() if key not in self._followers)
        self._unfollowed = {held.attempt for held in unfollowed if held.exit is None}
        return Tell(addresses.AGENT, SupervisorReady(self._executor, welcome, unfollowed))

    # -- frames of one attempt

    @handles(Started)
    def started(self, message: Started, context: Context) -> Effects:
        """Note that an attempt is running. Its slot doesn't need to know, but asks for a report."""
        self._change(message.attempt, state="running", container=message.container)
        self._started_s[message.attempt] = self.clock.monotonic_s()
        return None

    @handles(ReportStart)
    def report_start(self, message: ReportStart, context: Context) -> Effects:
        """Respond in the place of a slot, which hasn't heard whether its attempt has started."""
        report = message.report
        if (started_s := self._started_s.get(message.attempt)) is not None:
            running_s = round(self.clock.monotonic_s() - started_s, 3)
            report = msgspec.structs.replace(report, phase="running", phase_s=running_s)
        return [Reply(context.reply, report)]

    @handles(Waiting)
    def waiting(self, message: Waiting, context: Context) -> Effects:
        """Tell a slot whether its attempt waits for the files of a new worker."""
        self._change(message.attempt, waiting=message.text)
        if self._ready and (slot := self._followers.get(message.attempt)):
            return [Tell(slot, self._now(message.attempt))]
        return None

    @handles(GpuWorkers)
    def gpu_workers(self, message: GpuWorkers, context: Context) -> Effects:
        """Tell the scheduler which workers hold GPUs."""
        return self._tell_workers(message)

    def _tell_workers(self, listed: GpuWorkers) -> list[Effect]:
        # Without the link, the scheduler would never hear that a worker has freed its GPUs.
        self._stays_for_workers = listed.must_stay or bool(listed.workers)
        had_workers, self._has_gpu_workers = self._has_gpu_workers, bool(listed.workers)
        return [Tell(addresses.SCHEDULER, listed)] if had_workers or listed.workers else []

    @handles(Exited)
    def exited(self, message: Exited, context: Context) -> Iterator[Effect]:
        """Note that an attempt ended."""
        yield Tell(addresses.WAKEUPS, Grown(message.attempt))
        self._change(message.attempt, state="exited", exit=message.exit)
        if message.exit.new_worker is not None:
            started = WorkerStarted(message.attempt, message.exit.new_worker)
            yield Tell(addresses.WORKER_COUNTER, started)
        if not self._ready:
            return
        if message.attempt in self._followers:
            yield Tell(self._followers[message.attempt], self._now(message.attempt))
        if message.attempt in self._unfollowed:
            self._unfollowed.remove(message.attempt)
            yield Tell(addresses.AGENT, UnfollowedExit(self._executor, self._held[message.attempt]))

    @handles(Output)
    def output(self, message: Output, context: Context) -> Effects:
        """Wake the readers of an attempt's log: it has grown."""
        return [Tell(addresses.WAKEUPS, Grown(message.attempt))]

    def _change(self, attempt: str, **fields: Any) -> None:
        known = self._held.get(attempt) or Held(attempt, 0, "registered")
        self._held[attempt] = msgspec.structs.replace(known, is_left=False, **fields)

    def _now(self, attempt: str) -> HeldNow:
        assert self._welcome is not None, "a mirror has an instance"
        held = self._held.get(attempt)
        return HeldNow(attempt, held, self._welcome.instance, self._links)

    @handles(Call)
    def called(self, message: Call, context: Context) -> Effects:
        """Pass a job's call to the API, which responds with an `Answer`."""
        return None if self._early_kills else [Tell(addresses.JOB_CALLS, message)]

    # -- what slots and the agent want

    @handles(Follow)
    def follow(self, message: Follow, context: Context) -> Iterator[Effect]:
        """Tell a slot about this attempt from now on."""
        assert context.sender is not None, "a follower is an actor"
        self._followers[message.attempt] = context.sender
        yield from self.wake(Wake(), context) or ()
        if self._ready:
            yield Tell(context.sender, self._now(message.attempt))

    @handles(Unfollow)
    def unfollow(self, message: Unfollow, context: Context) -> Effects:
        """Stop telling a slot about this attempt."""
        self._followers.pop(message.attempt, None)
        return None

    @handles(Kill)
    def kill(self, message: Kill, context: Context) -> Effects:
        """Pass a kill on, even if the node has had no session since it started."""
        if self._has_session or self._ready:
            return self._send(message)
        self._early_kills[message.attempt] = message
        self._port.open()
        return None

    def _send_early_kills(self) -> None:
        for attempt, kill in self._early_kills.items():
            if attempt in self._held and not self.has_ended(attempt):
                self._port.send(kill)

    @handles(Start, SetTimeout, Answer, WorkerFiles, WorkerWaits, Dismiss)
    def hand_over(self, message: NodeFrame, context: Context) -> Effects:
        """Pass a frame on. If the link loses it, the next link causes it to be sent again."""
        return self._send(message)

    @handles(Ack)
    def acknowledge(self, message: Ack, context: Context) -> Effects:
        """Let the supervisor forget an exited attempt, which nobody follows any more."""
        self._followers.pop(message.attempt, None)
        self._held.pop(message.attempt, None)
        self._started_s.pop(message.attempt, None)
        self._used_s = self.clock.monotonic_s()
        return self._send(message)

    def _send(self, frame: NodeFrame) -> Effects:
        if self._ready:
            self._port.send(frame)
        return None
