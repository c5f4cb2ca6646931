"""Follow the change feed for the scheduler, and hand this node's attempts to the slot actors.

The dispatcher keeps the waiting work, the holders of the slots and the attempts of other nodes in
step with the store. It also tells a slot when to look at its attempt again. It claims nothing.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from actors import addresses
from actors.core.cluster.pool_lease import attempts_in
from actors.core.scheduling.room import ClaimTurns, Room, taken_by
from actors.core.scheduling.slot_table import SlotTable
from actors.core.scheduling.vacancies import Vacancies
from actors.core.scheduling.waiting import WaitingWork, record_of, work_of
from actors.core.store.state import State
from actors.core.store.view import Change
from actors.execution.restart_watch import Restarted
from actors.execution.scheduling.readiness import Readiness
from actors.execution.servers import Serve
from actors.execution.slot import Begin, CutOff, Look, MachineStops
from actors.model import keys
from actors.model.job import Attempt
from actors.model.keys import Key
from actors.runtime import Effect, Tell

FOLLOWED_KINDS: Final = (
    "job",
    "task",
    "attempt",
    "permit",
    "node",
    "session",
    "fileset",
    "workspace",
    "place",
    "usual",
    "volume",
)
_HOLDERS: Final = (keys.FILE_SETS, keys.NODES, keys.SESSIONS)  # say whether files can be fetched


class Dispatcher:
    """Writes what the feed shows to `slots`, `waiting`, `others`, `turns` and `vacancies`."""

    def __init__(
        self,
        state: State,
        node: str,
        readiness: Readiness,
        slots: SlotTable,
        waiting: WaitingWork,
        others: Room,
        turns: ClaimTurns,
        vacancies: Vacancies,
    ) -> None:
        self._state = state
        self._node = node
        self._readiness = readiness
        self._slots = slots
        self._waiting = waiting
        self._others = others
        self._turns = turns
        self._vacancies = vacancies

    # -- the feed

    def rescan(self) -> Iterator[Effect]:
        """Read the pending work and the attempts from the state."""
        self._waiting.clear()
        self._others.clear()
        self._waiting.fill(self._state)
        for key, entry in self._state.scan(keys.ATTEMPTS):
            yield from self._hold(key, entry.revision, entry.record)
        yield from self.look_at_all()

    def changed(self, change: Change) -> Iterator[Effect]:
        """Apply one change of the feed."""
        key = change.key
        if keys.is_under(key, keys.JOBS):
            self._waiting.job_changed(key)
            yield from self._look_at_job(keys.last(key))
        elif keys.is_under(key, keys.ATTEMPTS):
            entry = self._state.get(key)
            self._waiting.watched_changed(key)
            if entry is not None:
                yield from self._hold(key, entry.revision, entry.record)
            elif key in self._slots:
                self._vacancies.opened(self._node, change.revision)
                yield Tell(addresses.slot(self._slots.slot_of(key)), Look())
            elif node := self._others.free(key):
                self._vacancies.opened(node, change.revision)
        elif keys.is_under(key, keys.TASKS):
            self._waiting.update(key)
            if (task := self._state.get(key)) is not None and task.record.displaced_by:
                yield from self._look_at_job(work_of(key)[0])
        elif key.startswith("permit/"):
            self._waiting.permit_changed(key.split("/")[1], is_freed=change.deleted)
        else:
            self._waiting.watched_changed(key)
            if key.startswith(keys.NODES):
                self._waiting.nodes_changed()
            if key.startswith(_HOLDERS):
                self._waiting.holders_changed()

    def adopt(self, pool: str, epoch: int) -> Iterator[Effect]:
        """Take over a pool's attempts, if the node holds the pool under a new epoch."""
        if epoch != self._readiness.epochs.get(pool):
            self._readiness.epochs[pool] = epoch
            for key, entry in attempts_in(self._state, pool).items():
                yield from self._hold(key, entry.revision, entry.record)

    def _hold(self, attempt: Key[Attempt], fence: int, record: Attempt) -> Iterator[Effect]:
        """Give an attempt of this node to its slot, or count what it uses of another node."""
        job_id, index, number = keys.attempt_parts(attempt)
        spec = self._waiting.wanted(job_id, index)
        taken = taken_by(spec, record.gpus)
        epochs = self._readiness.epochs
        is_mine = bool(epochs.get(record.pool)) if record.pool else record.node == self._node
        if not is_mine:
            if taken.pool is None:
                self._others.take(attempt, record.node, taken)
            self._turns.heard(record.node)
            return
        if attempt in self._slots:
            self._slots.reserve(attempt, taken)  # it may have freed its GPUs
            return
        self._slots.free(record_of(self._state, job_id, index))  # the claim's reservation
        slot = self._slots.slot_for(record.slot)
        self._slots.take(slot, attempt, taken, job_id)
        if self._readiness.is_cut_off:  # a slot actor that was added since has not been told
            yield Tell(addresses.slot(slot), CutOff(is_cut_off=True))
        if self._readiness.is_shutting_down:
            yield Tell(addresses.slot(slot), MachineStops())
        yield Tell(addresses.slot(slot), Begin(attempt, fence))
        if number > 1:
            yield Tell(addresses.RESTART_WATCH, Restarted(attempt))
        if spec.server is not None:
            yield Tell(addresses.SERVERS, Serve(attempt))

    # -- messages to the slots

    def tell_all(self, message: CutOff | MachineStops) -> list[Effect]:
        """Pass a message on to every slot actor."""
        return [Tell(addresses.slot(slot), message) for slot in range(len(self._slots.holders))]

    def look_at_all(self) -> list[Effect]:
        """Ask the slots that are in use to compare their attempts with the store again."""
        used = (slot for slot, holder in enumerate(self._slots.holders) if holder)
        return [Tell(addresses.slot(slot), Look()) for slot in used]

    def look_at_gpu_holders(self) -> list[Effect]:
        """Ask the slots with GPUs whether they must yield them."""
        holders = (key for key, taken in self._slots.taken.items() if taken.gpus)
        return [Tell(addresses.slot(self._slots.slot_of(key)), Look()) for key in holders]

    def _look_at_job(self, job_id: str) -> Iterator[Effect]:
        """Ask a job's slots to compare again. `changed` notifies a slot whose attempt is gone."""
        for attempt, slot in self._slots.attempts_of(job_id).items():
            if self._state.get(attempt) is not None:
                yield Tell(addresses.slot(slot), Look())
