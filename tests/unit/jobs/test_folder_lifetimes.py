"""How long a node keeps the folders of a job with a checkpoint, and which go first."""

import pytest
from msgspec.structs import replace

from actors.core import job
from actors.core.files.kept import KeptFolder, job_folder
from actors.core.job.files.checkpoint import give_up, is_promised
from actors.core.job.keeping import why_deleted
from actors.core.job.kept_files.artifacts import is_uncollected, work_of
from actors.core.job.kept_files.folder_dates import is_needed, kept_until
from actors.core.job.work import put
from actors.core.retention.folder_limits import (
    FolderAge,
    before_deletion,
    groups_of,
    surplus,
    with_superseded,
)
from actors.core.store.txn import Txn
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.core.worth import Worth, in_order, worth_of
from actors.errors import Conflict
from actors.model import keys
from actors.model.cause import Cause
from actors.model.gpu import GpuRequest
from actors.model.keeping import FOREVER_MS, Keep
from actors.model.leftovers import LeftFiles, Leftovers
from actors.model.spec import Checkpoint, JobSpec
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.resuming import NEWEST, failed, resume
from tests.unit.spec import parsing

DAY_MS = 86_400_000
DEFAULT = FolderAge(DAY_MS)


@pytest.fixture
def given():
    made = Given()
    made.commit(NEWEST)
    return made


def left(name, until_ms=1, **fields):
    return KeptFolder(name, until_ms, False, 0, is_left=True, **fields)


def going(given, folders, now_ms=0, age=DEFAULT):
    groups = groups_of(given.state, NODE, folders, age)
    return [(group.job_id, reason) for group, reason in surplus(given.state, groups, now_ms)]


def ended(given, name, ended_ms, *, cause=None, **fields):
    """Return the folder of a new job that has failed."""
    job_id = given.accept()
    record = replace(given.job(job_id), name=name, state="failed", cause=cause)
    record = replace(record, submitted_ms=ended_ms - 1, since_ms=ended_ms)
    given.commit(Txn((), (put(keys.job(job_id), record),)))
    return KeptFolder(keys.attempt(job_id, 0, 1), ended_ms + DAY_MS, False, 0, **fields)


def succeed(given, job_id):
    ending = job.Ending("succeeded", "exit", left=Leftovers(has_state=True))
    given.commit(job.finish(given.state, given.claim(job_id), ending, now_ms=given.now, rand=0))
    return job_id


def test_the_day_of_a_job_folder_starts_with_the_success_of_its_last_resume(given):
    first = failed(given)
    folder = left(job_folder(first, 0))
    assert kept_until(given.state, NODE, folder, DAY_MS) is None
    assert not is_needed(given.state, NODE, folder)
    second = resume(given, first)
    assert is_needed(given.state, NODE, folder) and is_needed(given.state, "earlier", folder)
    ended_ms = given.job(succeed(given, second)).since_ms
    assert kept_until(given.state, NODE, folder, DAY_MS) == ended_ms + DAY_MS
    resume(given, second)
    assert not going(given, [folder], ended_ms + 9 * DAY_MS, FolderAge(DAY_MS, is_set=True))


def test_an_expiry_ends_the_offer_to_resume_without_an_event(given):
    job_id = succeed(given, given.accept(checkpoint=Checkpoint()))
    assert is_promised(given.state, NODE, job_id, 0)
    given.commit(txn := give_up(given.state, job_id, NODE, None, given.now))
    assert not txn.events and kept_until(given.state, NODE, left(job_folder(job_id, 0)), 9) == 0
    with pytest.raises(Conflict, match="has succeeded"):
        resume(given, job_id)


def test_a_node_that_frees_an_outdated_copy_does_not_prevent_a_resume(given):
    job_id = failed(given)
    given.commit(give_up(given.state, job_id, "earlier", 1, given.now))
    assert given.job(resume(given, job_id)).resumes == job_id


def test_the_folder_of_a_failed_attempt_waits_for_the_end_of_its_job(given):
    job_id = given.accept(checkpoint=Checkpoint())
    assert is_needed(given.state, NODE, KeptFolder(keys.attempt(job_id, 0, 1), 1, False, 0))


@pytest.mark.limits(KEPT_FOLDERS=2)
def test_quick_failures_displace_only_each_other(given):
    model = ended(given, "train", 1, work_ms=61_000)
    typos = [ended(given, "train", ms) for ms in (2, 3, 4)]
    assert going(given, [model, *typos]) == [(typos[0].job_id, "limit")]


@pytest.mark.limits(KEPT_FOLDERS=1)
def test_quick_successes_and_quick_failures_do_not_displace_each_other(given):
    plots = [ended(given, "plot", ms, is_left=True) for ms in (1, 4)]
    typos = [ended(given, "backup", ms) for ms in (2, 3)]
    gone = going(given, [*plots, *typos])
    assert gone == [(typos[0].job_id, "limit"), (plots[0].job_id, "limit")]


def test_the_folder_of_a_quick_success_gives_way_before_that_of_a_failure(given):
    typo, plot = (
        ended(given, "a", 1, size_bytes=9),
        ended(given, "b", 2, is_left=True, size_bytes=1),
    )
    results = [group.result for group in groups_of(given.state, NODE, [typo, plot], DEFAULT)]
    assert [each.key for each in in_order(results, 0, by_size=True)] == [plot.attempt, typo.attempt]


def test_no_size_deletes_a_promised_folder(given):
    models = [ended(given, f"train-{n}", n, work_ms=1, size_bytes=15 * 2**30) for n in range(1, 7)]
    assert going(given, models) == []


@pytest.mark.limits(LEFT_FOLDERS=3)
def test_overdue_folders_go_first_and_then_the_oldest_of_the_name_with_the_most(given):
    overdue, other = ended(given, "old", 1, work_ms=1), ended(given, "other", 2, work_ms=1)
    sweep = [ended(given, "sweep", ms, work_ms=9) for ms in (3, 4, 5)]
    gone = going(given, [overdue, other, *sweep], DAY_MS + 1)
    assert gone == [(overdue.job_id, "limit"), (sweep[0].job_id, "limit")]


def test_a_costly_folder_outlasts_its_date_unless_an_admin_set_it_or_its_record_is_gone(given):
    model, typo = ended(given, "a", 1, work_ms=1), ended(given, "a", 1)
    orphan, both = replace(model, attempt=keys.attempt("gone", 0, 1)), [model, typo]
    assert going(given, [*both, orphan], DAY_MS) == []
    assert going(given, [*both, orphan], DAY_MS + 1) == [(typo.job_id, "age"), ("gone", "record")]
    assert len(going(given, both, DAY_MS + 1, FolderAge(DAY_MS, is_set=True))) == 2


@pytest.mark.limits("FOLDER_KEEP_S")
def test_raising_a_nodes_age_leaves_an_earlier_folder_overdue(given):
    model = ended(given, "train", 1, work_ms=1)
    files = LeftFiles("folder", 1, NODE, ("model",), 1, 1, model.until_ms, stays_longer=True)
    record = replace(given.job(model.job_id), left=Leftovers(files=(files,)))
    given.commit(Txn((), (put(keys.job(model.job_id), record),)))
    assert not going(given, [model], 9 * DAY_MS, FolderAge(3 * DAY_MS, is_set=True))
    assert going(given, [model], 9 * DAY_MS, FolderAge(DAY_MS // 2, is_set=True))


@pytest.mark.limits(LEFT_FOLDERS=0)
def test_the_checkpoint_of_a_failure_is_promised_for_the_age_of_records(given):
    job_id = failed(given)
    ended_ms, off_ms = given.job(job_id).since_ms, 21 * DAY_MS
    folder = left(job_folder(job_id, 0), ended_ms + 1000).resumed(off_ms)
    (group,) = groups_of(given.state, NODE, [folder], FolderAge(1000, is_set=True))
    date_ms = ended_ms + off_ms + 14 * DAY_MS
    assert [worth_of(group.result, date_ms - ms) for ms in (1, 0)] == [
        Worth.PROMISED,
        Worth.OVERDUE,
    ]
    assert not surplus(given.state, [group], ended_ms)
    given.commit(txn := before_deletion(given.state, NODE, group, "disk", date_ms))
    assert [e.type for e in txn.events] == [
        "jobd:job:checkpoint_deleted",
        "jobd:job:result_deleted",
    ]
    assert "short of disk space" in why_deleted(given.state, job_id, "checkpoint")


@pytest.mark.limits(KEPT_FOLDERS=0)
def test_a_kept_job_is_beyond_every_age_and_limit(given):
    folder = ended(given, "a", 1)
    (group,) = groups_of(given.state, NODE, [folder], DEFAULT)
    given.commit(Txn((), (put(keys.keep(folder.job_id), Keep(FOREVER_MS)),)))
    assert not going(given, [folder]) and not going(given, [folder], 999 * DAY_MS)
    with pytest.raises(Conflict, match="just been kept"):
        before_deletion(given.state, NODE, group, "disk", 0)


def test_runs_that_overlapped_do_not_supersede_each_other(given):
    nightly = Cause("schedule", "nightly@0")
    folders = [ended(given, "a", ended_ms, cause=nightly, work_ms=1) for ended_ms in (9, 18)]
    slow = replace(given.job(folders[0].job_id), since_ms=30)
    given.commit(Txn((), (put(keys.job(folders[0].job_id), slow),)))
    groups = with_superseded(given.state, NODE, groups_of(given.state, NODE, folders, DEFAULT), 99)
    assert [group.result.is_superseded for group in groups] == [False, False]


def test_only_a_later_costly_run_of_a_definition_supersedes_a_folder(given):
    nightly, other = (Cause("schedule", f"{name}@0") for name in ("nightly", "other"))
    runs = [(nightly, 1), (nightly, 1), (nightly, 0), (other, 1), (None, 1), (None, 1)]
    folders = [ended(given, "a", 9 * n, cause=c, work_ms=w) for n, (c, w) in enumerate(runs, 1)]
    groups = with_superseded(given.state, NODE, groups_of(given.state, NODE, folders, DEFAULT), 99)
    assert [e.job_id for e in groups if e.result.is_superseded] == [folders[0].job_id]


@pytest.mark.parametrize(
    ("gpu", "ran_ms", "work_ms"), [(None, 59_999, 0), (None, 60_000, 60_000), (GpuRequest(), 5, 5)]
)
def test_a_gpu_or_a_minute_makes_work_costly(gpu, ran_ms, work_ms):
    exit_ = ExitRecord(reason="exit", code=0, started_ms=1, ended_ms=1 + ran_ms)
    spec = JobSpec(name="j", type="command", gpu=gpu)
    assert work_of(spec, exit_, job.Ending("succeeded", "exit")) == work_ms


@pytest.mark.parametrize(
    ("place", "is_at_risk"),
    [({}, True), ({"placement": {"pool": "ray"}}, True), ({"cwd": "/srv"}, False)],
)
def test_unrecorded_artifacts_are_at_risk_unless_they_are_in_a_cwd(given, place, is_at_risk):
    spec, attempt = parsing.job(artifacts=["model"], **place), keys.attempt(given.accept(), 0, 1)
    assert is_uncollected(given.state, attempt, spec, None) == is_at_risk
