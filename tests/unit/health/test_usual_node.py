"""The waits and alerts of a backup that was saved on the PC, before the laptop joined."""

import pytest

from actors.core.cluster import session
from actors.core.define.define import define
from actors.core.define.request import DefineRequest
from actors.core.job.work import put
from actors.core.spec.job import job_from_mapping
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.cause import Cause
from actors.model.codec import SCHEMA
from actors.model.health import HealthFinding, HealthRecord
from actors.model.node import NodeRecord
from tests.unit.health.watched import Alerted
from tests.unit.jobs.given import NODE
from tests.unit.schedule.scheduled import KEY, NAME

MINUTE_MS = 60_000
BACKUP = {"name": NAME, "type": "command", "shell": "du /srv", "trigger": {"cron": "0 * * * *"}}


class Home(Alerted):
    def __init__(self):
        super().__init__()
        self.set_level(SCHEMA)
        self.commit(Txn((), ((KEY, None),)))
        self.save()
        self.laptop = self.join("n1", "laptop")

    def save(self, **more):
        request = DefineRequest.of_job(job_from_mapping(BACKUP | more, now_ms=self.now), "t")
        self.commit(define(self.state, request, self.now).txn)

    def join(self, node, name):
        self.commit(Txn((), (put(keys.node(node), NodeRecord(name)),)))
        self.commit(session.open_session(self.state, node, 1, name, self.now))
        return {"node": node, "session_revision": self.state.revision}

    def remove_pc(self):
        self.commit(Txn((), ((keys.node(NODE), None), (keys.session(NODE), None))))

    def fire(self):
        self.wait(self.schedule.next_ms - self.now)

    def may_move(self):
        return isinstance(self.try_claim(self.jobs[-1], **self.laptop), Txn)


@pytest.fixture
def home():
    return Home()


def test_a_long_wait_for_a_busy_node_is_a_problem(home):
    home.fire()
    assert not home.wait(9 * MINUTE_MS)
    assert home.wait(MINUTE_MS) == (
        "stuck: it has waited 10m, because its node pc is busy. To move it, add "
        "`placement: {node: laptop}` or `placement: {spread: true}`"
    )


def test_a_full_disk_moves_nothing(home):
    full = HealthRecord(problem=HealthFinding("disk_full", home.now))
    home.commit(Txn((), (put(keys.health(f"node/{NODE}/disk_full"), full),)))
    home.fire()
    assert "its node pc can't write to its disk" in home.wait(10 * MINUTE_MS)
    assert not home.may_move()


def test_a_restored_node_keeps_its_work(home):
    home.fire()
    home.remove_pc()
    restored = home.join("n2", "pc")
    assert not home.may_move()
    assert isinstance(home.try_claim(home.jobs[-1], **restored), Txn)


def test_a_start_by_another_job_stays_too(home):
    home.fire()
    home.put_job(home.jobs[-1], cause=Cause("job", "other"))
    assert not home.may_move()
