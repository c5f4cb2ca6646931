"""A store with an hourly schedule whose health is recorded."""

from __future__ import annotations

from typing import Any

from actors.core.alert.announce import announce
from actors.core.cluster import session
from actors.core.cluster.absence import recorded_room
from actors.core.health.assess import assess
from actors.core.health.work_index import WorkIndex
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.codec import encode
from actors.model.health import HealthRecord
from actors.model.node import NodeProfile, NodeRecord
from actors.model.resources import Resources
from actors.model.spec import JobSpec
from tests.unit.jobs.given import NODE
from tests.unit.schedule.scheduled import KEY, NAME, Scheduled

HOUR_MS = 3_600_000


class Watched(Scheduled):
    """Each look starts from a new index, as a voter does when it takes over."""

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
        for key, _ in self.state.scan(keys.JOBS):
            index.read(key)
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
