"""The pipeline run: the actor that starts and stops the steps of one run, and finishes the run.

The nodes that vote on the store's transactions are *voters*. Each has this actor for every open
run, at `/run/<id>`. A hash of the run's key makes one live voter the run's *owner node*. Its actor
decides at once, and the others decide only if the run makes no progress (see `entity.py`).

Each decision is a transaction from `actors/core/dag`, so a step starts only once, even if two nodes
decide. The actor runs nothing itself: it creates a step's job, which a scheduler claims like any
other job. It only caches the store, so after a restart it reads the steps again and continues.

If a step fails, the steps that need it are `omitted`. The other steps and `finally` still run, and
then the run fails. `continue_on_failure` and `depends` change this (`actors/core/dag/graph.py`).

It takes:
- `Advance` from `/runs` (`runs.py`) when the run or a step changes, a job ends or a timer is due.
- `ExtendTxn` from a slot on a single node, or `HandOver` from a slot in a cluster. Both carry the
  *finish*, the transaction that ends a step's job, and the actor adds its next decision to it. That
  only saves commits: a finish that goes straight to the replica leads to `Advance`.
- `Reconsider` from `/runs`, which periodically checks that no change was missed.
- `Report` from anyone who wants to know the open steps.

It sends:
- `SubmitTxn` to the replica, with a decision.
- `ExtendTxn` or `HandOver` to the scheduler instead, if that may add the claim of a new job.
- `Repaired` to `/runs` if `Reconsider` found something to do.

For example, a single node runs a pipeline whose step `test` needs `build`:

1. The actor starts, finds that `build` is ready, and submits the transaction that creates its job.
2. The job succeeds, and its slot sends the finish in an `ExtendTxn`.
3. The actor adds the end of `build` and the job of `test`, and the scheduler adds that job's claim.
   The replica commits all of this as one transaction.
4. When the job of `test` ends in the same way, no step is open, so the actor finishes the run.
"""

from __future__ import annotations

from collections.abc import Iterator

import msgspec

from actors import addresses
from actors.controllers.entity import Entity
from actors.core import dag, hand_over
from actors.core.cluster.node_state import is_alone
from actors.core.ownership.homes import Homes
from actors.core.records import buckets
from actors.core.store.extension import ViewAfter
from actors.core.store.txn import Txn
from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.reports import OpenStep, Report, RunReport, Undecided
from actors.model.run import STEP_TERMINAL, Step
from actors.runtime import After, Ask, Context, Effect, Effects, PassOn, Reply, Tell, handles
from actors.store.replica_messages import ExtendTxn, HandOver, SubmitTxn


class Reconsider(msgspec.Struct, frozen=True):
    """Read the run anew, and decide. The sender has passed on all changes up to `revision`."""

    revision: int


class Repaired(msgspec.Struct, frozen=True):
    """To `/runs`, which counts these: `Reconsider` found a decision that had been missed."""


class _GiveUp(msgspec.Struct, frozen=True):
    """A timer: the `HandOver` to the scheduler may have been lost."""


class PipelineRun(Entity[Step]):
    """Advances one open run on one voter, at `/run/<id>`."""

    grows = True

    def __init__(self, view: View, run_id: str, homes: Homes) -> None:
        super().__init__(view, homes, keys.run(run_id), keys.steps_of(run_id))
        self._run_id = run_id
        self._handed_on: list[str] = []  # the attempts that the pending hand-over ends

    def read(self) -> None:
        """Read the run's steps from the store."""
        self._standing = dag.standing_of(self.view, self._run_id)

    def update(self, key: str, entry: Entry[Step]) -> None:
        """Update the cached state of a step."""
        self._standing.take(key, entry)

    def next(self, now_ms: int) -> Txn | None:
        """Return the next transaction of the run."""
        return self._advance(self.view, now_ms)

    def _advance(self, view: View, now_ms: int) -> Txn | None:
        return dag.advance(
            view, self._run_id, now_ms=now_ms, new_id=self._new_id, standing=self._standing
        )

    def submit(self, txn: Txn) -> Effect:
        """Submit a decision. On a single node, let the scheduler add the claim of its new job."""
        if not is_alone(self.view):
            return super().submit(txn)
        return Ask(addresses.SCHEDULER, ExtendTxn(txn, grows=self.grows), None, timeout_s=None)

    @handles(ExtendTxn)
    def extend_txn(self, message: ExtendTxn, context: Context) -> Effects:
        """Add the next decision to a job's finish, unless another decision is pending."""
        both = self._extend(message.txn)
        if both is None:
            return [PassOn(addresses.SCHEDULER, message)]
        return [PassOn(addresses.SCHEDULER, ExtendTxn(both, self.grows, message.frees), "extended")]

    def _extend(self, finish: Txn) -> Txn | None:
        """Return a finish combined with the next decision, and note that decision as pending."""
        after = ViewAfter(self.view, finish)
        advance = self._advance(after, self.clock.now_ms()) if self._submitted is None else None
        both = after.extend(advance) if advance is not None else None
        if both is not None:
            self._note_submitted(both)
        return both

    @handles(HandOver)
    def handed_over(self, message: HandOver, context: Context) -> Effects:
        """Add the next decision to a job's finish from any node, if this node owns the run."""
        self._look_at_hand_over()
        is_owner = self._homes.rank(self._key) == 0
        may_extend = is_owner and hand_over.may_extend(self.view, message.txn, message.seen)
        both = self._extend(message.txn) if may_extend else None
        if both is None:
            return [PassOn(addresses.REPLICA, SubmitTxn(message.txn))]
        self._handed_on = hand_over.ended_attempts(message.txn)
        extended = HandOver(both, self.grows, message.frees, seen=self.view.revision)
        return [
            PassOn(addresses.SCHEDULER, extended),
            After(hand_over.HAND_OVER_S, _GiveUp(), key="hand-over"),
        ]

    def in_turn(self) -> Effects:
        """Decide when it is this node's turn, without waiting for a hand-over that has ended."""
        self._look_at_hand_over()
        return super().in_turn()

    def _look_at_hand_over(self) -> None:
        """End the wait for a hand-over once its attempt is gone: it has committed, or never will.

        The response isn't enough, because it can arrive before this node has applied the commit.
        """
        if self._handed_on and not any(map(self.view.get, self._handed_on)):
            self._forget_hand_over()

    def _forget_hand_over(self) -> None:
        self._handed_on = []
        self._forget_submitted()

    @handles(_GiveUp)
    def give_up(self, message: _GiveUp, context: Context) -> Effects:
        """Stop waiting for a hand-over. If it commits after all, one decision gets a conflict."""
        if self._handed_on:
            self._forget_hand_over()
        return self.in_turn()

    def _new_id(self) -> str:
        return buckets.mint(self.view, self.clock.now_ms(), self.rng.getrandbits(80))

    @handles(Report)
    def report(self, message: Report, context: Context) -> Effects:
        """Say which steps are open, and which transaction is undecided."""
        items = {name: len(census.open) for name, census in self._standing.members.items()}
        steps = [
            OpenStep(name, step.state, step.job or None, items.get(name, 0))
            for name, step in self._standing.steps.items()
            if step.state not in STEP_TERMINAL
        ]
        undecided: Undecided | None = None
        if self._submitted is not None:
            undecided = "hand_over" if self._handed_on else "advance"
        waited_s = round(self.clock.monotonic_s() - self._submitted_s, 3)
        report = RunReport(
            run=self._run_id,
            owner=self._homes.owner(self._key),
            rank=self._homes.rank(self._key),
            steps=tuple(steps[: message.limit]),
            steps_total=len(steps),
            undecided=undecided,
            undecided_s=waited_s if undecided else 0.0,
        )
        return [Reply(context.reply, report)]

    @handles(Reconsider)
    def reconsider(self, message: Reconsider, context: Context) -> Iterator[Effect]:
        """Read the run anew and decide. Tell `/runs` if that finds a missed decision."""
        self.read()
        is_news = message.revision == self.view.revision and self._submitted is None
        if self._homes.wait_ms(self._key) == 0:
            found = list(self.decide())
            if found and is_news:
                yield Tell(addresses.RUNS, Repaired())
            yield from found
        else:
            yield from self.in_turn() or ()
