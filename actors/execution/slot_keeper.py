"""The part of the scheduler that follows the change feed, and hands attempts to the slot actors.

It tracks the waiting work and the holders of the slots, and tells a slot when to look at its
attempt again. It submits no transaction: `claimer.py` adds the claims.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar, Final

from actors import addresses
from actors.core.cluster.peers import Peers
from actors.core.cluster.pool_lease import attempts_in
from actors.core.placement import (
    takes_slot,
)
from actors.core.python.worker_settings import gpu_worker_kind
from actors.core.scheduling.pending import Pending
from actors.core.scheduling.room import ClaimTurns, Room, Taken
from actors.core.scheduling.slot_table import SlotTable
from actors.core.scheduling.vacancies import Vacancies
from actors.core.scheduling.waiting import WaitingWork, record_of, work_of
from actors.core.store.state import State
from actors.core.store.view import Change
from actors.execution.agent import LookAtSlots
from actors.execution.pool_link import PoolOffered, StartedInPool
from actors.execution.restart_watch import Restarted
from actors.execution.servers import Serve
from actors.execution.slot import Begin, CutOff, Look, MachineStops, SlotFree
from actors.model import keys
from actors.model.gpu import GpuGrant
from actors.model.job import Attempt
from actors.model.keys import Key
from actors.model.spec import JobSpec
from actors.runtime import Context, Effect, Effects, Tell, handles
from actors.store.store_actor import StoreActor

_OF_USUAL_NODES: Final = ("usual", "run", "health")
_HOLDERS: Final = (keys.FILE_SETS, keys.NODES, keys.SESSIONS)  # say whether files can be fetched


class SlotKeeper(StoreActor):
    """Keeps a node's queue and slots in step with the store. A subclass decides what to claim."""

    follows: ClassVar = (
        "job",
        "task",
        "attempt",
        "permit",
        "node",
        "session",
        "fileset",
        "workspace",
        *_OF_USUAL_NODES,
    )

    def __init__(self, state: State, peers: Peers, node: str, held: SlotTable) -> None:
        super().__init__(state)
        self._state = state
        self._node = node
        self._room = Room(state, peers)
        self._turns = ClaimTurns(node)
        self._vacancies = Vacancies()
        self._is_cut_off = False
        self._machine_stops = False
        self._epochs: dict[str, int] = {}  # by pool
        self._held = held
        self._waiting = self._no_work()
        self._has_new_room = False  # an attempt has freed its room since the last decision

    def decide(self) -> Iterator[Effect]:
        """Claim work for the free slots."""
        raise NotImplementedError

    # -- status

    @property
    def queue_depth(self) -> int:
        """The number of attempts that wait for a slot or a permit."""
        return len(self._waiting)

    @property
    def queued(self) -> Iterator[tuple[JobSpec, int]]:
        """A spec of each shape of request that waits for capacity, with its number of attempts."""
        return self._waiting.backlog.shapes()

    @property
    def samples(self) -> Iterator[tuple[str, JobSpec]]:
        """The id and the spec of each kind of job that waits for capacity or for files."""
        return self._waiting.samples()

    @property
    def has_attempts(self) -> bool:
        """Whether a slot is in use, and the node can tell the cluster how its attempt ends."""
        return self._held.is_in_use and not self._is_cut_off

    def ahead_of(self, job_id: str, task_index: int) -> int | None:
        """Return how many entries are ahead of this one, or None unless it awaits its turn."""
        return self._waiting.ahead_of(job_id, task_index)

    def before_new(self, spec: JobSpec) -> int:
        """Return how many would wait for GPUs before a job that is submitted now."""
        now_ms = self.clock.now_ms()
        entry = Pending("", 0, spec.priority, now_ms, now_ms)
        return self._waiting.backlog.before_new(entry, now_ms) if spec.local_gpu else 0

    # -- the feed

    def rescan(self) -> Iterator[Effect]:
        """Read the pending work and the attempts of this node from the state."""
        self._waiting = self._no_work()
        self._room.clear()
        self._waiting.fill(self._state)
        for key, entry in self.view.scan(keys.ATTEMPTS):
            yield from self._hold(key, entry.revision, entry.record)
        yield from self._look_at_all() or ()

    def changed(self, change: Change) -> Iterator[Effect]:
        """Apply one change of the feed."""
        key = change.key
        if keys.is_under(key, keys.JOBS):
            self._waiting.job_changed(key)
            yield from self._look_at_slots(keys.last(key))
        elif keys.is_under(key, keys.ATTEMPTS):
            entry = self.view.get(key)
            self._waiting.watched_changed(key)
            if entry is not None:
                yield from self._hold(key, entry.revision, entry.record)
            elif key in self._held:
                self._vacancies.opened(self._node, change.revision)
                yield Tell(addresses.slot(self._held.slot_of(key)), Look())
            elif node := self._room.free(key):
                self._vacancies.opened(node, change.revision)
        elif keys.is_under(key, keys.TASKS):
            self._waiting.update(key)
            if (task := self.view.get(key)) is not None and task.record.displaced_by:
                yield from self._look_at_slots(work_of(key)[0])
        elif key.startswith("permit/"):
            self._waiting.permit_changed(key.split("/")[1], is_freed=change.deleted)
        else:
            self._waiting.watched_changed(key)
            if key.startswith(keys.NODES):
                self._waiting.nodes_changed()
            if key.startswith(_HOLDERS):
                self._waiting.holders_changed()

    def _no_work(self) -> WaitingWork:
        held = self._held
        return WaitingWork(self.view, self._now_ms, claiming=held, lending=held.offers)

    def _now_ms(self) -> int:
        return self.clock.now_ms()

    # -- slots

    def _hold(self, attempt: Key[Attempt], fence: int, record: Attempt) -> Iterator[Effect]:
        """Give an attempt of this node to its slot, or count what it uses of another node."""
        job_id, index, _ = keys.attempt_parts(attempt)
        spec = self._waiting.wanted(job_id, index)
        taken = taken_by(spec, record.gpus)
        is_mine = bool(self._epochs.get(record.pool)) if record.pool else record.node == self._node
        if not is_mine:
            if taken.pool is None:
                self._room.take(attempt, record.node, taken)
            self._turns.heard(record.node)
        elif attempt in self._held:
            self._held.reserve(attempt, taken)  # it may have freed its GPUs
        if not is_mine or attempt in self._held:
            return
        self._held.free(record_of(self.view, job_id, index))
        slot = self._held.slot_for(record.slot)
        self._held.take(slot, attempt, taken, job_id)
        if self._is_cut_off:  # a slot actor that was added since has not been told
            yield Tell(addresses.slot(slot), CutOff(is_cut_off=True))
        if self._machine_stops:
            yield Tell(addresses.slot(slot), MachineStops())
        yield Tell(addresses.slot(slot), Begin(attempt, fence))
        if keys.attempt_parts(attempt)[2] > 1:
            yield Tell(addresses.RESTART_WATCH, Restarted(attempt))
        if spec.server is not None:
            yield Tell(addresses.SERVERS, Serve(attempt))

    @handles(SlotFree)
    def slot_free(self, message: SlotFree, context: Context) -> Effects:
        """Free a slot whose attempt has been cleaned up."""
        if message.attempt in self._held:  # else it was meant for an earlier instance of this actor
            self._has_new_room |= message.attempt not in self._held.ending
            self._held.free(message.attempt)
        return self._use_new_room(SlotFree)

    def _use_new_room(self, kind: type) -> Iterator[Effect]:
        """Decide once for consecutive messages of a kind that frees room."""
        if self._has_new_room and not self.next_is(kind):
            self._has_new_room = False
            yield from self.decide()

    def _look_at_slots(self, job_id: str) -> Iterator[Effect]:
        """Ask a job's slots to compare again. `changed` notifies a slot whose attempt is gone."""
        for attempt, slot in self._held.attempts_of(job_id).items():
            if self.view.get(attempt) is not None:
                yield Tell(addresses.slot(slot), Look())

    @handles(LookAtSlots)
    def look_at_slots(self, message: LookAtSlots, context: Context) -> Effects:
        """Ask all slots to compare again, because a drain or a cordon has changed."""
        return self._look_at_all()

    def _look_at_all(self) -> Effects:
        held = (slot for slot, holder in enumerate(self._held.holders) if holder)
        return [Tell(addresses.slot(slot), Look()) for slot in held]

    @handles(CutOff)
    def cut_off(self, message: CutOff, context: Context) -> Effects:
        """Note whether the node is cut off, and tell all slots."""
        self._is_cut_off = message.is_cut_off
        slots = (Tell(addresses.slot(slot), message) for slot in range(len(self._held.holders)))
        return [*slots, *self.decide()]

    @handles(MachineStops)
    def machine_stops(self, message: MachineStops, context: Context) -> Effects:
        """Stop claiming for good, and tell all slots."""
        self._machine_stops = True
        return [Tell(addresses.slot(slot), message) for slot in range(len(self._held.holders))]

    @handles(PoolOffered)
    def pool_offered(self, message: PoolOffered, context: Context) -> Iterator[Effect]:
        """Note a pool's limits and state. With a new epoch, adopt the pool's attempts."""
        self._held.offer_pool(message.pool, message.room)
        if message.epoch != self._epochs.get(message.pool):
            self._epochs[message.pool] = message.epoch
            for key, entry in attempts_in(self.view, message.pool).items():
                yield from self._hold(key, entry.revision, entry.record)
        yield from self.decide()

    @handles(StartedInPool)
    def started_in_pool(self, message: StartedInPool, context: Context) -> Effects:
        """Hand over more attempts, since fewer wait in their pool."""
        for attempt in message.attempts:
            self._held.started(attempt)
        return None if self.next_is(StartedInPool) else self.decide()


def taken_by(spec: JobSpec, gpus: tuple[GpuGrant, ...]) -> Taken:
    """Return the room that an attempt or a claim takes."""
    kind = gpu_worker_kind(spec) if gpus else ""
    pool = spec.placement.pool
    has_pool_gpus = pool is not None and spec.gpu is not None
    return Taken(spec.resources, gpus, spec.executor, pool, takes_slot(spec), kind, has_pool_gpus)
