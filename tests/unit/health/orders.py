"""A store with an alert, and a trigger that starts a job for each order."""

from __future__ import annotations

from typing import Any

from actors.core import job
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.cause import Cause
from actors.model.codec import encode
from actors.model.ids import make_id
from actors.model.spec import JobSpec
from actors.model.trigger import EventSource, TriggerRecord
from tests.unit.health.watched import Alerted

SHIP = keys.trigger("ship")


class Orders(Alerted):
    def __init__(self, **settings: Any) -> None:
        super().__init__(**settings)
        record = TriggerRecord(principal="t", created_ms=1, updated_ms=1, events=EventSource(()))
        self.commit(Txn((), ((SHIP, encode(record)),)))

    def new_id(self) -> str:
        self.minted += 1
        return make_id(self.now, self.minted)

    def end_with(self, job_id: str, code: int, **more: Any) -> str:
        outcome = "failed" if code else "succeeded"
        self.finish(self.claim(job_id), outcome, exit_code=code, **more)
        return job_id

    def start(self, cause: Cause | None, **spec: Any) -> str:
        job_id, wanted = self.new_id(), JobSpec(**{"name": "work", "type": "command"} | spec)
        more: dict[str, Any] = {"now_ms": self.now, "principal": "t", "body_hash": ""}
        self.commit(job.accept(self.state, wanted, job_id, cause=cause, **more))
        return job_id

    def order(self, **spec: Any) -> str:
        return self.start(Cause("event", f"{self.minted}-0", via=(SHIP,)), **spec)

    def orders(self, *codes: int) -> list[str]:
        """Run these orders between two looks, and return the jobs that failed."""
        failed = [each for code in codes if (each := self.end_with(self.order(), code)) and code]
        self.look(SHIP)
        return failed

    def text(self, after_ms: int = 300_000) -> str:
        return "\n".join(
            line for each in self.deliver(after_ms) for line in each.linked_lines("ui")
        )
