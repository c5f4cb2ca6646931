"""A job without a result fails, and a fan-out fails if no task has it."""

import pytest
from msgspec.structs import replace

from actors.core.files.listing import FileEntry
from actors.core.job import Ending, task_set
from actors.core.job.files.artifact_records import delete_artifacts
from actors.core.job.files.file_sets import check_sent
from actors.core.job.files.missing_results import (
    lacks_result,
    most_similar,
    unmatched_notice,
    unmatched_patterns,
)
from actors.core.job.kept_files.artifacts import Collected, with_artifacts
from actors.core.job.work import load_job
from actors.core.retention import sole_copies
from actors.core.store.txn import Txn
from actors.core.text.unmatched import failed_for_results, unmatched_note
from actors.errors import InvalidSpec
from actors.model import keys
from actors.model.cache import Cache
from actors.model.codec import SCHEMA, encode
from actors.model.file_set import FileSet
from actors.model.job import Output
from actors.model.job_files import ArtifactRecord, Artifacts, Changes, FileSource, Upload
from actors.model.level import Level
from actors.model.spec import JobSpec
from jobd.cli.jobs.job_ending import Arrival, _warnings
from tests.support.tables import table
from tests.unit.files.nodes import on_loop
from tests.unit.files.working_directories import UPLOADS, attempt, bench
from tests.unit.jobs.file_sets import KEPT, A, B, store
from tests.unit.jobs.given import NODE, Given

OPTIONAL = {"ignore": ("unmatched_artifacts",)}
OUT = Artifacts(("out",))
BUCKET = Artifacts(("out",), uploads=(Upload("out", "s3://bucket/"),))
VOLUME = Artifacts(("out",), changes=(Changes("/app", "."),))
FOLDER, FILE, LINK = FileEntry("out", "directory"), FileEntry("out/a"), FileEntry("out", "link")


def record(*unmatched):
    return ArtifactRecord(set=A, files=1, size_bytes=1, unmatched=unmatched)


@pytest.fixture
def given():
    given = Given()
    given.commit(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
    store(given, A, copies="one")
    return given


@table(
    {
        "nothing": (OUT, [], [], [], False),
        "a sent file, since a formatter may be idle": (OUT, [FILE], [], ["out/a"], True),
        "an empty folder that the job was given": (OUT, [FOLDER], [], ["out"], False),
        "an empty folder of its own": (OUT, [FOLDER], [], [], True),
        "a file that couldn't be kept": (OUT, [], ["out"], [], False),
        "a broken link": (OUT, [LINK], ["out"], [], False),
        "a link that may lead to a sent file of a volume": (VOLUME, [LINK], ["out"], [], True),
        "one of two files": (OUT, [FILE], ["out/b"], [], True),
        "an absolute path": (Artifacts(("/app/out",)), [FILE], [], [], True),
        "a file for a bucket": (BUCKET, [FILE], [], [], True),
        "a folder for a bucket": (BUCKET, [FOLDER], [], [], False),
        "a link for a bucket": (BUCKET, [LINK], [], [], False),
    }
)
def test_what_counts_as_a_result(artifacts, entries, skipped, sent, is_result):
    unmatched = list(unmatched_patterns(artifacts, entries, skipped, sent))
    assert unmatched == ([] if is_result else list(artifacts.paths))


@table(
    {
        "an unmatched pattern": ({}, record("out"), True),
        "all results": ({}, record(), False),
        "nothing was collected": ({}, None, False),
        "optional results": (OPTIONAL, record("out"), False),
        "one task of several": ({"tasks": 2}, record("out"), False),
    }
)
def test_which_attempts_lack_a_result(fields, collected, expected):
    spec = JobSpec(name="j", type="command", artifacts=OUT, **fields)
    assert lacks_result(spec, collected) is expected


def test_the_failure_names_the_closest_files_and_the_remedy():
    written = ["a.log", "zip", "data/backup.tar.gz", "back", "x/y", "backup.tar"]
    similar = most_similar(["backup.tgz"], written)
    assert set(similar) == {"data/backup.tar.gz", "backup.tar", "back"}
    collected = Collected(record("backup.tgz"), lacks_result=True, similar=similar[:1])
    ending = with_artifacts(Ending("succeeded", "exit", 0, output=Output(b"1", 1)), collected)
    assert ending == Ending(
        "failed",
        "artifacts",
        0,
        artifacts=collected.artifacts,
        detail=f"no artifact matches backup.tgz; the job wrote {similar[0]}, so correct the path, "
        "or make it optional with `ignore: [unmatched_artifacts]`",
    )
    assert failed_for_results({"reason": "artifacts", "detail": ending.detail})
    assert not failed_for_results({"reason": "exit", "detail": ending.detail})
    assert not failed_for_results({"reason": "artifacts", "detail": "the disk is full"})


@pytest.mark.parametrize(("reason", "warnings"), [("artifacts", 0), ("exit", 1)])
def test_a_download_does_not_repeat_the_path_for_which_its_job_has_failed(reason, warnings):
    job = {"state": "failed", "reason": reason, "detail": unmatched_note(["modle"])}
    assert len(_warnings(job, Arrival("Downloaded log (1 B).", ["modle"]))) == warnings


@on_loop
async def test_a_node_finds_the_similar_files_and_uploads_nothing(tmp_path):
    spec = replace(UPLOADS, artifacts=replace(BUCKET, paths=("out", "model")))
    async with bench(tmp_path) as it:
        it.network.is_open.set()
        empty = await it.store(FileEntry("model", "directory"), FileEntry("modem"))
        spec = replace(spec, files=(FileSource(set=empty),))
        assert await it.prepare(0, spec) == ""
        for name in ("out", "modle", ".hidden"):
            (it.directories.path(attempt(0)) / "files" / name).touch()

        def collect(spec, has_succeeded=True):
            asked = attempt(0), spec, has_succeeded, it.files
            return it.service.artifacts.collect(*asked, is_stopping=lambda: False)

        collected = await collect(spec)
        assert (collected.lacks_result, collected.similar) == (True, ("modle",))
        assert await collect(spec, has_succeeded=False) == Collected(collected.artifacts)
        assert not it.network.waiting
        assert await collect(replace(spec, **OPTIONAL)) == Collected(collected.artifacts)
        assert len(it.network.waiting) == 1


def fan_out(given, *records, expired=(), **spec):
    """Return a fan-out whose tasks have left these records. A task without one has failed."""
    job_id = given.accept(tasks=len(records), artifacts=KEPT, min_success=1, **spec)
    given.commit(task_set.advance(given.state, job_id, given.now))
    for index, left in enumerate(records):
        notices = (unmatched_notice(left.unmatched, [f"w{index}"]),) if left else ()
        outcome = "succeeded" if left else "failed"
        given.finish(given.claim(job_id, index), outcome, artifacts=left, notices=notices)
    for index in expired:
        given.commit(delete_artifacts(given.state, [keys.artifacts(job_id, index)], given.now))
    given.commit(task_set.advance(given.state, job_id, given.now))
    return given.job(job_id)


def test_a_fan_out_fails_if_no_task_has_a_result(given):
    job = fan_out(given, None, record("log", "model"), record("model"))
    assert (job.state, job.reason) == ("failed", "artifacts")
    assert job.detail.startswith("no artifact matches model in any task; the job wrote w1, ")


@table(
    {
        "one task has it": ([record("model"), record(), record("model")], {}),
        "it is optional": ([record("model")] * 2, OPTIONAL),
        "it may have expired": ([record("model"), record()], {"expired": [1]}),
    }
)
def test_when_a_fan_out_succeeds(records, more, given):
    assert fan_out(given, *records, **more).state == "succeeded"


def test_a_cached_job_without_a_result_serves_only_jobs_that_do_not_need_it(given):
    spec = {"cache": Cache(3_600_000), "artifacts": KEPT}
    given.finish(given.claim(given.accept(**spec, **OPTIONAL)), artifacts=record("model"))
    assert given.job(given.accept(**spec, **OPTIONAL)).reason == "cached"
    assert given.job(given.accept(**spec)).state == "pending"


def test_a_job_does_not_start_from_artifacts_without_a_file(given):
    given.commit(Txn((), ((keys.file_set(B), encode(FileSet(0, 0, (NODE,)))),)))
    source = FileSource(job=given.accept(artifacts=KEPT))
    given.finish(given.claim(source.job), "failed", artifacts=replace(record(), set=B, files=0))
    spec = JobSpec(name="j", type="command", files=(source,))
    with pytest.raises(InvalidSpec, match="contain no file"):
        check_sent(given.state, spec)
    check_sent(given.state, replace(spec, **OPTIONAL))
    check_sent(given.state, replace(spec, files=(replace(source, set=B),)))  # as in a retry


def test_artifacts_whose_set_is_unknown_do_not_count_as_empty(given):
    source = FileSource(job=given.accept(artifacts=KEPT))
    given.finish(given.claim(source.job), artifacts=record())
    given.commit(Txn((), ((keys.file_set(A), None),)))
    check_sent(given.state, JobSpec(name="j", type="command", files=(source,)))


@pytest.mark.parametrize("left", [None, record("model")])
def test_only_uncollected_artifacts_make_a_cheap_folder_a_sole_copy(given, left):
    job_id = given.accept(artifacts=KEPT)
    given.finish(given.claim(job_id), "failed", reason="artifacts", artifacts=left)
    folders = list(sole_copies._folders(given.state, load_job(given.state, job_id), given.now))
    assert len(folders) == (0 if left else 1)
