"""The actor that records the reused workers that this node starts for deployed apps.

It has transactions of its own, so that calls which end together don't conflict over a count. The
price is that a crash of the node may lose the latest starts.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import ClassVar

import msgspec

from actors.core.deploy.worker_starts import added_up, app_and_function, count_starts
from actors.core.store.txn import Committed, Result
from actors.core.store.view import Change, View
from actors.model import keys
from actors.model.worker_starts import Starts
from actors.runtime import Context, Effect, Effects, handles
from actors.store.store_actor import StoreActor


class WorkerStarted(msgspec.Struct, frozen=True):
    """An attempt has started a worker. `reason` may be empty."""

    attempt: str
    reason: str


class WorkerCounter(StoreActor):
    """One per node."""

    follows: ClassVar = ("starts",)

    def __init__(self, view: View) -> None:
        super().__init__(view)
        self._unsent: dict[str, tuple[Starts, ...]] = {}  # by app
        self._sent: dict[str, tuple[Starts, ...]] = {}

    def rescan(self) -> Effects:
        """Derive nothing, because each decision reads the view."""
        return None

    def changed(self, change: Change) -> Effects:
        """Derive nothing, as in `rescan`."""
        return None

    @handles(WorkerStarted)
    def worker_started(self, message: WorkerStarted, context: Context) -> Effects:
        """Count a start."""
        job_id, _, _ = keys.attempt_parts(message.attempt)
        if (spec := self.view.get(keys.spec(job_id))) is None:
            return None
        app, function = app_and_function(spec.record)
        start = Starts(function, 1, message.reason)
        self._unsent[app] = added_up((*self._unsent.get(app, ()), start))
        return self.decide()

    def decide(self) -> Iterator[Effect]:
        """Submit the new counts of each app."""
        for app in [app for app in self._unsent if not self.undecided(app)]:
            counts = self._unsent.pop(app)
            if txn := count_starts(self.view, app, counts, self.clock.now_ms()):
                self._sent[app] = counts
                yield from self.submit(app, txn)

    def decided(self, entity: str, result: Result) -> Effects:
        """Try again after a conflict with another node."""
        if isinstance(result, Committed):
            del self._sent[entity]
        else:
            self.refused(entity)
        return None

    def refused(self, entity: str) -> None:
        """Keep the counts for the next transaction."""
        self._unsent[entity] = added_up((*self._sent.pop(entity), *self._unsent.get(entity, ())))
