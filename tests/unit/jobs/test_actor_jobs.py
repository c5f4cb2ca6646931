"""The scheduler's rules for actors: their slots, their number, and the GPUs of idle actors."""

import pytest

from actors import addresses, limits
from actors.core.job.display.notices import job_notices
from actors.core.job.stopping.cancel import cancel
from actors.execution.agent import ClaimsAllowed
from actors.model import keys
from actors.model.gpu import GpuRequest
from actors.model.labels import ACTOR
from jobd.api.jobs.log_notices import notices_during
from tests.unit.health.watched import Alerted
from tests.unit.jobs import gpu_node
from tests.unit.jobs.gpu_node import SLOTS, GpuNode, card

AS_ACTOR = {"type": "python", "name": "model", "labels": {ACTOR: "-"}}
WAIT_S = limits.ACTOR_GPU_WAIT_S


class Pc(GpuNode):
    def _allow(self):
        self.host.tell(addresses.SCHEDULER, ClaimsAllowed("python", self.given.session, "s1"))
        super()._allow()

    def hold(self, **spec):
        self.actor = self.submit(**AS_ACTOR, gpu=GpuRequest(), **spec)

    def cancel(self, job_id):
        self.given.commit(cancel(self.given.state, job_id, "", self.given.now))

    def look(self, idle_s=limits.GPU_UNUSED_S):
        """Return the actor's notices, and those of them that its terminal gets."""
        for _, txn in list(self.scheduler.kept_gpus({keys.attempt(self.actor, 0, 1): idle_s})):
            self.given.commit(txn)
        state, job = self.given.state, self.given.record(self.actor)
        groups = job_notices(state, self.actor, job, reads_tasks=False)
        texts = [group.first.text for group in groups if not group.is_ignored]
        return texts, len(list(notices_during(state, self.actor, 0, 1)))


@pytest.fixture
def pc(monkeypatch):
    monkeypatch.setattr(gpu_node, "Given", Alerted)
    return Pc(card(0, 8))


def test_a_node_bounds_its_actors_and_keeps_its_slots(pc, monkeypatch):
    monkeypatch.setattr(limits, "ACTORS_PER_SLOT", 2)
    first, *_, last = [pc.submit(**AS_ACTOR) for _ in range(2 * SLOTS + 1)]
    *_, extra = [pc.submit() for _ in range(SLOTS + 1)]
    assert pc.pending() == {last, extra}
    reasons = pc.scheduler.explainer.explain(last)["nodes"][0]["reasons"]
    assert [reason["code"] for reason in reasons] == ["slots", "actors"]
    assert "actor" not in reasons[0]["message"]
    pc.end(first)
    assert pc.pending() == {last, extra}  # an actor starts in a slot, like any job


def test_an_episode_has_one_alert_and_lasts_while_work_waits(pc):
    pc.hold()
    first, second = [pc.submit(name=name, gpu=GpuRequest()) for name in ("train", "tune")]
    pc.settle(WAIT_S - 1)
    assert pc.look() == ([], 0)
    pc.settle(1)
    assert pc.look(limits.GPU_UNUSED_S - 1) == ([], 0)
    (text,), shown = pc.look()
    assert shown and "job train" in text and "has waited over 10m" in text
    revision = pc.given.state.revision
    assert pc.look(0) == pc.look() == ([text], 1)
    assert pc.given.state.revision == revision
    pc.cancel(first)
    pc.settle()
    (text,), shown = pc.look()
    assert "job tune" in text and not shown
    (message,) = pc.given.deliver()
    assert message.title == "Job model is idle, but keeps its GPU"
    assert "job train" in message.lines[0] and f"`jobctl cancel {pc.actor}`" in message.lines[0]
    pc.cancel(second)
    pc.settle()
    assert pc.look() == ([], 0)
    pc.submit(gpu=GpuRequest())
    pc.settle(WAIT_S)
    assert pc.look()[1] and len(pc.given.deliver()) == 1


def test_a_job_that_lacks_only_a_slot_does_not_wait_for_the_actor(pc):
    pc.hold()
    for _ in range(SLOTS):
        pc.submit()
    pc.cards["GPU-1"] = card(1, 8)
    waiting = pc.submit(gpu=GpuRequest())
    pc.settle(WAIT_S)
    assert (pc.pending(), pc.look()) == ({waiting}, ([], 0))


@pytest.mark.parametrize(
    ("own", "wanted", "state"),
    [
        ({"ignore": ("idle_actor",)}, GpuRequest(), "ok"),
        ({}, GpuRequest(count=2), "ok"),
        ({}, GpuRequest(), "cordoned"),
    ],
)
def test_there_is_no_alarm_if_it_is_ignored_or_the_actor_is_not_to_blame(pc, own, wanted, state):
    pc.hold(**own)
    pc.measure("GPU-0", state=state)
    pc.submit(gpu=wanted)
    pc.settle(WAIT_S)
    assert pc.look() == ([], 0)
    assert not pc.given.deliver()
