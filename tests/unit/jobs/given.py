"""A store with jobs in given states, for tests of the decisions."""

from __future__ import annotations

from typing import Any

import msgspec

from actors.core import job
from actors.core.cluster import session
from actors.core.job.work import load_job
from actors.core.store.extension import ViewAfter
from actors.core.store.state import State
from actors.core.store.txn import Committed, Txn, at
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.ids import make_id
from actors.model.level import Level
from actors.model.spec import JobSpec

NOW = 1_700_000_000_000
NODE = "n0"


LEVEL = (keys.LEVEL, encode(Level(SCHEMA)))


class Given:
    """One node with a session; every step is a product decision, committed or the test fails."""

    def __init__(self) -> None:
        self.state = State()
        self.now = NOW
        self.minted = 0
        opened = session.open_session(self.state, NODE, 1, "first", self.now)
        self.commit(Txn(opened.checks, (*opened.ops, LEVEL), opened.events, opened.now_ms))
        self.session = self.state.revision

    def commit(self, txn: Txn | job.Wait | None) -> list[str]:
        """Apply a transaction that must commit; return the types of its events."""
        assert isinstance(txn, Txn), f"no transaction: {txn}"
        self.state.take_events()
        assert isinstance(self.state.apply(txn), Committed)
        return [event.type for event in self.state.take_events()]

    def conflicts(self, txn: Txn | job.Wait | None) -> bool:
        assert isinstance(txn, Txn), f"no transaction: {txn}"
        return not isinstance(self.state.apply(txn), Committed)

    def accept(self, **spec: Any) -> str:
        """Accept a job, of type `command` unless told otherwise; return its id."""
        txn = self.try_accept(**spec)
        self.commit(txn)
        return job.only_new_job(txn)

    def try_accept(self, **spec: Any) -> Txn:
        self.minted += 1
        job_id = make_id(self.now, self.minted)
        wanted = JobSpec(**{"name": "work", "type": "command"} | spec)
        return job.accept(
            self.state, wanted, job_id, now_ms=self.now, principal="t1", body_hash="b"
        )

    def accept_and_claim(self, **spec: Any) -> str:
        """Accept a job and claim it by one transaction; return its id."""
        txn = self.try_accept(**spec)
        after, job_id = ViewAfter(self.state, txn), job.only_new_job(txn)
        claim = self.try_claim(job_id, view=after)
        assert isinstance(claim, Txn)
        self.commit(after.extend(claim))
        return job_id

    def claim(self, job_id: str, index: int = 0, **who: Any) -> str:
        """Claim the next attempt; return its key."""
        self.commit(self.try_claim(job_id, index, **who))
        return keys.attempt(job_id, index, self.record(job_id, index).n)

    def try_claim(
        self, job_id: str, index: int = 0, view: View | None = None, **who: Any
    ) -> Txn | job.Wait:
        claimant: dict[str, Any] = {
            "node": NODE,
            "session_revision": self.session,
            "slot": 0,
            "supervisor": "s1",
            "free_port": lambda: 0,
        } | who
        return job.claim(view or self.state, job_id, index, now_ms=self.now, **claimant)

    def finish(
        self, attempt: str, outcome: Any = "succeeded", reason: str = "exit", **more: Any
    ) -> list[str]:
        ending = job.Ending(outcome, reason, **more)
        return self.commit(job.finish(self.state, attempt, ending, now_ms=self.now, rand=0.5))

    def due(self, key: str) -> list[str]:
        """Go to the moment that an entity is due at, and commit what is due."""
        due_ms = job.due_at(self.state, key)
        assert due_ms is not None
        self.now = max(self.now, due_ms)
        return self.commit(job.due(self.state, key, now_ms=self.now, rand=0.5, describe_call=str))

    def try_steer(self, job_id: str, change: Any, **values: Any) -> Any:
        return change(self.state, load_job(self.state, job_id), self.now, **values)

    def set_level(self, level: int) -> None:
        self.commit(Txn((), ((keys.LEVEL, encode(Level(level))),)))

    def lose_node(self) -> None:
        self.commit(session.end_session(self.state, NODE, "lost", self.now))

    def record(self, job_id: str, index: int = 0) -> Any:
        """The task's record of a fan-out that has it, else the job's."""
        entry = self.state.get(keys.task(job_id, index)) or self.state.get(keys.job(job_id))
        assert entry is not None
        return entry.record

    def job(self, job_id: str) -> Any:
        entry = self.state.get(keys.job(job_id))
        assert entry is not None
        return entry.record

    def put_job(self, job_id: str, **changes: Any) -> None:
        """Change a job's record past the decisions."""
        entry = self.state.get(keys.job(job_id))
        assert entry is not None
        value = encode(msgspec.structs.replace(entry.record, **changes))
        key = keys.job(job_id)
        self.commit(Txn((at(key, entry.revision),), ((key, value),)))
