"""The node agent, which maintains the node's session and decides when the scheduler may claim work.

It also carries out drains and cordons (`actors/core/cluster/node_state.py`), and notices when the
node is cut off. In a cluster, a node opens its session only when it can reach a majority and knows
the cluster's time. A stopping node ends its session as `left`, unless it still has running attempts
(see `docs/internals/job-lifecycle.md`).

At startup, the node makes its incarnation durable, replays the log, writes
`session/<node>` and waits until that is applied. It then connects to the job supervisor, which
lists its attempts, and `/readyz` reports ready. Attempts that the store doesn't know are stopped
with their grace period, and their logs and files are kept. Only then may the scheduler claim work.

The node sends the job supervisor nothing but kills before its session is applied. With a stale
view, it would acknowledge the wrong attempts and start finished ones again.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Iterator, Mapping
from typing import ClassVar, Literal, NamedTuple

import msgspec

from actors import addresses
from actors.core import job
from actors.core.cluster import node_state, session
from actors.core.cluster.peers import Peers
from actors.core.cluster.pool_lease import node_of
from actors.core.job.attempt.launch import late_ending
from actors.core.store.level import raise_level
from actors.core.store.txn import Committed, Conflict, Txn
from actors.core.store.view import Change, View
from actors.core.supervisor.pools.settings import PoolSettings
from actors.core.supervisor.supervisor_protocol import Ack, ExitRecord, Held, Kill
from actors.core.upgrade.gate import is_open
from actors.errors import JobdError
from actors.execution.attempt.attempt_secrets import AttemptSecrets
from actors.execution.results.run_log import Archive, Archived
from actors.execution.slot import CutOff
from actors.execution.supervisor_link import (
    Connect,
    SupervisorDormant,
    SupervisorReady,
    UnfollowedExit,
)
from actors.files.keeper import RunFileTask
from actors.model import keys
from actors.model.node import NodeProfile, NodeRecord
from actors.model.spec import KILL_GRACE_MS, pool_executor
from actors.runtime import (
    After,
    Answered,
    Ask,
    Context,
    Effect,
    Effects,
    Failed,
    Reply,
    ReplyTo,
    Tell,
    handles,
)
from actors.store.replica import SubmitTxn
from actors.store.store_actor import StoreActor

_RETRY_S = 1.0
_STARTING_S = 300.0  # how long after the node its container engine and GPU driver may start
_LONGEST_TIMER_S = 60.0


class ClaimsAllowed(msgspec.Struct, frozen=True):
    """To the scheduler: claim an executor's jobs under this session, for this supervisor.

    `supervisor` is the instance. It is empty for a dormant supervisor, which has to be woken first.
    """

    executor: str
    session: int
    supervisor: str


class ClaimsForbidden(msgspec.Struct, frozen=True):
    """To the scheduler: claim nothing. The session ended, or the node stops."""


class CardsWithheld(msgspec.Struct, frozen=True):
    """To the scheduler: whether an attempt that has no slot may still be using the node's GPUs."""

    are_withheld: bool


class LookAtSlots(msgspec.Struct, frozen=True):
    """To the scheduler: have the slots compare again. A drain or a cordon has changed."""


class RecordChanged(msgspec.Struct, frozen=True):
    """The node has something new to say of itself. Alone, it has no ticks at which to notice."""


class Leave(msgspec.Struct, frozen=True):
    """The node stops. Answered with whether its session has ended as `left`."""


class _DrainIsOver(msgspec.Struct, frozen=True):
    """The deadline of a drain has come."""


class _OpenSession(msgspec.Struct, frozen=True):
    pass


class _Describe(msgspec.Struct, frozen=True):
    pass


class _RaiseLevel(msgspec.Struct, frozen=True):
    pass


class _EndSession(msgspec.Struct, frozen=True):
    pass


class _KeepLog(msgspec.Struct, frozen=True):
    attempt: str
    executor: str


class _KeepFolder(msgspec.Struct, frozen=True):
    held: Held
    executor: str


class _Late(msgspec.Struct, frozen=True):
    """The tag of a late result that is being recorded."""

    held: Held
    executor: str


class _Compared(NamedTuple):
    """A job supervisor that was compared with the store, and its attempts that the agent kills."""

    instance: str
    ending: set[str]


class NodeAgent(StoreActor):
    """One per node. `next_incarnation` returns a number that is durable before it is returned.

    `describe` returns the node's record; its name is the session's name, too. `profile` returns
    what the node offers with the job types that it has been able to run since it started.
    `keep_folder` sees to the files of an attempt that has ended without a slot. `on_level` is
    called whenever the level may have changed.
    """

    follows: ClassVar = ("session", "node", "cluster")

    def __init__(
        self,
        view: View,
        *,
        peers: Peers,
        describe: Callable[[], NodeRecord],
        next_incarnation: Callable[[], int],
        job_types: Collection[str],
        open_secret: Callable[[str], str] = lambda _: "",
        pools: Mapping[str, PoolSettings] = {},
        profile: Callable[[Collection[str]], NodeProfile | None] = lambda _: None,
        keep_folder: Callable[[str, ExitRecord], Awaitable[None]] | None = None,
        on_level: Callable[[], None] = lambda: None,
    ) -> None:
        super().__init__(view)
        self._peers = peers
        self._node = node = peers.node
        self._describe = describe
        self._profile = profile
        self._keep_folder = keep_folder
        self._on_level = on_level
        self._next_incarnation = next_incarnation
        self._incarnation = next_incarnation()
        self._key = keys.session(node)
        self._session = 0
        self._started_s = 0.0
        self._job_types = job_types
        self._open_secret = open_secret
        self._pools = pools
        self._compared: dict[str, _Compared] = {}  # by executor
        self._withholds_cards = False
        self._is_cut_off = False
        self._is_opening = False
        self._is_describing = False
        self._leaving: list[ReplyTo] = []

    @property
    def waits_for(self) -> Literal["", "a majority", "its session", "the job supervisor"]:
        """What the node waits for before it takes work; empty when it waits for nothing."""
        if not self._peers.in_contact:
            return "a majority"
        if not self._session:
            return "its session"
        return "" if "command" in self._compared else "the job supervisor"  # others may never come

    def is_clearing(self, job_type: str) -> bool:
        """Return whether such a job may still be running without a slot, as after a restart."""
        compared = self._compared.get(job_type)
        return job_type in self._job_types if compared is None else bool(compared.ending)

    def on_start(self) -> Iterator[Effect]:
        """Open the session, and follow the feed to see when it ends."""
        self._started_s = self.clock.monotonic_s()
        yield After(_STARTING_S + _RETRY_S, RecordChanged(), key="started")
        yield from super().on_start() or ()
        yield from self._open() or ()

    def _open(self) -> Effects:
        """Put the session and the node's record, at the revisions that this view knows."""
        if not self._peers.in_contact or self._leaving:
            return None  # the failure detector's next tick calls again
        number, now_ms = self._incarnation, self.clock.now_ms()
        if session.is_superseded(self.view, self._node, number):
            raise JobdError(
                f"another process has taken the identity of node {self._node}",
                remedy="two processes run on copies of one data directory: stop one of them",
            )
        record = self._describe()
        txn = session.open_session(
            self.view, self._node, number, record.name, now_ms, record=record
        )
        self._is_opening = True
        submit = SubmitTxn(txn, opens_session=True)
        return [Ask(addresses.REPLICA, submit, _OpenSession(), timeout_s=None)]

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Iterator[Effect]:
        """Continue with the answer of the store or the job log."""
        match message.tag, message.value:
            case _OpenSession(), Committed(revision=revision):
                self._is_opening = False
                self._session = revision
                for executor in (*self._job_types, *map(pool_executor, self._pools)):
                    yield Tell(addresses.supervisor(executor), Connect(self._node))
                yield from self._raise_level()
                yield from self._renew()  # the feed may have shown its end already
            case _OpenSession(), Conflict():
                self._is_opening = False
                yield from self._open() or ()
            case _Describe(), _:
                self._is_describing = False
                yield from self.record_changed(RecordChanged(), context)  # as it may have meanwhile
            case _EndSession(), value:
                yield from self._left(isinstance(value, Committed))
            case _Late(held=held, executor=executor), Committed():
                yield self._keep(held, executor)
            case _Late(held=held, executor=executor), _:
                yield self._discard(held, executor, tells=True)
            case _KeepFolder(held=held, executor=executor), _:
                yield _kept(_KeepLog(held.attempt, executor))
            case _KeepLog(attempt=attempt, executor=executor), Archived():
                yield Tell(addresses.supervisor(executor), Ack(attempt))

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Effects:
        """Try again in a moment: the disk is full, for instance."""
        match message.tag:
            case _Describe():
                self._is_describing = False
                return [After(_RETRY_S, RecordChanged(), key="describe")]
            case _EndSession():
                return self._left(False)
        return [After(_RETRY_S, message.tag, key=message.tag)]

    @handles(_OpenSession)
    def open_again(self, message: _OpenSession, context: Context) -> Effects:
        """Try again."""
        self._is_opening = False
        return self._open()

    # -- the job supervisor

    @handles(SupervisorReady)
    def supervisor_ready(self, message: SupervisorReady, context: Context) -> Iterator[Effect]:
        """Clear away the attempts that have neither a slot nor a record, then allow claims."""
        if not self._session:
            return  # it comes again on the link of the next session
        executor = message.executor
        is_first = executor not in self._compared
        compared = self._compared[executor] = _Compared(message.welcome.instance, set())
        for held in message.unfollowed:
            key = held.attempt
            entry = self.view.get(key) if keys.is_under(key, keys.ATTEMPTS) else None
            if entry is not None and node_of(self.view, entry.record) == self._node:
                continue  # its slot is about to follow it
            if held.exit is None and entry is not None and entry.record.pool:
                continue  # the pool has just changed hands, and the link is about to let go
            if held.exit is None:
                compared.ending.add(held.attempt)
                yield Tell(addresses.supervisor(executor), self._kill(held.attempt))
            else:
                yield self._discard(held, executor, tells=is_first)
        yield from self._allow_claims(executor)

    @handles(SupervisorDormant)
    def supervisor_dormant(self, message: SupervisorDormant, context: Context) -> Effects:
        """Offer an executor whose supervisor has nothing to compare with the store."""
        self._compared[message.executor] = _Compared("", set())
        return self._allow_claims(message.executor)

    @handles(UnfollowedExit)
    def unfollowed_exit(self, message: UnfollowedExit, context: Context) -> Iterator[Effect]:
        """Discard an attempt that this actor has killed; allow claims after the last of them."""
        compared = self._compared.get(message.executor)
        if compared is not None and message.held.attempt in compared.ending:
            compared.ending.remove(message.held.attempt)
            yield self._discard(message.held, message.executor, tells=True)
            yield from self._allow_claims(message.executor)

    def _allow_claims(self, executor: str) -> Iterator[Effect]:
        """Allow claims unless an attempt is still ending: no slot accounts for its resources.

        Jobs of other types may start meanwhile, but not on the GPUs.
        """
        ending = (attempt for each in self._compared.values() for attempt in each.ending)
        if any(map(self._may_use_cards, ending)) != self._withholds_cards:
            self._withholds_cards = not self._withholds_cards
            yield Tell(addresses.SCHEDULER, CardsWithheld(self._withholds_cards))
        compared = self._compared[executor]
        if self._session and not compared.ending:
            allowed = ClaimsAllowed(executor, self._session, compared.instance)
            yield Tell(addresses.SCHEDULER, allowed)
            if not self._is_cut_off:
                yield from self._put_record()  # the node may be gone before the next tick

    def _may_use_cards(self, attempt: str) -> bool:
        spec = self.view.get(keys.spec(keys.attempt_parts(attempt)[0]))
        return spec is None or spec.record.local_gpu is not None

    def _kill(self, attempt: str) -> Kill:
        """Return a kill with the job's grace, or the default grace if the job was evicted."""
        spec = self.view.get(keys.spec(keys.attempt_parts(attempt)[0]))
        grace_ms = spec.record.kill_grace_ms if spec is not None else KILL_GRACE_MS
        return Kill(attempt, "superseded", grace_ms)

    def _discard(self, held: Held, executor: str, *, tells: bool) -> Effect:
        """Keep the folder and the log of an ended attempt, then let its supervisor forget it.

        Its slot may not have got that far before the node stopped, or the other nodes have given
        the attempt up. The log is kept even if the store no longer has the job, since the history
        may have it. `tells` says whether to record a late result first.
        """
        if self.view.get(held.attempt) is not None:  # in a pool whose new holder has to finish it
            return After(_RETRY_S, _Late(held, executor), key=held.attempt)
        txn = self._late_result(held) if tells else None
        if txn is None:
            return self._keep(held, executor)
        return Ask(addresses.REPLICA, SubmitTxn(txn), _Late(held, executor), timeout_s=None)

    def _keep(self, held: Held, executor: str) -> Ask:
        keep_folder, exit_ = self._keep_folder, held.exit
        if keep_folder is None or exit_ is None:
            return _kept(_KeepLog(held.attempt, executor))
        task = RunFileTask(f"{held.attempt}/folder", lambda _: keep_folder(held.attempt, exit_))
        return Ask(addresses.FILES, task, _KeepFolder(held, executor), timeout_s=None)

    def _late_result(self, held: Held) -> Txn | None:
        late, now_ms = late_ending(held.exit), self.clock.now_ms()
        spec = self.view.get(keys.spec(keys.attempt_parts(held.attempt)[0]))
        if late is None:
            return None
        if spec is not None:
            secrets = AttemptSecrets(self.view, held.attempt, spec.record, self._open_secret)
            late = secrets.masked(late, held.exit)
        return job.superseded(self.view, held.attempt, late, node=self._node, now_ms=now_ms)

    @handles(_Late)
    def tell_late_result(self, message: _Late, context: Context) -> Effects:
        """Try again."""
        return [self._discard(message.held, message.executor, tells=True)]

    @handles(_KeepFolder)
    def keep_folder_again(self, message: _KeepFolder, context: Context) -> Effects:
        """Try again."""
        return [self._keep(message.held, message.executor)]

    @handles(_KeepLog)
    def keep_log(self, message: _KeepLog, context: Context) -> Effects:
        """Try again."""
        return [_kept(message)]

    # -- the session's end

    def rescan(self) -> Iterator[Effect]:
        """Renew the session if it has ended, and carry out a drain."""
        self._on_level()
        yield from self._renew()
        yield from self._drain()

    def changed(self, change: Change) -> Effects:
        """Renew the session if it has ended, raise the level, and carry out a drain."""
        if change.key == self._key:
            return self._renew()
        if change.key == keys.node(self._node):
            return self._drain()
        if change.key.startswith((keys.SESSIONS, keys.NODES)):
            return self._raise_level()  # this node may be alone now, and get no ticks
        if change.key == keys.LEVEL:
            self._on_level()
            return [Tell(self.address, RecordChanged())]  # the record may have more fields now
        return None

    def _renew(self) -> Iterator[Effect]:
        """Replace a session that has ended; its attempts go on, as their fences still hold."""
        entry = self.view.get(self._key)
        if not self._session or (entry is not None and entry.revision == self._session):
            return
        if self._leaving:
            return
        self._session = 0
        self._incarnation = self._next_incarnation()
        yield Tell(addresses.SCHEDULER, ClaimsForbidden())
        yield from self._open() or ()

    def decide(self) -> Effects:
        """Nothing else is decided here."""
        return None

    # -- what all nodes read

    def _raise_level(self) -> Iterator[Effect]:
        """Raise the cluster's level to what all its nodes can read; only the leader does."""
        if self._session and self._peers.leader() == self._node:
            txn = raise_level(self.view, self._peers.voters(), self.clock.now_ms())
            if txn is not None:
                yield Ask(addresses.REPLICA, SubmitTxn(txn), _RaiseLevel(), timeout_s=None)

    @handles(_RaiseLevel)
    def raise_level_again(self, message: _RaiseLevel, context: Context) -> Effects:
        """Try again."""
        return self._raise_level()

    # -- drain and isolation

    def _drain(self) -> Iterator[Effect]:
        """Have the slots end what a drain ends now, and again at its deadline."""
        entry = self.view.get(keys.node(self._node))
        if entry is None:
            return
        yield Tell(addresses.SCHEDULER, LookAtSlots())
        ahead_ms = entry.record.drain_by_ms - self.clock.now_ms()
        if entry.record.drain and ahead_ms > 0:
            # The wall clock may step: look again at least this often.
            yield After(min(ahead_ms / 1000, _LONGEST_TIMER_S), _DrainIsOver(), key="drain")

    @handles(_DrainIsOver)
    def drain_is_over(self, message: _DrainIsOver, context: Context) -> Effects:
        """End what still runs."""
        return self._drain()

    @handles(CutOff)
    def cut_off(self, message: CutOff, context: Context) -> Iterator[Effect]:
        """Pass a change on to the scheduler and the slots; sent by the detector at each tick.

        A node that is cut off starts nothing, and ends the jobs with `on_isolation: stop`.
        """
        if message.is_cut_off != self._is_cut_off:
            self._is_cut_off = message.is_cut_off
            yield Tell(addresses.SCHEDULER, message)
        if message.is_cut_off or self._is_opening:
            return
        if self._session:
            yield from self.record_changed(RecordChanged(), context)
        else:
            yield from self._open() or ()

    @handles(RecordChanged)
    def record_changed(self, message: RecordChanged, context: Context) -> Iterator[Effect]:
        """Store the node's record, and raise the level as far as the stored records allow."""
        if self._session and not self._is_cut_off:
            yield from self._put_record()
            yield from self._raise_level()

    def _put_record(self) -> Iterator[Effect]:
        """Put the node's record if it has changed, most often by its addresses.

        A node that is still starting, or whose gate is closed, keeps its previous profile.
        """
        said, now_ms = self._describe(), self.clock.now_ms()
        if "command" in self._compared and is_open(self.view):
            job_types = [each for each in self._compared if each in self._job_types]
            if (profile := self._profile(job_types)) is not None:
                places = {name: pool.place for name, pool in self._pools.items()}
                is_worker = self._peers.is_worker()
                profile = msgspec.structs.replace(profile, pools=places, has_no_vote=is_worker)
                if self.clock.monotonic_s() - self._started_s < _STARTING_S:
                    profile = node_state.starting_profile(self.view, self._node, profile)
            said = msgspec.structs.replace(said, profile=profile)
        txn = node_state.describe(self.view, self._node, said, now_ms=now_ms)
        if txn is not None and not self._is_describing:
            self._is_describing = True
            yield Ask(addresses.REPLICA, SubmitTxn(txn), _Describe(), timeout_s=None)

    # -- the end

    @handles(Leave)
    def leave(self, message: Leave, context: Context) -> Iterator[Effect]:
        """End the session, unless the node is alone or attempts of it still run."""
        assert context.reply is not None, "Leave is an ask"
        self._leaving.append(context.reply)
        yield Tell(addresses.SCHEDULER, ClaimsForbidden())
        txn = session.end_session(self.view, self._node, "left", self.clock.now_ms())
        is_alone = self._peers.voters() == (self._node,)
        if txn is None or not self._session or is_alone or self._has_attempts():
            yield from self._left(False)
        else:
            yield Ask(addresses.REPLICA, SubmitTxn(txn), _EndSession(), timeout_s=None)

    def _has_attempts(self) -> bool:
        return node_state.running_on(self.view, self._node) > 0

    def _left(self, has_left: bool) -> Iterator[Effect]:
        for reply in self._leaving:
            yield Reply(reply, has_left)


def _kept(message: _KeepLog) -> Ask:
    return Ask(addresses.RUN_LOG, Archive(message.attempt), message, timeout_s=None)
