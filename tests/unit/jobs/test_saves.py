"""Which files count as a save, and which folders are therefore cheap."""

from __future__ import annotations

import msgspec
import pytest

from actors.core import job
from actors.core.files.kept import KeptFolder, job_folder
from actors.core.job.files.checkpoint import give_up
from actors.core.job.files.saves import unsaved_after
from actors.core.job.kept_files.artifacts import own_files
from actors.core.job.task_set import advance
from actors.core.retention.folder_limits import FolderAge, groups_of
from actors.errors import Conflict
from actors.model import keys
from actors.model.leftovers import Leftovers, Unsaved
from actors.model.spec import Checkpoint, JobSpec
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.resuming import NEWEST, resume

_DERIVED = ["a/__pycache__/b.cpython-311.pyc", "src/shop.egg-info/SOURCES.txt", "shop/_version.py"]


def test_bytecode_and_build_metadata_leave_a_folder_cheap():
    assert unsaved_after(1, _DERIVED) == Unsaved(1, has_by_products=False)
    is_own = own_files(JobSpec(name="a", type="command"), is_saved=False)
    assert list(filter(is_own, [*_DERIVED, "last.pt"])) == ["last.pt"]


@pytest.mark.parametrize(
    "path",
    ["train.log", "logs/1.txt", "runs/events.out.tfevents.1", "nohup.out", "shop/fast.abi3.so"],
)
def test_a_log_is_no_save_but_keeps_its_folder_costly(path):
    assert unsaved_after(1, [path, *_DERIVED]) == Unsaved(1, has_by_products=True)


@pytest.mark.parametrize(
    "path", ["last.pt", "progress.txt", "catalog.csv", "logs/last.ckpt", "build/model", ".state"]
)
def test_any_other_file_is_a_save(path):
    assert unsaved_after(1, [*_DERIVED, "train.log", path]) is None


@pytest.mark.parametrize(
    "path",
    [
        "outputs/2027-01-02/08-36-20/.hydra/config.yaml",
        "multirun/2027-01-02/08-36-20/multirun.yaml",
        "lightning_logs/version_0/hparams.yaml",
        "wandb/run-20270102_083620-a1/files/config.yaml",
        "wandb/offline-run-20270102_083620-a1/files/wandb-metadata.json",
        "wandb/latest-run",
    ],
)
def test_the_settings_that_a_framework_logs_at_its_start_are_no_save(path):
    assert unsaved_after(1, [path]) == Unsaved(1, has_by_products=True)
    assert unsaved_after(1, [path, f"{path.rpartition('/')[0]}/last.ckpt"]) is None


@pytest.fixture
def given():
    made = Given()
    made.commit(NEWEST)
    return made


def failed(given, unsaved):
    job_id = given.accept(checkpoint=Checkpoint(folder=True))
    ending = job.Ending("failed", "exit", left=Leftovers(has_state=True, unsaved=unsaved))
    given.commit(job.finish(given.state, given.claim(job_id), ending, now_ms=given.now, rand=0))
    return job_id


def group_of(given, job_id, used_by):
    folder = KeptFolder(job_folder(job_id, 0), 1, False, 0, work_ms=5, used_by=used_by)
    return groups_of(given.state, NODE, [folder], FolderAge(1))[0]


def test_the_folder_of_a_typo_is_cheap_and_a_resume_does_without_it(given):
    job_id = failed(given, Unsaved(1))
    group = group_of(given, job_id, keys.attempt(job_id, 0, 1))
    assert (group.result.is_costly, group.limit) == (False, "failed")
    assert group_of(given, job_id, used_by="").result.is_costly, "it may be another state"
    given.commit(give_up(given.state, job_id, NODE, 1, given.now))
    assert given.job(resume(given, job_id)).resumes == ""


@pytest.mark.parametrize("unsaved", [None, Unsaved(1, has_by_products=True), Unsaved(0)])
def test_a_folder_with_saves_logs_or_an_outdated_report_is_costly(given, unsaved):
    job_id = failed(given, unsaved)
    assert group_of(given, job_id, keys.attempt(job_id, 0, 1)).result.is_costly
    given.commit(give_up(given.state, job_id, NODE, 1, given.now))
    with pytest.raises(Conflict, match="can't be resumed"):
        resume(given, job_id)


@pytest.mark.parametrize("of_other_task", [None, Unsaved(1)])
def test_a_folder_of_a_fan_out_is_cheap_only_if_no_task_has_saved(given, of_other_task):
    job_id = given.accept(checkpoint=Checkpoint(), tasks=2)
    given.commit(advance(given.state, job_id, given.now))
    for index, unsaved in enumerate([Unsaved(1), of_other_task]):
        given.finish(given.claim(job_id, index), "failed", left=Leftovers(unsaved=unsaved))
    given.commit(advance(given.state, job_id, given.now))
    is_costly = group_of(given, job_id, keys.attempt(job_id, 0, 1)).result.is_costly
    assert is_costly == (of_other_task is None)
    if not is_costly:
        given.commit(give_up(given.state, job_id, NODE, 1, given.now))
    resume(given, job_id)


def test_a_record_of_an_earlier_release_counts_as_saved():
    stored = msgspec.msgpack.encode([[], [], True])
    assert msgspec.msgpack.decode(stored, type=Leftovers).unsaved is None
