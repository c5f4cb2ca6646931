"""The controller for artifacts, cached results and the promises of `jobctl job keep`.

It deletes their records when they expire, the artifacts that exceed their limits, and the copies
of a checkpoint that a job's artifacts have superseded. While the store has any job or artifacts, it
also records the hours in which its node is up.
"""

from __future__ import annotations

from collections.abc import Iterator
from math import inf
from typing import ClassVar, Final

from actors import limits
from actors.controllers.home import Home
from actors.core.cluster.lacked_sets import is_member
from actors.core.cluster.peers import Peers
from actors.core.dag.reuses import Reuses
from actors.core.job.caching import cache
from actors.core.job.files.copies import drop_superseded
from actors.core.retention.artifacts import expire, expiry_of, trimming
from actors.core.retention.keep import end_keep, keep_ends_ms
from actors.core.retention.uptime import HOUR_MS, add_hours
from actors.core.store.txn import Txn, as_read
from actors.core.store.view import Change, Entry, View
from actors.model import keys
from actors.runtime import Effect, Effects

_COUNT_AGED_S: Final = 3600.0
_PAUSE_S: Final = 0.002  # between two pages of `trimming`


class ExpiryHome(Home):
    """One per node."""

    kinds: ClassVar = (keys.ARTIFACTS, keys.CACHED, keys.KEEPS, keys.UPTIMES)
    follows: ClassVar = ("result", "cache", "session", "cluster", "run", "uptime", "fileset")
    scans_in_pages: ClassVar = True

    def __init__(self, view: View, peers: Peers) -> None:
        super().__init__(view, peers)
        self._trimming: Iterator[Txn | None] | None = None
        self._trimmed_s = -inf  # the monotonic time at which the last trimming began
        self._hour_ms: int | None = None  # the monotonic time at which the current hour began

    def rescan(self) -> Effects:
        """Derive everything from the state."""
        self._reuses, self._trimming = Reuses.of(self.view), None
        return super().rescan()

    def changed(self, change: Change) -> Effects:
        """Update a record or the index of reruns, or all records if the policy has changed."""
        if change.key == keys.RETENTION:
            return super().rescan()
        if keys.is_under(change.key, keys.RUNS):
            entry = self.view.get(change.key)
            self._reuses.update(keys.last(change.key), entry.record if entry is not None else None)
        if keys.is_under(change.key, keys.FILE_SETS):
            prefix = keys.file_references_of(keys.last(change.key))
            for key, _ in self.view.scan(f"{prefix}{keys.ARTIFACTS}"):
                self.update(key.removeprefix(prefix))
        return super().changed(change)

    def decide(self) -> Iterator[Effect]:
        """Do what is due, count the node's hours, and enforce the limits on artifacts."""
        yield from self._count_hours()
        yield from self._trim()
        yield from super().decide()

    def _count_hours(self) -> Iterator[Effect]:
        node, awake_ms = self._peers.node, self.monotonic_ms()
        has_results = self.view.count("job") or self.view.count("result")
        if self._hour_ms is None or not has_results or not self._peers.in_contact:
            self._hour_ms = awake_ms
        elif hours := (awake_ms - self._hour_ms) // HOUR_MS:
            self._hour_ms += hours * HOUR_MS
            if self._peers.keeps_time:
                txn = add_hours(self.view, node, hours, self.clock.now_ms())
                yield from self.submit(keys.uptime(node), txn)

    def _is_trimming_due(self) -> bool:
        """Artifacts age without a change in the store, so only reading them gives their number."""
        count = self.view.count("result")
        is_count_due = self.clock.monotonic_s() >= self._trimmed_s + _COUNT_AGED_S
        return count > limits.RESULTS or (count > limits.AGED_RESULTS and is_count_due)

    def _trim(self) -> Iterator[Effect]:
        if self._trimming is None and self._is_trimming_due():
            if self._homes.rank(keys.ARTIFACTS) != 0 or not self._peers.keeps_time:
                return
            self._trimmed_s = self.clock.monotonic_s()
            self._trimming = trimming(self.view, self._reuses, self.clock.now_ms())
        if self._trimming is None or self.undecided(keys.ARTIFACTS):
            return
        for txn in self._trimming if self._cursor == self.view.revision else [None]:
            yield from self.submit(keys.ARTIFACTS, txn) if txn else [self.look_again(_PAUSE_S)]
            return
        self._trimming = None
        yield self.look_again()

    def due_at(self, key: str) -> int | None:
        """Return when a record expires."""
        view = self.view
        if keys.is_under(key, keys.ARTIFACTS):
            is_record = key != keys.ARTIFACTS  # which stands for the trimming
            is_superseded = is_record and drop_superseded(view, keys.task_parts(key)[0], 0)
            return 0 if is_superseded else expiry_of(view, key, self._reuses)
        if keys.is_under(key, keys.CACHED):
            return cache.expiry_of(view, key)
        if keys.is_under(key, keys.KEEPS):
            return keep_ends_ms(view, keys.last(key))
        return 0 if view.get(key) is not None and not is_member(view, keys.last(key)) else None

    def due(self, key: str, now_ms: int) -> Txn | None:
        """Return the transaction that deletes a record that has expired."""
        if keys.is_under(key, keys.ARTIFACTS):
            txn = drop_superseded(self.view, keys.task_parts(key)[0], now_ms)
            return txn or expire(self.view, key, self._reuses, self._cursor, now_ms)
        if keys.is_under(key, keys.CACHED):
            return cache.expire(self.view, key, now_ms)
        if (due_ms := self.due_at(key)) is None or due_ms > now_ms:
            return None
        if keys.is_under(key, keys.KEEPS):
            return end_keep(self.view, keys.last(key), now_ms)
        return Txn((as_read(self.view, key),), ((key, None),), now_ms=now_ms)

    def check(self, key: str, entry: Entry[object]) -> Effects:
        """Notice a record that no run needs any more. Only this pass does, so it is no repair."""
        if self.is_missed(key):
            self.update(key)
        return None
