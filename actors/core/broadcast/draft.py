"""Build the next transaction of a broadcast."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any

from msgspec.structs import replace

from actors import limits
from actors.core import job
from actors.core.broadcast.members import status
from actors.core.broadcast.record import event
from actors.core.job.work import brief, put
from actors.core.store.txn import Txn, at
from actors.core.store.view import Entry, View
from actors.model import keys
from actors.model.broadcast import BROADCAST_TERMINAL, Broadcast, BroadcastState, Member
from actors.model.cause import Cause
from actors.model.spec import JobSpec


class Draft:
    """Collects changes of the record and the transactions that go with them."""

    def __init__(self, view: View, group_id: str, entry: Entry[Broadcast], now_ms: int) -> None:
        self.view = view
        self.group_id = group_id
        self.record = entry.record
        self.now_ms = now_ms
        self._entry = entry
        self._parts: list[Txn] = []
        self._ops = self._bytes = 0

    @property
    def is_full(self) -> bool:
        """Whether the rest is for the next transaction."""
        return self._ops >= limits.ADVANCE_OPS or self._bytes >= limits.ADVANCE_BYTES

    def spec(self, id_: str) -> JobSpec:
        """Return one of the specs that were stored with the broadcast."""
        entry = self.view.get(keys.spec(id_))
        assert entry is not None, "a broadcast has its specs"
        return entry.record

    def change(self, **fields: Any) -> None:
        """Change fields of the record."""
        self.record = replace(self.record, **fields)

    def add(self, txn: Txn) -> None:
        """Make another transaction a part of this one."""
        self._parts.append(txn)
        self._ops += max(len(txn.ops), len(txn.checks))
        self._bytes += sum(len(key) + len(value or b"") for key, value in txn.ops)

    def submit(self, spec: JobSpec, job_id: str) -> None:
        """Accept a job on behalf of the broadcast. Raises Busy, TooLarge."""
        record = self.record
        behind = record.cause or Cause("request", "")
        accepted = job.accept(
            self.view,
            spec,
            job_id,
            now_ms=self.now_ms,
            principal=record.principal,
            body_hash="",
            trace=record.trace,
            cause=replace(behind, kind="broadcast", id=self.group_id),
        )
        self.add(accepted)

    def give_up(self, why: Callable[[Member], str]) -> None:
        """Mark the open members as missing for which `why` has a reason."""
        members = list(self.record.members)
        for i, member in enumerate(members):
            if status(self.view, member).is_open and (reason := why(member)):
                members[i] = replace(member, missing=reason)
        self.change(members=tuple(members))

    def end(self, state: BroadcastState, reason: str = "", detail: str = "") -> None:
        """End the broadcast."""
        self.give_up(lambda _: "cancelled")
        self.change(state=state, since_ms=self.now_ms, reason=reason, detail=brief(detail))
        self.add(Txn((), (), (event(self.view, self.group_id, self.record),)))

    def txn(self) -> Txn | None:
        """Return the transaction, None when nothing was decided."""
        for cancel in cancellations(self.view, self.record, self.now_ms):
            if self.is_full:
                break
            self.add(cancel)
        if not self._parts and self.record == self._entry.record:
            return None
        key = keys.broadcast(self.group_id)
        parts = [Txn((at(key, self._entry.revision),), (put(key, self.record),)), *self._parts]
        return Txn(
            checks=tuple(dict.fromkeys(check for part in parts for check in part.checks)),
            ops=tuple(dict(op for part in parts for op in part.ops).items()),
            events=tuple(event for part in parts for event in part.events),
            now_ms=self.now_ms,
        )


def cancellations(view: View, record: Broadcast, now_ms: int) -> Iterator[Txn]:
    """Yield the transactions that cancel the jobs whose results no longer count."""
    jobs = {member.job: member.missing for member in record.members if member.missing}
    if record.state in BROADCAST_TERMINAL:
        jobs[record.reducer_job] = record.reason
    for job_id, reason in jobs.items():
        if (txn := job.cancel(view, job_id, f"broadcast: {reason}", now_ms)) is not None:
            yield txn
