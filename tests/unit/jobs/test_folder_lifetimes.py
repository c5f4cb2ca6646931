"""How long a node keeps the folders of a job with a checkpoint, and which go first."""

import pytest

from actors.core import job
from actors.core.files.kept import KeptFolder, job_folder
from actors.core.job.artifacts import is_uncollected, work_of
from actors.core.job.checkpoint import give_up, is_promised
from actors.core.job.folders import is_needed, kept_until, surplus
from actors.core.storage.cleaning import in_cleaning_order
from actors.core.storage.disk_users import DiskItem
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.errors import Conflict
from actors.model import keys
from actors.model.gpu import GpuRequest
from actors.model.leftovers import Leftovers
from actors.model.spec import Checkpoint, JobSpec
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.resuming import NEWEST, failed, resume
from tests.unit.spec import parsing

DAY_MS = 86_400_000


@pytest.fixture
def given():
    made = Given()
    made.commit(NEWEST)
    return made


def left(name, until_ms=1, **fields):
    return KeptFolder(name, until_ms, False, 0, is_left=True, **fields)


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
    assert not surplus(given.state, NODE, [folder], DAY_MS, ended_ms + 9 * DAY_MS)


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


@pytest.mark.limits(LEFT_FOLDERS=4, LEFT_FOLDERS_BYTES=10)
@pytest.mark.parametrize(("size_bytes", "going"), [(1, ["short"]), (5, ["short", "medium"])])
def test_the_cheapest_work_goes_first_but_never_at_once(given, size_bytes, going):
    work = {"huge": 9, "long": 8, "short": 2, "medium": 5, "newest": 1}
    sizes = dict.fromkeys(work, size_bytes) | {"huge": 1000}
    folders = [
        left(keys.attempt(name, 0, 1), until_ms, work_ms=work[name], size_bytes=sizes[name])
        for until_ms, name in enumerate(work, 1)
    ]
    assert [each.job_id for each in surplus(given.state, NODE, folders, DAY_MS, 0)] == going


def test_a_full_disk_takes_the_cheapest_work_first_whatever_its_kind():
    order = [("folder", 0), ("logs", 0), ("folder", 1), ("checkpoint", 2), ("folder", 3)]
    items = [
        DiskItem(kind=k, name="", size_bytes=1, is_expendable=True, work_ms=w) for k, w in order
    ]
    assert in_cleaning_order(items[::-1]) == items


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
