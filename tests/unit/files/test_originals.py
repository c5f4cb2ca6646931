"""The node that made some artifacts keeps them, and a voter's copy is usually a cache."""

import pytest

from actors.core.cluster.node_state import drain
from actors.core.cluster.session import open_session
from actors.core.dag.reuses import Reuses
from actors.core.files import holders
from actors.core.files.originals import is_cache
from actors.core.files.port import ChunkUsage
from actors.core.health.losses import assess_losses
from actors.core.job.keeping import why_deleted
from actors.core.job.work import put
from actors.core.retention.artifacts import expire, trimming
from actors.core.retention.backed_up import lacked_by
from actors.core.retention.room import DeletionRules
from actors.core.retention.sole_copies import by_room, hand_over, of_set, to_evacuate
from actors.core.retention.uptime import HOUR_MS, add_hours
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.node import NodeRecord
from actors.model.spec import Checkpoint, JobSpec, Placement
from jobd.api.view_builders.jobs import detail_of
from jobd.api.view_builders.kept import with_kept
from tests.unit.jobs.file_sets import KEPT, A, B, leave, store
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.resuming import NEWEST

VOTER = "cloud"


class Copied(Given):
    """The worker `NODE` has trained a model, and the voter has copied it."""

    def __init__(self):
        super().__init__()
        self.commit(NEWEST)
        self.commit(open_session(self.state, VOTER, 1, VOTER, self.now))
        self.commit(Txn((), tuple(put(keys.node(n), NodeRecord(n)) for n in (NODE, VOTER))))
        self.job_id = self.accept(artifacts=KEPT, checkpoint=Checkpoint())
        leave(self, self.job_id, A)
        store(self, A, holders=(VOTER, NODE), copies="one")

    def release(self, node):
        return DeletionRules(self.state, node, self.now).release(A, [VOTER])

    def set_spec(self, **fields):
        spec = JobSpec(name="work", type="command", **fields)
        self.commit(Txn((), (put(keys.spec(self.job_id), spec),)))

    def outlast_promise(self):
        self.now += 8 * 24 * HOUR_MS
        for node in (NODE, VOTER):
            self.commit(add_hours(self.state, node, 8 * 24, self.now))


def test_the_original_stays_and_a_deleted_cache_is_not_fetched_again():
    given = Copied()
    assert given.release(NODE) is None
    given.commit(given.release(VOTER))
    assert holders.repair_delay_ms(given.state, A, VOTER, [VOTER], {VOTER}) is None


PROTECTIONS = {
    "away": Copied.lose_node,
    "drained": lambda given: given.commit(drain(given.state, NODE, "finish", by_ms=0, now_ms=1)),
    "dropped by 0.6.0": lambda given: store(given, A, holders=(VOTER,), copies="one"),
    "sent": lambda given: store(given, A, holders=(VOTER, NODE), copies="majority"),
    "copy_every": lambda given: given.set_spec(checkpoint=Checkpoint(copy_every_ms=60_000)),
    "pool": lambda given: given.set_spec(placement=Placement(pool="ray")),
}


@pytest.mark.parametrize("case", PROTECTIONS)
def test_any_other_copy_is_protected(case):
    given = Copied()
    PROTECTIONS[case](given)
    assert given.release(VOTER) is None
    assert DeletionRules(given.state, VOTER, given.now).free(A, "disk") is None


@pytest.mark.parametrize(("first", "second"), [(NODE, VOTER), (VOTER, NODE)])
def test_two_nodes_never_rely_on_each_other(first, second):
    given = Copied()
    given.outlast_promise()
    txns = given.release(first), given.release(second)
    given.commit(txns[0])
    assert given.conflicts(txns[1])
    assert given.release(second) is None
    last = DeletionRules(given.state, second, given.now).free(A, "disk")
    assert given.commit(last) == ["jobd:job:result_deleted"]


@pytest.mark.parametrize("case", ["away", "drained"])
def test_a_voter_deletes_only_its_own_overdue_copy(case):
    given = Copied()
    PROTECTIONS[case](given)
    given.outlast_promise()
    room = DeletionRules(given.state, VOTER, given.now)
    assert room.result(A).is_second_copy and room.free(A, "disk") is None
    given.commit(given.release(VOTER))
    assert holders.record_of(given.state, A).holders == (NODE,)


def test_a_record_stays_if_another_node_has_just_got_a_copy():
    given = Copied()
    store(given, A, holders=(VOTER,))
    given.outlast_promise()
    txn = DeletionRules(given.state, VOTER, given.now).free(A, "disk")
    store(given, A, holders=(VOTER, NODE))
    assert given.conflicts(txn)


def test_an_original_needs_evacuating_until_a_node_that_stays_has_taken_it_over():
    given = Copied()
    PROTECTIONS["drained"](given)
    assert not [*of_set(given.state, NODE, A)]
    assert [item.name for item in to_evacuate(given.state, NODE, A)] == [given.job_id]
    assert hand_over(given.state, A, "a node without a copy", [NODE], given.now) is None
    given.commit(hand_over(given.state, A, VOTER, [NODE], given.now))
    assert not [*to_evacuate(given.state, NODE, A)]
    assert is_cache(given.state, A, NODE) and given.release(VOTER) is None


@pytest.mark.parametrize("was_away", [True, False])
def test_an_evacuation_neither_uses_up_a_promise_nor_renews_it(was_away):
    given = Copied()
    given.now += 8 * 24 * HOUR_MS
    given.commit(add_hours(given.state, VOTER, 8 * 24, given.now))
    given.commit(add_hours(given.state, NODE, 1 if was_away else 8 * 24, given.now))
    given.commit(hand_over(given.state, A, VOTER, [NODE], given.now))
    assert (DeletionRules(given.state, VOTER, given.now).result(A) is None) == was_away


def lose_with_its_node(given):
    store(given, A, holders=(NODE,), copies="none")
    given.commit(Txn((), ((keys.node(NODE), None), (keys.session(NODE), None))))


def test_a_result_that_went_with_a_removed_node_is_shown_as_lost_and_its_record_ends():
    given = Copied()
    lose_with_its_node(given)
    detail = detail_of(given.state, given.job_id, given.state.get(keys.job(given.job_id)))
    shown = with_kept(given.state, given.state, detail, given.now)
    assert not shown.kept and "node that was removed" in shown.deleted[0].detail
    given.now += 8 * 24 * HOUR_MS
    key, revision = keys.artifacts(given.job_id, 0), given.state.revision
    given.commit(expire(given.state, key, Reuses(), revision, given.now))
    assert "node that was removed" in why_deleted(given.state, given.job_id, "artifacts")


@pytest.mark.limits(RESULTS=1)
def test_a_lost_result_displaces_no_other_and_makes_no_alert():
    given = Copied()
    leave(given, cheap := given.accept(artifacts=KEPT), B)
    store(given, B, holders=(VOTER,))
    lose_with_its_node(given)
    given.commit(next(filter(None, trimming(given.state, Reuses(), given.now))))
    assert given.state.get(keys.artifacts(cheap, 0)) and not assess_losses(given.state, given.now)


def test_a_cache_needs_no_evacuating():
    given = Copied()
    given.commit(drain(given.state, VOTER, "finish", by_ms=0, now_ms=1))
    assert not [*to_evacuate(given.state, VOTER, A)]


def test_the_node_that_is_left_with_the_most_room_takes_an_original():
    given = Copied()
    store(given, A, holders=(VOTER, NODE), copies="one", size_bytes=30)
    (item,) = to_evacuate(given.state, NODE, A)
    rooms = {VOTER: 50, "laptop": 70, "new": 900}
    assert by_room(given.state, item, rooms) == ["new", VOTER, "laptop"]


@pytest.mark.limits("FILES_UPLOAD_PERCENT")
def test_caches_leave_a_quarter_of_the_share_that_the_disk_really_offers():
    assert ChunkUsage(used_bytes=10, budget_bytes=100, spare_bytes=500).cache_room_bytes == 65
    assert ChunkUsage(used_bytes=10, budget_bytes=100, spare_bytes=10).cache_room_bytes == 5


def test_a_backup_lacks_a_costly_result_that_its_node_does_not_hold():
    given = Copied()

    def lacked(node):
        return [(e.job_id, e.kind) for e in lacked_by(given.state, node, given.now) if e]

    assert lacked(VOTER) == []
    given.commit(given.release(VOTER))
    assert (lacked(VOTER), lacked(NODE)) == ([(given.job_id, "artifacts")], [])
