"""The records of finished work, as dictionaries that a row of a table joins with `|`.

Unless a row says otherwise, the job `JOB` has run for a second on `PC`, and has ended at `END`.
"""

from actors.core.dag.definition import define
from actors.core.files.kept import KeptFolder
from actors.core.records.retention_policy import default_policy
from actors.core.store.state import State
from actors.core.store.txn import Committed, Txn
from actors.model import keys
from actors.model.cause import Cause
from actors.model.checkpoint import Custody
from actors.model.codec import SCHEMA, decode, encode
from actors.model.dataset import Dataset
from actors.model.file_set import FileSet
from actors.model.health import HealthRecord
from actors.model.ids import make_id
from actors.model.job import TERMINAL, Attempt, Job, Output, Summary, Task
from actors.model.job_files import KEEP_MS, ArtifactRecord, Artifacts, FileSource
from actors.model.keeping import FOREVER_MS, Deletion, Keep, Uptime
from actors.model.leftovers import LeftFiles, Leftovers
from actors.model.level import Level
from actors.model.node import NodeRecord
from actors.model.pipeline import PipelineSpec, StepSpec
from actors.model.retention import RetentionPolicy
from actors.model.run import Run, Step
from actors.model.session import Session
from actors.model.spec import Checkpoint, JobSpec
from actors.model.workspace import Workspace, WorkspaceId

MINUTE, HOUR, DAY = 60_000, 3_600_000, 86_400_000
WEEK = 7 * DAY
END = 1_700_000_000_000
JOB, OTHER, THIRD, RUN, OUTER, RERUN = (make_id(END - DAY, n) for n in range(6))
PC, VOTER, LAPTOP = "pc", "voter", "laptop"
SET, OTHER_SET = "a" * 64, "b" * 64
ATTEMPT, RESULT = keys.attempt(JOB, 0, 1), keys.artifacts(JOB, 0)

CHECKPOINT, RESUMABLE = Checkpoint(), Checkpoint(folder=True)
MODEL, SENT = Artifacts(("model",)), (FileSource(set=SET),)


def store(records=()):
    """Return the state of three nodes of this release, with these records."""
    state = State()
    write(state, level(SCHEMA) | node(PC) | node(VOTER) | node(LAPTOP) | dict(records))
    return state


def write(state, records):
    """Store some records, and delete those that are None."""
    ops = ((key, None if record is None else encode(record)) for key, record in records.items())
    commit(state, Txn((), tuple(ops)))


def commit(state, txn):
    assert isinstance(state.apply(txn), Committed)


def conflicts(state, txn):
    return not isinstance(state.apply(txn), Committed)


def read(state, key):
    entry = state.get(key)
    return None if entry is None else entry.record


# -- the cluster


def level(schema):
    return {keys.LEVEL: Level(schema)}


def node(id_, state="up", **fields):
    return {keys.node(id_): NodeRecord(id_, **fields), keys.session(id_): Session(state, 1, END)}


def drained(id_):
    return node(id_, drain="finish")


def removed(id_):
    return {keys.node(id_): None, keys.session(id_): None}


def uptime(hours, id_=PC):
    """The node has been up for so many whole hours since `END`."""
    return {keys.uptime(id_): Uptime(tuple(END + 1 + n * HOUR for n in range(hours + 1)))}


def policy(**fields):
    default = default_policy()
    defaults = {name: getattr(default, name) for name in default.__struct_fields__}
    return {keys.RETENTION: RetentionPolicy(**defaults | fields)}


# -- work


def ran(ms=1000, n=1, *, outcome="succeeded", reason="exit", on=PC, ended_ms=END):
    return Summary(n, outcome, reason, on, ended_ms - ms, ended_ms)


COSTLY = (ran(MINUTE),)


def spec(**fields):
    return JobSpec(**{"name": "train", "type": "command"} | fields)


def job(state="succeeded", id_=JOB, *, workspace="", **fields):
    """Each field goes to the job's record, to its spec, or to both."""
    last = fields.setdefault("last", (ran(),) if state in TERMINAL else ())
    defaults = {"name": "train", "type": "command", "since_ms": END, "submitted_ms": END - DAY}
    fields = defaults | {"state": state, "n": len(last) + (state == "running")} | fields
    assert fields.keys() <= {*Job.__struct_fields__, *JobSpec.__struct_fields__}

    def record(kind, **more):
        return kind(**{k: v for k, v in fields.items() if k in kind.__struct_fields__}, **more)

    return {
        keys.job(id_): record(Job, workspace=workspace),
        keys.spec(id_): record(JobSpec, workspace=WorkspaceId(workspace) if workspace else None),
    }


def resumable_failure(id_=JOB, **fields):
    return job("failed", id_, checkpoint=CHECKPOINT, **fields)


def task(index, state="succeeded", **fields):
    fields = {"state": state, "since_ms": END, "n": 1, "last": (ran(),)} | fields
    return {keys.task(JOB, index): Task(**fields)}


def open_attempt(on=PC, id_=JOB, n=1, started_ms=END):
    return {keys.attempt(id_, 0, n): Attempt(on, 0, "supervisor", started_ms)}


def run(state="succeeded", id_=RUN, **fields):
    defaults = {"pipeline": "nightly", "definition": "d", "since_ms": END, "created_ms": 1}
    return {keys.run(id_): Run(state=state, pipeline_revision=1, **defaults | fields)}


DEFINED, _ops = define(PipelineSpec(name="nightly", steps=(StepSpec(name="train"),)))
DEFINITION = {key: decode("definition", value) for key, value in _ops}


def step(state="succeeded", of=RUN, name="train", **fields):
    return {keys.step(of, name): Step(state=state, since_ms=END, **fields)}


def keep(until_ms=FOREVER_MS, id_=JOB, tasks=1):
    return {keys.keep(id_): Keep(until_ms, tasks)}


def workspace(id_="w", **fields):
    return {keys.workspace(id_): Workspace(folder="/code", used_ms=END, **{"node": PC} | fields)}


# -- files


def file_set(*holders, copies="none", digest=SET, idle_since_ms=0):
    return {keys.file_set(digest): FileSet(9, 1, holders, copies, idle_since_ms)}


def used_by(owner, digest=SET):
    return {keys.file_reference(digest, owner): True}


def artifact_record(*, keep_ms=KEEP_MS, created_ms=END, **fields):
    defaults = {"set": SET, "files": 1, "size_bytes": 9, "attempt": 1, "node": PC}
    dates = {"created_ms": created_ms, "expires_ms": created_ms + keep_ms}
    return ArtifactRecord(**defaults | dates | fields)


def artifacts(key=RESULT, **fields):
    """A task's artifacts, which only `PC` holds."""
    record = artifact_record(**fields)
    return {key: record} | file_set(PC, digest=record.set) | used_by(key, record.set)


def last_success(at_ms=END, definition=None):
    return {keys.health(definition or keys.schedule("nightly")): HealthRecord(success_ms=at_ms)}


NIGHTLY = Cause("schedule", "nightly@2027-01-01T03:00:00+00:00")
BACKUP = job(cause=NIGHTLY) | artifacts() | last_success()


def dataset(name="photos", *, on=PC, is_from_job=False):
    key = keys.dataset(name)
    return {key: Dataset(SET, 1, 9, on, END, is_from_job)} | used_by(key)


def large_output():
    return {keys.output(JOB, 0): Output(None, 9, "digest")}


def left_files(n=1, *, place="folder", on=PC, stays_longer=True, until_ms=END + DAY, size=9):
    return LeftFiles(place, n, on, ("model",), 1, size, until_ms, stays_longer)


def left(*more, **fields):
    """What a job's record says of its folder, and of `more` files."""
    return Leftovers((left_files(**fields), *more))


def custody(owner=JOB, **fields):
    return {keys.custody(JOB): Custody(owner, **fields)}


def deleted(kind, *, on=PC, at_ms=END + HOUR, **fields):
    gone = Deletion(kind=kind, reason="disk", at_ms=at_ms, node=on, **fields)
    return {keys.deletion(JOB, kind): gone}


def marker(n=1, id_=JOB, index=0, *, until_ms=END + DAY, is_uncollected=False, **fields):
    """A node's note about the folder of an attempt, or about a job folder if `n` is 0."""
    return KeptFolder(keys.attempt(id_, index, n), until_ms, is_uncollected, END, **fields)
