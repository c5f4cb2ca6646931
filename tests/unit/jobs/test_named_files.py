"""The files that a spec names, those that a retry needs, and the record of a large output."""

from contextlib import nullcontext

import pytest
from msgspec.structs import replace

from actors.core.job.files.file_sets import (
    Holders,
    check_sent,
    holders_for,
    keep_files,
    lacking_bytes,
)
from actors.core.job.files.lost_inputs import check_inputs
from actors.core.job.files.output_records import may_record, record_output
from actors.core.job.files.value_files import may_have_result_files, with_value_folders
from actors.core.python.tags import FILE
from actors.core.python.variables import ARGUMENT_FILES, ARGUMENTS, RESULTS, SMALL_OUTPUT
from actors.core.store.txn import Txn
from actors.core.supervisor.launch import Launch
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.errors import JobdError, NotFound
from actors.model import keys
from actors.model.cache import Cache
from actors.model.file_set import FileSet
from actors.model.job import Output
from actors.model.job_files import Artifacts, FileSource
from actors.model.run_changes import RunChanges
from actors.model.spec import Placement
from tests.support.tables import table
from tests.unit.retention.records import (
    COSTLY,
    DAY,
    END,
    JOB,
    MODEL,
    OTHER,
    OTHER_SET,
    PC,
    RUN,
    SENT,
    SET,
    VOTER,
    WEEK,
    artifact_record,
    artifacts,
    commit,
    dataset,
    deleted,
    file_set,
    job,
    large_output,
    node,
    read,
    removed,
    spec,
    store,
    used_by,
)

OWNER = keys.spec(OTHER)
UPLOADED = file_set(PC, copies="majority")
OF_JOB, PHOTOS = FileSource(job=JOB), FileSource(dataset="photos")
FAN_OUT = artifacts(tasks=2) | artifacts(keys.artifacts(JOB, 1), tasks=2, set=OTHER_SET)


@table(
    {
        "sent files": (UPLOADED, FileSource(set=SET), [(SET, "")]),
        "a URL": ({}, FileSource(url="u"), [("", "")]),
        "a repository": ({}, FileSource(git="u"), [("", "")]),
        "a secret": ({}, FileSource(secret="key"), [("", "")]),
        "a dataset as it is now": (dataset() | file_set(PC), PHOTOS, [(SET, "")]),
        "a retry keeps its contents": (
            dataset() | FAN_OUT,
            replace(PHOTOS, set=OTHER_SET),
            [(OTHER_SET, "")],
        ),
        "artifacts": (job() | artifacts(), OF_JOB, [(SET, "")]),
        "each task has a folder": (
            FAN_OUT,
            replace(OF_JOB, target="/in"),
            [(SET, "/in/0"), (OTHER_SET, "/in/1")],
        ),
        "one task": (FAN_OUT, replace(OF_JOB, task=1), [(OTHER_SET, "")]),
        "a step's job": (artifacts(), replace(OF_JOB, step="train"), [(SET, "")]),
    }
)
def test_which_sets_a_stored_spec_names(records, source, stored):
    state, wanted = store(records), spec(files=(source,))
    kept, change = keep_files(state, OWNER, wanted)
    assert [(each.set, each.target) for each in kept.files] == stored
    assert len(change.ops) == len(kept.file_sets)
    commit(state, Txn(check_sent(state, wanted), ()))


def test_a_template_keeps_only_the_name_of_a_dataset():
    assert keep_files(store(dataset()), keys.template("a"), spec(files=(PHOTOS,)))[0].files == (
        PHOTOS,
    )


def using(*sources):
    return {"files": sources}


@pytest.mark.limits(FILE_SOURCES=2)
@table(
    {
        "a path": ({}, using(FileSource(source=".")), "path on your machine"),
        "the path of a build": ({}, {"backend": {"build": {}}}, "path on your machine"),
        "a build that wasn't uploaded": ({}, {"backend": {"build": {"set": SET}}}, "no file set"),
        "a step outside a pipeline": ({}, using(FileSource(step="train")), "only a step"),
        "an unfinished job": (job("running") | artifacts(), using(OF_JOB), "has not finished"),
        "a job that wanted none": (job(), using(OF_JOB), "--folder"),
        "a job that left none": (job(artifacts=MODEL), using(OF_JOB), "left none"),
        "a cancelled job": (job("cancelled", artifacts=MODEL), using(OF_JOB), "--folder"),
        "deleted artifacts": (deleted("artifacts"), using(OF_JOB), "short of disk space"),
        "a task without any": (artifacts(), using(replace(OF_JOB, task=1)), "task 1 of job"),
        "an unknown dataset": ({}, using(PHOTOS), "no dataset photos"),
        "too many entries": (FAN_OUT, using(OF_JOB, FileSource(url="u")), "FILE_SOURCES"),
    }
)
def test_which_files_are_refused(records, fields, refusal):
    with pytest.raises(JobdError, match=refusal):
        check_sent(store(records), spec(**fields))


def large(*holders, digest=SET, size_bytes=2**20):
    return {keys.file_set(digest): FileSet(size_bytes, 1, holders)}


@table(
    {
        "a mebibyte is worth a preference": (large(PC), Holders(frozenset([PC])), 2**20),
        "less is not": (large(VOTER, size_bytes=2**20 - 1), Holders(), 0),
        "the node with the most bytes": (
            large(PC, VOTER) | large(VOTER, digest=OTHER_SET),
            Holders(frozenset([VOTER])),
            0,
        ),
        "the only holder is away": (large(PC) | node(PC, "lost"), Holders(away=(PC,)), 2**20),
        "one of two is": (large(PC, VOTER) | node(PC, "lost"), Holders(frozenset([PC, VOTER])), 0),
        "nobody is left to wait for": (large(PC) | removed(PC), Holders(), 2**20),
    }
)
def test_where_the_files_of_a_job_are(records, holders, voter_lacks_bytes):
    state, wanted = store(records), spec(files=(*SENT, FileSource(set=OTHER_SET)))
    assert (holders_for(state, wanted), lacking_bytes(state, wanted, VOTER)) == (
        holders,
        voter_lacks_bytes,
    )


CODE = FileSource(set=SET, source="src")
FROM_OTHER = FileSource(set=SET, job=OTHER)


@table(
    {
        "the job still has them": (job(files=SENT) | used_by(keys.spec(JOB)), ""),
        "somebody has sent them again": (job(files=SENT) | UPLOADED, ""),
        "the other job's artifacts are there": (job(files=(FROM_OTHER,)) | file_set(PC), ""),
        "a URL or a dataset": (job(files=(FileSource(url="u"), replace(PHOTOS, set=SET))), ""),
        "sent files": (job(files=(CODE,)), "jobctl run --send src"),
        "another job's artifacts": (job(files=(FROM_OTHER,)), "jobctl run --from-job JOB"),
        "a step": (job(files=SENT, run=RUN), f"jobctl retry {RUN} --latest"),
        "a saved job": (
            job(files=SENT, changes=RunChanges()) | {keys.template("train"): spec()},
            f"jobctl retry {JOB} --latest",
        ),
        "files for one start": (
            job(files=(*SENT, FileSource(set=OTHER_SET)), changes=RunChanges(file_sets=(SET,))),
            "jobctl start train",
        ),
        "a function": (job(files=SENT, type="python"), "Call the function again"),
        "a script": (job(files=(CODE, *SENT), type="python"), "--send src --send PATH"),
        "an upload through the API": (job(files=SENT), "--send PATH"),
    }
)
def test_a_retry_says_how_to_send_files_that_have_made_room(records, remedy):
    with pytest.raises(NotFound) if remedy else nullcontext() as raised:
        check_inputs(store(records), JOB, records[keys.job(JOB)], records[keys.spec(JOB)])
    assert not remedy or remedy in raised.value.remedy


OUTPUT = job(last=COSTLY) | large_output()


@table(
    {
        "costly work": (OUTPUT, WEEK),
        "a keep lengthens its life": (
            OUTPUT | job(last=COSTLY, artifacts=Artifacts((), 2 * WEEK)),
            2 * WEEK,
        ),
        "but doesn't shorten it": (OUTPUT | job(last=COSTLY, artifacts=Artifacts((), DAY)), WEEK),
        "an earlier task's output was deleted": (OUTPUT | deleted("output", at_ms=END - 1), WEEK),
        "its own was": (OUTPUT | deleted("output", at_ms=END), None),
        "cheap work": (job() | large_output(), None),
        "the job goes on": (OUTPUT | job("pending", last=COSTLY), None),
        "the job has gone": (large_output() | deleted("output"), None),
        "the output is in the store": (OUTPUT | {keys.output(JOB, 0): Output(b"1", 1)}, None),
        "there is none": (job(last=COSTLY), None),
    }
)
def test_which_large_outputs_get_a_record_once(records, age_ms):
    state = store(records | file_set(PC))
    txn = record_output(state, JOB, 0, SET, PC, END)
    assert (txn is None) is (age_ms is None)
    if txn:
        commit(state, txn)
        assert read(state, keys.stored_output(JOB, 0)).expires_ms == END + age_ms
        assert record_output(state, JOB, 0, SET, PC, END) is None


@table(
    {
        "its own node": ({}, PC, True),
        "a node with a copy": ({}, VOTER, False),
        "once the first is removed": (removed(PC), VOTER, True),
    }
)
def test_who_records_a_large_output(records, on, expected):
    assert may_record(store(records), artifact_record(), on) is expected


IN_POOL, WITH_ARGUMENTS = Placement(pool="ray"), (FileSource(set=SET, target=ARGUMENT_FILES), *SENT)


@table(
    {
        "a plain call": (job(), {RESULTS}),
        "a step's result has no files": (job(run=RUN, cache=Cache(1)), set()),
        "a cached result": (job(cache=Cache(1)), {RESULTS, SMALL_OUTPUT}),
        "a checked result": (job(output_schema={}), {RESULTS, SMALL_OUTPUT}),
        "a replayed result": (job(parent=OTHER), {RESULTS, SMALL_OUTPUT}),
        "large arguments": (job(files=WITH_ARGUMENTS), {RESULTS, ARGUMENTS}),
        "a pool's worker chooses the folders": (
            job(placement=IN_POOL, parent=OTHER),
            {SMALL_OUTPUT},
        ),
    }
)
def test_which_folders_a_function_is_told_of(records, variables):
    wanted, record = records[keys.spec(JOB)], records[keys.job(JOB)]
    launch = with_value_folders(Launch(argv=()), wanted, record, "/top")
    assert set(launch.environment) == variables


CALL, NAMING = spec(type="python", backend={"function": "f"}), {"code": 0, "output": FILE.encode()}


@table(
    {
        "its output names a file": (CALL, NAMING, True),
        "its output is too large to tell": (CALL, {"code": 0, "output_path": "/out"}, True),
        "it has no output": (CALL, {"code": 0}, False),
        "it has failed": (CALL, NAMING | {"code": 1}, False),
        "a script": (spec(type="python"), NAMING, False),
        "a function in another language": (replace(CALL, type="js"), NAMING, False),
    }
)
def test_whose_result_may_name_files(wanted, fields, expected):
    assert may_have_result_files(wanted, ExitRecord(reason="exit", **fields)) is expected
