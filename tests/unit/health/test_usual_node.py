"""The waits and alerts of a backup that was saved on the PC, before the laptop joined."""

import pytest

from actors.core.cluster import session
from actors.core.define.define import define
from actors.core.define.request import DefineRequest
from actors.core.health.usual_nodes import put_usual, refreshed
from actors.core.health.work_index import SubjectWork
from actors.core.job.usual_node.nodes import usual_of
from actors.core.job.work import put
from actors.core.spec.job import job_from_mapping
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.cause import Cause
from actors.model.codec import SCHEMA
from actors.model.health import HealthFinding, HealthRecord
from actors.model.ids import make_id
from actors.model.node import NodeRecord
from tests.unit.health.watched import Alerted
from tests.unit.jobs.given import NODE
from tests.unit.schedule.scheduled import KEY, NAME

MINUTE_MS = 60_000
MOVED = "Schedule nightly ran on another node"
BACKUP = {"name": NAME, "type": "command", "shell": "du /srv", "trigger": {"cron": "0 * * * *"}}


class Home(Alerted):
    def __init__(self):
        super().__init__()
        self.set_level(SCHEMA)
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

    def look(self, subject=KEY):
        unfinished = {key: self.state.get(key).record for key in self.state.jobs.unfinished()}
        usual = refreshed(self.state, KEY, self.now, SubjectWork(unfinished, {}, {}))
        if txn := put_usual(self.state, KEY, usual):
            self.commit(txn)
        return super().look(subject)

    def fire(self):
        self.wait(self.schedule.next_ms - self.now)

    def may_move(self):
        return isinstance(self.try_claim(self.jobs[-1], **self.laptop), Txn)

    def move(self, outcome="succeeded"):
        """Run the next job on the laptop, and return the lines of the alert."""
        self.fire()
        self.finish(self.claim(self.jobs[-1], **self.laptop), outcome)
        self.look()
        return [line.partition(":")[0] for message in self.deliver() for line in message.lines]


@pytest.fixture
def home():
    return Home()


def test_a_reboot_moves_nothing(home):
    home.fire()
    home.lose_node()
    home.wait(9 * MINUTE_MS)
    assert not home.may_move()
    home.wait(MINUTE_MS)
    assert home.may_move()


def test_each_absence_alerts_once_and_the_work_returns(home):
    for _ in range(2):
        home.lose_node()
        assert (home.move(), home.move()) == ([MOVED], [])
        assert home.job(home.jobs[-1]).move_warning == (
            "the job names /srv, but ran on node laptop instead of its usual node pc, "
            "because that node was away"
        )
        home.wake()
        home.fire()
        assert not home.may_move()
        home.end(home.jobs[-1])


def test_a_move_hides_no_failure(home):
    home.lose_node()
    assert home.move("failed") == ["Schedule nightly failed on laptop", MOVED]


def test_a_long_wait_is_a_problem(home):
    home.fire()
    assert not home.wait(9 * MINUTE_MS)
    assert home.wait(MINUTE_MS).startswith("stuck: it has waited 10m for its usual node pc")


def test_a_full_disk_is_an_absence(home):
    full = HealthRecord(problem=HealthFinding("disk_full", home.now))
    home.commit(Txn((), (put(keys.health(f"node/{NODE}/disk_full"), full),)))
    home.fire()
    home.wait(10 * MINUTE_MS)
    assert home.may_move()


def test_a_job_that_no_longer_fits_moves_at_once(home):
    home.run(0)
    home.save(resources={"cpu": 64})
    assert (home.move(), home.move()) == ([MOVED], [])
    assert usual_of(home.state, KEY).name == "pc"


def test_the_next_success_replaces_a_removed_node(home):
    home.run(0)
    home.fire()
    home.remove_pc()
    home.finish(home.claim(home.jobs[-1], **home.laptop))
    usual = usual_of(home.state, KEY)
    assert usual.name == "laptop"
    assert usual.move.detail.endswith("usual node pc, because that node had been removed")


def test_a_restored_node_keeps_its_work(home):
    home.fire()
    home.remove_pc()
    home.join("n2", "pc")
    assert not home.may_move()


def test_a_start_by_another_job_stays_too(home):
    home.fire()
    home.put_job(home.jobs[-1], cause=Cause("job", "other"))
    assert not home.may_move()


def test_a_new_pin_does_not_release_the_waiting_job(home):
    home.fire()
    home.save(placement={"node": "pc"})
    home.look()
    assert not home.may_move()
    home.end(home.jobs[-1])
    home.look()
    assert usual_of(home.state, KEY) is None


@pytest.mark.parametrize(("joined_after_ms", "waits"), [(1, True), (-1, False)])
def test_a_backup_of_an_earlier_release_waits_if_it_was_saved_alone(home, joined_after_ms, waits):
    home.commit(Txn((), ((keys.node("n1"), None), (keys.session("n1"), None))))
    home.laptop = home.join(make_id(home.schedule.created_ms + joined_after_ms, 0), "laptop")
    home.fire()
    home.end(home.jobs[-1])
    home.look()
    home.commit(put_usual(home.state, KEY, None))
    home.look()
    home.fire()
    home.lose_node()
    assert home.may_move() != waits
