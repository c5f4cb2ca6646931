"""What the adoption of a worker would undo, and what a restored cluster learns from its report."""

from msgspec.structs import replace

from actors.core.job.outages.carryover import next_txn, report, unknown_attempts
from actors.core.job.outages.newer_state import (
    Differences,
    Verdict,
    backup_records,
    choose,
    differences,
    record,
)
from actors.model import keys
from actors.model.dataset import Dataset
from actors.model.event import Event
from actors.model.hook import Delivery, HookRecord
from actors.model.restore import Restore
from actors.model.trigger import EventSource
from tests.support.tables import table
from tests.unit.retention.records import (
    ATTEMPT,
    END,
    JOB,
    OTHER,
    OTHER_SET,
    PC,
    THIRD,
    VOTER,
    artifacts,
    commit,
    dataset,
    file_set,
    job,
    open_attempt,
    ran,
    read,
    spec,
    store,
    task,
    uptime,
    write,
)


def hook(updated_ms=1, fires=0):
    fields = {"principal": "", "created_ms": 1, "events": EventSource(()), "fires": fires}
    return {keys.hook("page"): HookRecord(updated_ms=updated_ms, **fields)}


def delivery(state):
    record = Delivery(event=Event(1, 0, 1, "a", ""), state=state, created_ms=1, due_ms=1)
    return {keys.delivery("page", 1, 0): record}


def progress(**fields):
    """A later version of a job's record. Its spec is written only once."""
    return {keys.job(JOB): job(**fields)[keys.job(JOB)]}


WAITING, SAVED = job("pending"), {keys.template("nightly"): spec()}


@table(
    {
        "nothing has happened": (WAITING | SAVED | hook() | delivery("pending"), {}, ""),
        "only unrelated records have changed": (
            WAITING | job(id_=OTHER) | SAVED | hook(),
            uptime(1),
            "",
        ),
        "a job has started": (WAITING, progress(state="running"), "jobs that run again"),
        "a fan-out has": (
            WAITING,
            progress(state="running", n=0, started_ms=1),
            "jobs that run again",
        ),
        "a further task has": (job("running", tasks=2, n=0), task(1), "jobs that run again"),
        "a task was only created": (
            job("running", tasks=2, n=0) | task(0),
            task(1, "pending", n=0),
            "",
        ),
        "it has run and gone": (WAITING, dict.fromkeys(WAITING), "jobs that run again"),
        "it was only moved in the queue": (WAITING, progress(state="pending", front_ms=1), ""),
        "it was cancelled": (
            WAITING,
            progress(state="cancelled", last=(), cancel_ms=1),
            "jobs, or their cancel",
        ),
        "after its start": (
            WAITING,
            progress(state="cancelled", cancel_ms=1),
            "jobs that run again",
        ),
        "a new job": ({}, WAITING, "jobs, or their cancel"),
        "a definition was edited": (SAVED, SAVED, "records whose changes"),
        "or deleted": (SAVED, dict.fromkeys(SAVED), "deleted records"),
        "a hook was edited": (hook(), hook(updated_ms=2), "records whose changes"),
        "it has only fired": (hook(), hook(fires=1), ""),
        "a message was sent": (
            delivery("pending"),
            dict.fromkeys(delivery("pending")),
            "hooks that send",
        ),
        "a message is new": ({}, delivery("pending"), "hooks whose unsent"),
    }
)
def test_what_an_adoption_would_undo(at_backup, since, beginning):
    worker, restored = store(at_backup), store(at_backup)
    revision = restored.revision
    write(restored, job("pending", THIRD) | {keys.template("later"): spec()})
    if since:
        write(worker, since)
    lines = differences(worker, backup_records(restored, revision))
    assert [line[: len(beginning)] for line in lines] == ([beginning] if beginning else [])


@table(
    {
        "after a hold, a worker is careful": (True, None, ("a job",), False),
        "without one, it isn't": (False, None, ("a job",), True),
        "the admin insists": (True, True, ("a job",), True),
        "the admin asks for care": (False, False, ("a job",), False),
        "it isn't ahead": (True, False, (), True),
    }
)
def test_when_a_worker_follows(with_hold, insists, lines, may_follow):
    state = store({keys.RESTORE: Restore({}, with_hold)})
    if txn := choose(state, PC, END, insists=insists):
        commit(state, txn)
    assert choose(state, PC, END, insists=insists) is None
    if lines:
        commit(state, record(state, PC, Differences(lines), END))
    assert record(state, PC, Differences(lines), END) == Verdict(may_follow)


def carried_over(worker, backup, **data):
    """Record all of `PC`'s report. Return the restored state and the pages."""
    state, pages = store(backup), report(store(worker), PC, **{"checkpoints": ()} | data)
    for page in pages:
        for _ in range(5):
            if txn := next_txn(state, PC, page, END):
                commit(state, txn)
        assert txn is None
    return state, pages


RUNNING, RAN_TWICE = job("running") | open_attempt(), job(last=(ran(), ran(n=2)))


@table(
    {
        "both show it running": (RUNNING, RUNNING, "running", 1, 0),
        "only the backup does": (job(), RUNNING, "failed", 1, 0),
        "it runs on another node": (
            RAN_TWICE,
            job("running") | open_attempt(VOTER),
            "running",
            1,
            2,
        ),
        "the worker has run it twice": (RAN_TWICE, WAITING, "pending", 2, 0),
        "it has just started it": (RUNNING, WAITING, "pending", 1, 0),
        "another node has run it": (
            job(last=(ran(on=VOTER),)) | open_attempt(VOTER, n=2),
            WAITING,
            "pending",
            0,
            0,
        ),
        "the backup lacks the task": (
            job(tasks=2, last=()) | task(1),
            job("pending", tasks=2),
            "pending",
            0,
            1,
        ),
        "it has been cancelled since": (RAN_TWICE, job("cancelled", last=()), "cancelled", 0, 0),
        "so has a fan-out": (
            job(tasks=2, last=()) | task(1),
            job("cancelled", tasks=2, last=()),
            "cancelled",
            0,
            0,
        ),
    }
)
def test_no_attempt_of_a_worker_is_repeated_under_its_number(worker, backup, state, n, undone_n):
    found = read(carried_over(worker, backup)[0], keys.job(JOB))
    assert (found.state, found.n, found.undone_n) == (state, n, undone_n)


PUSHED = dataset() | file_set(PC)
OTHER_PHOTOS = {keys.dataset("photos"): Dataset(OTHER_SET, 1, 9, VOTER, END)}


@table(
    {
        "a new dataset": (PUSHED, {}, ["photos"]),
        "the backup has it": (PUSHED, PUSHED, ["photos"]),
        "its name has been used since": (
            PUSHED,
            OTHER_PHOTOS,
            ["photos", "recovered-photos-aaaaaaaa"],
        ),
        "another node has it": (dataset() | file_set(VOTER), {}, []),
        "unknown artifacts": (job() | artifacts(), {}, [f"recovered-{JOB}-aaaaaaaa"]),
        "known artifacts": (artifacts(), artifacts(), []),
        "they have no files": (artifacts(files=0), {}, []),
        "another node has them": (artifacts() | file_set(VOTER), {}, []),
    }
)
def test_which_files_of_a_worker_become_datasets(worker, backup, names):
    state, _ = carried_over(worker, backup)
    assert [keys.last(key) for key, _ in state.scan(keys.DATASETS)] == names


@table(
    {
        "the backup knows its end": (job(), False),
        "it is still running": (RUNNING, False),
        "another node got its number": (job("running") | open_attempt(VOTER), True),
        "and has finished": (job(last=(ran(on=VOTER),)), True),
        "only the restore has ended it": (job(last=(replace(ran(), cause="restore"),)), True),
        "the job is unknown": ({}, True),
    }
)
def test_which_folders_a_worker_protects(records, is_protected):
    assert unknown_attempts(store(records), PC, [ATTEMPT]) == ((ATTEMPT,) if is_protected else ())
