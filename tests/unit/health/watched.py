"""A store with an hourly schedule whose health is recorded."""

from __future__ import annotations

from typing import Any

from actors.core.alert.announce import announce, sent_together
from actors.core.alert.message import AlertMessage, message_of
from actors.core.cluster import session
from actors.core.cluster.absence import recorded_room
from actors.core.health.assess import assess
from actors.core.health.work_index import WorkIndex
from actors.core.store.txn import Txn
from actors.core.trigger import Sent, sent
from actors.model import keys
from actors.model.codec import encode
from actors.model.health import HealthRecord
from actors.model.hook import Alert, Delivery, HookRecord
from actors.model.node import NodeProfile, NodeRecord
from actors.model.resources import Resources
from actors.model.spec import JobSpec
from actors.model.trigger import EventSource
from actors.model.wait import Wait
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.resuming import NEWEST
from tests.unit.schedule.scheduled import KEY, NAME, Scheduled

HOUR_MS = 3_600_000


class Watched(Scheduled):
    """Each look starts from a new index, as a voter does when it takes over."""

    waits: tuple[Wait, ...] = ()

    def __init__(self, spec: dict[str, Any] | None = None, **recurrence: Any) -> None:
        super().__init__(JobSpec(name=NAME, type="command", **spec or {}), **recurrence)
        node = NodeRecord("pc", profile=NodeProfile(4, Resources(4000, 2**32), ("command",)))
        self.commit(Txn((), ((keys.node(NODE), encode(node)),)))
        self.wake()

    def wake(self) -> None:
        self.commit(session.open_session(self.state, NODE, self.state.revision, "pc", self.now))
        self.session = self.state.revision

    def look(self, subject: str = KEY) -> HealthRecord:
        index, room = WorkIndex(self.state), recorded_room(self.state, NODE)
        assert room is not None
        room = room._replace(waits=self.waits)
        for key, _ in self.state.scan(keys.JOBS):
            index.read(key)
        for key, _ in (*self.state.scan(keys.TRIGGERS), *self.state.scan(keys.HOOKS)):
            index.read_definition(key)
        health = assess(self.state, [room], subject, index.work_of(subject), self.now)
        if txn := announce(self.state, {subject: health}, self.now):
            self.commit(txn)
        return health or HealthRecord()

    def wait(self, time_ms: int = HOUR_MS) -> str:
        """Let time pass, and return the problem's state and detail."""
        self.now += time_ms
        self.settle()
        problem = self.look().problem
        return f"{problem.state}: {problem.detail}" if problem else ""

    def run(self, *exit_codes: int) -> HealthRecord:
        for code in exit_codes:
            self.wait(self.schedule.next_ms - self.now)
            self.finish(
                self.claim(self.jobs[-1]), "failed" if code else "succeeded", exit_code=code
            )
            self.look()
        return self.look()


class WithAlert(Given):
    def add_alert(self, **settings: Any) -> None:
        hook = HookRecord(
            principal="t",
            created_ms=0,
            updated_ms=0,
            events=EventSource(()),
            alert=Alert(to=("url",), **settings),
        )
        self.commit(Txn((), ((keys.hook("phone"), encode(hook)),)))
        self.commit(NEWEST)

    def deliver(self, after_ms: int = 300_000) -> list[AlertMessage]:
        self.now += after_ms
        for key, entry in self.state.scan(keys.DELIVERIES):
            if entry.record.state == "pending" and entry.record.due_ms <= self.now:
                parts = sent_together(self.state, key, entry.record)
                for part in parts:
                    self.commit(sent(self.state, part, Sent(200, "", 1), now_ms=self.now))
                return [message_of(parts.values())]
        return []

    def ledger(self) -> list[Delivery]:
        return [entry.record for _, entry in self.state.scan(keys.DELIVERIES)]

    def fail_delivery(self, **result: Any) -> None:
        key, _ = next(self.state.scan(keys.DELIVERIES))
        self.commit(sent(self.state, key, Sent(0, "no", 1, **result), now_ms=self.now))


class Alerted(Watched, WithAlert):
    def __init__(self, **settings: Any) -> None:
        super().__init__()
        self.add_alert(**settings)

    def titles(self, *exit_codes: int) -> list[str]:
        found = []
        for code in exit_codes:
            self.run(code)
            found += [message.title for message in self.deliver()]
        return found
