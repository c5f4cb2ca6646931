"""The link to the job supervisor of a pool. It offers the pool to the scheduler.

Rules:
1. The supervisor gets `Configure` or `LetGo` before any other frame of a link, and `Configure`
   again whenever the epoch or a credential has changed.
2. The pool is offered only while this node holds it. With a problem it is still offered, so that
   users see the problem, but it gets no new attempts. Its running attempts are kept.
3. The epoch is read from the pool's lease, and only once the node's session is applied. With an
   older view, the supervisor could let go of a pool that the node still holds.
4. After a change of the epoch, the mirror is invalid until the supervisor has listed its attempts.
5. A supervisor that is too old only finishes its attempts, and the next link then replaces it.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable, Iterator
from typing import Final

import msgspec
from msgspec.structs import replace

from actors import addresses
from actors.core.cluster.pool_lease import attempts_in, held_epoch
from actors.core.disk.ports import SupervisorPort
from actors.core.placement import PoolRoom
from actors.core.spec.quantity import size
from actors.core.store.view import View
from actors.core.supervisor.launch import SecretValues
from actors.core.supervisor.pools.settings import PoolSettings
from actors.core.supervisor.supervisor_protocol import (
    Ack,
    Configure,
    LetGo,
    ListHeld,
    Listing,
    PoolStatus,
    Started,
    Waiting,
    Welcome,
)
from actors.errors import JobdError
from actors.execution.supervisor_link import (
    Connect,
    Follow,
    HeldNow,
    LinkLost,
    SupervisorLink,
    Unreached,
)
from actors.model.resources import Resources
from actors.model.spec import pool_executor
from actors.runtime import Context, Effect, Effects, Tell, handles
from actors.store.replica_messages import Nudge, Subscribe

_log: Final = logging.getLogger(__name__)
_PROGRAMS_IN_PODS: Final = 13  # the first schema whose job supervisors run commands on Kubernetes
_OLD_SUPERVISOR: Final = (
    "its job supervisor is from an old release; JobD replaces it once the pool's jobs have ended"
)


class PoolOffered(msgspec.Struct, frozen=True):
    """To the scheduler: the pool's limits and state, or None if this node doesn't hold it."""

    pool: str
    room: PoolRoom | None
    epoch: int = 0


class StartedInPool(msgspec.Struct, frozen=True):
    """To the scheduler: these attempts no longer wait in their pool."""

    attempts: tuple[str, ...]


class PoolLink(SupervisorLink):
    """One for each pool in the node's configuration. `cluster` returns the cluster's id."""

    def __init__(
        self,
        port: SupervisorPort,
        view: View,
        *,
        name: str,
        settings: PoolSettings,
        cluster: Callable[[], str],
        open_secret: Callable[[str], str],
    ) -> None:
        super().__init__(port, pool_executor(name), is_unused=lambda: False)
        self._view = view
        self._node = ""
        self._name = name
        self._settings = settings
        self._cluster = cluster
        self._open_secret = open_secret
        self._epoch: int | None = None  # until the node knows whether it holds the pool
        self._listings_due = 0
        self._is_linked = False
        self._configured: tuple[int, SecretValues] | None = None  # as sent on this link
        self._secret_problem = ""
        self._status: PoolStatus | None = None
        self._offered: PoolOffered | None = None

    @property
    def problem(self) -> str:
        """The code of the problem that keeps the pool from taking attempts, or an empty text."""
        return self._room().problem

    @property
    def is_handing_over(self) -> bool:
        """Whether the pool has neither started one of the attempts nor said why it waits."""
        return any(self.waits_for(attempt) == "" for attempt in self._followers)

    @property
    def standby_pid(self) -> int | None:
        """The idle supervisor's process id, while this node doesn't hold the pool."""
        is_idle = self._ready and not (self._epoch or self._held or self._followers)
        return self._welcome.pid if self._welcome is not None and is_idle else None

    def waits_for(self, attempt: str) -> str | None:
        """Return what an attempt waits for in the pool, or None if it runs or has ended."""
        held = self._held.get(attempt)
        if held is None:
            return ""
        if held.state == "running":  # it waits again if the pool has lost it
            return held.waiting or None
        return held.waiting if held.state == "registered" else None

    # -- holding the pool

    def on_start(self) -> Effects:
        """Follow the leases, and the secrets: a credential may be replaced at any time."""
        kinds = ("pool", "secret", "sealkey") if self._settings.secrets else ("pool",)
        return [Tell(addresses.REPLICA, Subscribe(kinds))]

    @handles(Connect)
    def connect(self, message: Connect, context: Context) -> Effects:
        """Open the link."""
        self._has_session = True
        self._node = message.node
        self._port.open()
        return self._read_lease()

    def _read_lease(self) -> Iterator[Effect]:
        """Take the pool or let go of it, then compare the supervisor with the store again."""
        epoch = held_epoch(self._view, self._name, self._node, self._settings.place)
        if epoch == self._epoch:
            return
        self._epoch, self._status, self._ready = epoch, None, False
        yield Tell(addresses.SCHEDULER, Unreached(self._executor))
        if self._is_linked:
            self._instruct()
            self._listings_due += 1
            self._port.send(ListHeld())
        yield from self._offer()

    @handles(Welcome)
    def welcome(self, message: Welcome, context: Context) -> Iterator[Effect]:
        """Tell the supervisor whether it holds the pool, then ask for its attempts."""
        self._is_linked, self._configured, self._status = True, None, None
        self._listings_due = 0
        if self._epoch is not None:
            self._instruct()
            self._listings_due = 1
            yield from super().welcome(message, context) or ()
            yield from self._offer()

    @handles(LinkLost)
    def link_lost(self, message: LinkLost, context: Context) -> Iterator[Effect]:
        """Forget the pool's status with the mirror."""
        self._is_linked, self._status = False, None
        yield from super().link_lost(message, context) or ()
        yield from self._offer()

    @handles(Nudge)
    def store_changed(self, message: Nudge, context: Context) -> Iterator[Effect]:
        """Give the supervisor the epoch and the credentials if it has other ones."""
        if self._epoch is not None:
            yield from self._read_lease()
        if self._is_linked and self._epoch:
            self._instruct()
            yield from self._offer()

    def _instruct(self) -> None:
        if not self._epoch:
            self._configured = None
            self._port.send(LetGo())
            return
        try:
            values = {name: self._open_secret(name) for name in self._settings.secrets}
        except JobdError as error:
            remedy = f"; remedy: {error.remedy}" if error.remedy else ""
            self._secret_problem = f"its credential can't be read: {error.message}{remedy}"
            return
        self._secret_problem = ""
        if self._configured != (wanted := (self._epoch, SecretValues(values))):
            self._configured = wanted
            configure = Configure(
                cluster=self._cluster(),
                pool=self._name,
                settings=self._settings,
                credentials=wanted[1],
                epoch=self._epoch,
                attempts=tuple(attempts_in(self._view, self._name)),
            )
            self._port.send(configure)

    def _now(self, attempt: str) -> HeldNow:
        return replace(super()._now(attempt), epoch=self._epoch or 0)

    # -- the offer

    @handles(PoolStatus)
    def status(self, message: PoolStatus, context: Context) -> Effects:
        """Note whether the pool can be used."""
        self._status = message
        return self._offer()

    def _offer(self) -> Iterator[Effect]:
        offered = PoolOffered(self._name, self._room() if self._epoch else None, self._epoch or 0)
        if offered != self._offered:
            self._log_change(offered.room)
            self._offered = offered
            yield Tell(addresses.SCHEDULER, offered)

    def _log_change(self, room: PoolRoom | None) -> None:
        if room is None or room.problem == "connecting":
            return
        if room.problem:
            _log.warning("pool %s takes no new attempts: %s", self._name, room.detail)
        else:
            _log.info("pool %s is ready", self._name)

    def _room(self) -> PoolRoom:
        settings, largest, status = self._settings, self._settings.largest, self._status
        is_older = self._welcome is not None and self._welcome.schema < _PROGRAMS_IN_PODS
        room = PoolRoom(
            kind=settings.kind,
            slots=settings.slots,
            ahead=settings.ahead,
            largest=Resources(round((largest.cpu or 0) * 1000), size(largest.memory or "") or 0),
            largest_gpus=largest.gpu,
            needs_images=settings.kind == "kubernetes" and is_older,
        )
        if self._secret_problem:
            return replace(room, problem="secret", detail=self._secret_problem)
        if self._is_finishing:
            return replace(room, problem="unusable", detail=_OLD_SUPERVISOR)
        if status is None:
            return replace(room, problem="connecting", detail="its holder is connecting to it")
        return replace(room, problem=status.problem, detail=status.detail, version=status.version)

    @property
    def _is_finishing(self) -> bool:
        return self._welcome is not None and not self._welcome.may_start_attempts

    @handles(Ack)
    def acknowledge(self, message: Ack, context: Context) -> Effects:
        """Let the supervisor forget an attempt, and replace one that has only had to finish."""
        super().acknowledge(message, context)
        if self._is_finishing and self._ready and not self._held:
            return self.link_lost(LinkLost(), context)
        return None

    # -- attempts that wait

    @handles(Waiting)
    def waiting(self, message: Waiting, context: Context) -> Effects:
        """Note what an attempt waits for."""
        self._change(message.attempt, waiting=message.text)
        return None

    @handles(Started)
    def started(self, message: Started, context: Context) -> Effects:
        """Note that an attempt runs, which makes room for another to wait."""
        super().started(message, context)
        self._change(message.attempt, waiting="")
        return self._tell_started([message.attempt])

    @handles(Listing)
    def listing(self, message: Listing, context: Context) -> Iterator[Effect]:
        """Complete the mirror, and tell the scheduler which attempts have started."""
        self._listings_due = max(self._listings_due - 1, 0)
        if self._listings_due:
            return  # it is from before the last change of the epoch
        yield from super().listing(message, context)
        yield from self._tell_started(self._followers)

    @handles(Follow)
    def follow(self, message: Follow, context: Context) -> Iterator[Effect]:
        """Tell a slot about this attempt from now on, and the scheduler if it has started."""
        yield from super().follow(message, context)
        yield from self._tell_started([message.attempt])

    def _tell_started(self, attempts: Iterable[str]) -> Iterator[Effect]:
        if started := tuple([each for each in attempts if self.waits_for(each) is None]):
            yield Tell(addresses.SCHEDULER, StartedInPool(started))
