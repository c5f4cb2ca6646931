"""A model of a training whose saved state moves among three nodes, with slow and failing transfers.

The decisions are the product's. A disk holds the number of saved steps. Transactions commit long
after they were decided, and a transfer may outlast the attempt for which it began.

Invariants:
newest  The store names a node that has all saved steps, so no attempt starts with fewer.
kept    That node may not delete them.
"""

from __future__ import annotations

from random import Random

from actors.core import job
from actors.core.cluster import session
from actors.core.job.files import checkpoint, moves
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.spec import Checkpoint
from tests.sim.violation import need
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.resuming import NEWEST, resume

_NODES = (NODE, "n1", "n2")


class Journey(Given):
    def __init__(self, seed: int) -> None:
        super().__init__()
        self.random = Random(seed)
        self.commit(NEWEST)
        for node in _NODES[1:]:
            self.commit(session.open_session(self.state, node, 1, node, self.now))
        self.id = self.creator = self.accept(checkpoint=Checkpoint())
        self.claim(self.id)
        self.steps, self.disks, self.arrivals = 0, dict.fromkeys(_NODES, 0), 0
        self.transfers: list[tuple[moves.Move, str, int]] = []
        self.undecided: list[Txn] = []

    def play(self, steps: int = 150) -> None:
        """Raises ViolationError."""
        acts = [self._claim, self._train, self._stop, self._read, self._install, self._decide]
        weights = [self.random.choice([1, 3]) for _ in acts]
        for _ in range(steps):
            self.random.choices(acts, weights)[0](self.random.choice(_NODES))
            record = self.job(self.id)
            holder = checkpoint.saved_on(self.state, self.id, record, 0, record)
            need(self.disks[holder] == self.steps, "newest", f"{holder} of {self.disks}")
            need(checkpoint.is_kept(self.state, holder, self.creator, 0), "kept", holder)

    def _running(self) -> tuple[str, str]:
        attempts = self.state.scan(keys.ATTEMPTS)
        return next(((key, entry.record.node) for key, entry in attempts), ("", ""))

    def _any_of(self, items):
        return items.pop(self.random.randrange(len(items)))

    def _claim(self, node: str) -> None:
        if self.job(self.id).state == "failed":
            self.id = resume(self, self.id)
        revision = self.state.get(keys.session(node)).revision
        txn = self.try_claim(self.id, node=node, session_revision=revision)
        if not isinstance(txn, job.Wait):
            self.undecided.append(txn)

    def _train(self, _: str) -> None:
        attempt, node = self._running()
        if attempt and not moves.awaited_by(self.state, attempt):
            self.steps += 1
            self.disks[node] += 1

    def _stop(self, _: str) -> None:
        if attempt := self._running()[0]:
            self.finish(attempt, *self.random.choice([("preempted", "drained"), ("failed",)]))

    def _read(self, node: str) -> None:
        if move := moves.move_of(self.state, self.id, 0):
            self.transfers.append((move, self._running()[1] or node, self.disks[move.source]))

    def _install(self, _: str) -> None:
        if self.transfers:
            move, node, steps = self._any_of(self.transfers)
            if txn := moves.arrive(self.state, move, node, self.now):
                self.disks[node] = steps
                self.undecided.append(txn)
                self.arrivals += 1

    def _decide(self, _: str) -> None:
        if self.undecided:
            self.conflicts(self._any_of(self.undecided))
