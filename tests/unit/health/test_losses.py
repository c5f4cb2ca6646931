"""The results that JobD has deleted unasked make one alert a day."""

from __future__ import annotations

import pytest

from actors import addresses
from actors.controllers.health import HealthWatch
from actors.core.cluster.peers import Peers
from actors.core.job.keeping import record_deletion
from actors.model.keeping import Deletion
from actors.runtime import SimHost
from tests.unit.health.watched import HOUR_MS, WithAlert
from tests.unit.jobs.given import NODE
from tests.unit.jobs.gpu_node import CommittingReplica


class Losing(WithAlert):
    def __init__(self) -> None:
        super().__init__()
        self.add_alert()
        self.host = host = SimHost(1)
        host.spawn(lambda: CommittingReplica(self), addresses.REPLICA)
        host.spawn(lambda: HealthWatch(self.state, Peers(NODE), list, dict), addresses.HEALTH)
        self.messages()  # that the alert lacks its secret

    def delete(self, name: str, reason: str, kind: str = "artifacts") -> None:
        deletion = Deletion(kind=kind, reason=reason, at_ms=self.now, node=NODE)
        self.commit(record_deletion(self.state, self.accept(name=name), deletion))

    def messages(self, after_ms: int = 0) -> list[str]:
        self.now += after_ms
        self.host.clock.step_ms += self.now - self.host.clock.now_ms()
        self.host.run_for(90)
        self.now = self.host.clock.now_ms()
        return [" ".join(message.lines) for message in self.deliver()]


def test_losses_are_told_together_and_later_ones_wait_for_the_next_day():
    world = Losing()
    world.delete("first", "disk")
    world.delete("second", "limit", "folder")
    (text,) = world.messages()
    assert text.startswith("JobD has deleted results: the artifacts of job first, deleted on")
    assert all(e in text for e in ("short of disk space", "folder of job second", "job keep"))
    world.delete("third", "share")
    assert not world.messages(23 * HOUR_MS)
    (text,) = world.messages(HOUR_MS)
    assert "job third" in text and "job first" not in text
    assert not world.messages(25 * HOUR_MS)
    world.delete("fourth", "record", "checkpoint")
    (text,) = world.messages()
    assert "job fourth" in text and "job third" not in text


@pytest.mark.parametrize(
    ("reason", "kind"), [("age", "artifacts"), ("pruned", "folder"), ("disk", "logs")]
)
def test_an_overdue_log_and_what_you_have_asked_for_make_no_alert(reason, kind):
    world = Losing()
    world.delete("train", reason, kind)
    assert not world.messages()
