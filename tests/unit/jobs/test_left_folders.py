"""The store knows which node has the files that costly work has left, until they are gone."""

import msgspec
import pytest
from msgspec.structs import replace

from actors.core.cluster import session
from actors.core.files.kept import KeptFolder, job_folder
from actors.core.health.losses import assess_losses
from actors.core.job.files import moves
from actors.core.job.files.leftovers import record_folder
from actors.core.job.keeping import why_deleted
from actors.core.job.work import load, put
from actors.core.retention.folder_limits import FolderAge, before_deletion, groups_of
from actors.core.retention.new_ages import changed_policy
from actors.core.retention.remaining import remaining_files
from actors.core.retention.sole_copies import may_have_folder, of_task
from actors.core.retention.unit import has_costly_files
from actors.core.store.txn import Txn
from actors.model import keys
from actors.model.checkpoint import Custody
from actors.model.leftovers import LeftFiles, Leftovers
from actors.model.spec import Checkpoint
from jobd.api.view_builders.jobs import detail_of
from jobd.api.view_builders.kept import with_kept
from tests.unit.jobs.file_sets import evict
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.resuming import NEWEST

DAY_MS, TAKER = 86_400_000, "n1"


class Trained(Given):
    """An attempt has worked for an hour. Unless it `is_lost`, its record names its files."""

    def __init__(self, *, is_lost=False, **spec):
        super().__init__()
        self.commit(NEWEST)
        self.commit(session.open_session(self.state, TAKER, 1, TAKER, self.now))
        self.id = self.accept(**spec)
        self.attempt = self.claim(self.id)
        self.now += 3_600_000
        self.left = LeftFiles("folder", 1, NODE, ("model",), 1, 9, self.now + DAY_MS, True)
        if is_lost:
            self.finish(self.attempt, "lost", "node_lost")
        else:
            self.finish(self.attempt, "failed", left=Leftovers((self.left,)))

    def try_record(self, node):
        return record_folder(self.state, self.attempt, replace(self.left, node=node), self.now)

    def nodes(self):
        return [left.node for left, _ in remaining_files(self.state, load(self.state, self.id, 0))]

    def shown(self):
        detail = detail_of(self.state, self.id, self.state.get(keys.job(self.id)))
        return with_kept(self.state, self.state, detail, self.now)

    def delete(self, node, name, reason="disk"):
        """Delete a folder and return whether `job get` says so."""
        marker = KeptFolder(name, self.now, False, self.now, work_ms=3_600_000, size_bytes=9)
        (group,) = groups_of(self.state, node, [marker], FolderAge(DAY_MS))
        if txn := before_deletion(self.state, node, group, reason, self.now):
            self.commit(txn)
        return bool(why_deleted(self.state, self.id, group.kind))


def test_the_removal_of_a_node_that_is_off_names_its_overdue_folders():
    given = Trained()
    given.now += 9 * DAY_MS
    (item,) = of_task(given.state, NODE, given.id, 0, given.now)
    assert may_have_folder(given.state, NODE, item, given.now)
    given.delete(NODE, given.attempt)
    assert not list(of_task(given.state, NODE, given.id, 0, given.now))


def test_the_folder_of_an_attempt_that_was_given_up_is_a_result_like_any_other():
    given = Trained(is_lost=True)
    given.commit(given.try_record(NODE))
    assert given.nodes() == [NODE] and has_costly_files(given.state, given.id, 0, given.now)
    assert [item.kind for item in of_task(given.state, NODE, given.id, 0, given.now)] == ["folder"]
    evict(given, given.id)
    assert not given.state.count("custody") and given.try_record(NODE) is None


def test_the_deletion_of_one_folder_ends_neither_another_nor_the_jobs_record():
    given = Trained()
    other = replace(given.left, attempt=2)
    given.commit(record_folder(given.state, keys.attempt(given.id, 0, 2), other, given.now))
    given.delete(NODE, given.attempt)
    assert 2 in [item.n for item in of_task(given.state, NODE, given.id, 0, given.now)]
    assert has_costly_files(given.state, given.id, 0, given.now)
    shown = given.shown()
    assert [left.attempt for left in shown.left_files] == [2] and shown.kept[0].kind == "folder"
    assert shown.deleted[0].detail.endswith("; other folders remain")
    given.delete(NODE, keys.attempt(given.id, 0, 2))
    assert not given.shown().left_files and "remain" not in given.shown().deleted[0].detail
    assert not has_costly_files(given.state, given.id, 0, given.now)


def test_a_folder_on_a_removed_node_is_shown_as_lost():
    given = Trained()
    given.commit(Txn((), ((keys.node(NODE), None), (keys.session(NODE), None))))
    shown = given.shown()
    assert not shown.left_files and "node that was removed" in shown.deleted[0].detail


def test_an_evacuated_folder_ends_with_its_new_copy():
    given = Trained()
    given.commit(given.try_record(TAKER))
    assert not given.delete(NODE, given.attempt)
    assert given.nodes() == [TAKER] and has_costly_files(given.state, given.id, 0, given.now)
    assert given.delete(TAKER, given.attempt) and given.nodes() == []


@pytest.mark.parametrize("has_record", [True, False])
def test_a_moved_checkpoint_ends_with_its_new_copy(has_record):
    given = Trained(checkpoint=Checkpoint())
    move = moves.move_of(given.state, given.id, 0)
    given.commit(moves.arrive(given.state, move, TAKER, given.now))
    assert not given.delete(NODE, job_folder(given.id, 0))
    if not has_record:
        evict(given, given.id)
    assert given.delete(TAKER, job_folder(given.id, 0))


def test_an_evacuated_folder_that_goes_with_its_jobs_record_is_reported_once():
    given = Trained()
    given.commit(given.try_record(TAKER))
    evict(given, given.id)
    given.delete(TAKER, given.attempt, "record")
    given.delete(NODE, given.attempt, "record")
    assert given.state.get(keys.deletion(given.id, "folder")).record.node == TAKER


@pytest.mark.parametrize("reason", ["record", "disk"])
def test_a_folder_that_a_shorter_age_has_deleted_is_no_loss_when_the_age_is_raised_again(reason):
    def set_age(days):
        policy = changed_policy(given.state, {"finished_ms": days * DAY_MS}, given.now)
        given.commit(Txn((), (put(keys.RETENTION, policy),)))

    given = Trained()
    set_age(3)
    given.now += 3 * DAY_MS
    evict(given, given.id)
    assert given.delete(NODE, given.attempt, reason)
    set_age(14)
    assert assess_losses(given.state, given.now) is None


def test_a_custody_without_folders_opens():
    assert msgspec.convert(["job", {}, [], {}, {}, [], {}], Custody) == Custody("job")


@pytest.mark.limits(RECORDED_FOLDERS=0)
def test_further_folders_are_not_recorded():
    assert Trained().try_record(TAKER) is None
