"""What a workspace's record allows: a place in its line, its deletion, and that of a copy."""

import pytest

from actors.core.job.files.workspace import why_unreturned
from actors.core.job.files.workspace_life import (
    create,
    delete,
    fate_of_copy,
    record_size,
    recover,
    settle,
    sign_off,
)
from actors.core.job.files.workspace_turns import join_line, repeated_run, take_turn
from actors.core.job.work import load_job
from actors.core.store.txn import Txn
from actors.errors import Conflict, JobdError, NotFound
from actors.model import keys
from actors.model.node import NodeProfile
from actors.model.pool import PoolLease
from actors.model.resources import Resources
from actors.model.spec import Placement
from tests.support.tables import table
from tests.unit.retention.records import (
    ATTEMPT,
    END,
    JOB,
    LAPTOP,
    OTHER,
    PC,
    THIRD,
    VOTER,
    commit,
    conflicts,
    job,
    node,
    open_attempt,
    ran,
    read,
    removed,
    spec,
    store,
    workspace,
    write,
)

IN_POOL = Placement(pool="big")
KEY = keys.workspace("w")
MOVED = workspace(node=VOTER, generation=3, left={PC: 2})


@table(
    {
        "the workspace itself": (workspace(generation=3), 1, "current"),
        "a recorded move has left it": (MOVED, 2, "delete"),
        "a restore may have hidden its work": (MOVED, 1, "leave"),
        "even at the present generation": (MOVED, 3, "leave"),
        "its arrival wasn't recorded": (workspace(node=VOTER, left={PC: 0}), 0, "leave"),
        "a restore has undone its arrival": (MOVED, 4, "unrecorded"),
        "the machine has a new identity": (MOVED | removed(VOTER), 3, "unrecorded"),
        "it is the last copy": (MOVED | removed(VOTER), 2, "leave"),
        "a user has deleted the workspace": (workspace(deleting=(PC,)), 1, "delete"),
        "it is newer than a restored backup": ({}, 1, "unrecorded"),
    }
)
def test_the_fate_of_a_nodes_copy(records, generation, fate):
    assert fate_of_copy(store(records), "w", PC, generation) == fate


@table(
    {
        "others have yet to": (workspace(deleting=(PC, VOTER)), (VOTER,)),
        "it is the last": (workspace(deleting=(PC,)), None),
        "the other has been removed": (workspace(deleting=(PC, VOTER)) | removed(VOTER), None),
    }
)
def test_a_deleted_workspace_has_its_record_until_each_node_has_signed_off(records, awaited):
    state = store(records)
    commit(state, sign_off(state, "w", PC, END))
    record = read(state, KEY)
    assert (record and record.deleting) == awaited
    assert (
        sign_off(state, "w", PC, END) is None and sign_off(store(workspace()), "w", PC, END) is None
    )


def test_a_workspace_is_deleted_only_without_unfinished_runs():
    state = store(workspace(line=(JOB,)) | job("pending"))
    with pytest.raises(Conflict, match="has not finished"):
        delete(state, "w", END)
    write(state, job())
    commit(state, delete(state, "w", END))
    assert read(state, KEY).deleting == (LAPTOP, PC, VOTER)
    with pytest.raises(NotFound):
        delete(state, "w", END)


def test_only_an_open_attempt_gives_a_new_workspace_its_node():
    state = store(workspace(node=""))
    txn = settle(state, "w", ATTEMPT, PC, END)
    assert conflicts(state, txn)
    write(state, open_attempt())
    commit(state, txn)
    assert settle(state, "w", ATTEMPT, VOTER, END) is None


@pytest.mark.parametrize(("attempt", "owner"), [({}, ""), (open_attempt(), JOB)])
def test_no_finished_job_can_be_resumed_in_a_recovered_copy(attempt, owner):
    state = store(workspace(owner=JOB) | attempt)
    commit(state, recover(state, "w", VOTER, 4 if attempt else 0, END))
    record = read(state, KEY)
    assert (record.node, record.owner, record.generation) == (VOTER, owner, 4 if attempt else 1)


def test_only_a_change_of_a_workspace_is_written():
    state = store(workspace(size_bytes=1))
    assert create(state, "w", "/code", END) is None and create(state, "w", "/moved", END)
    assert record_size(state, "w", 1, END) is None and record_size(state, "w", 2, END)
    assert record_size(state, "unknown", 2, END) is None


def new_run(records, **fields):
    """Return the line after the run `THIRD` has joined it."""
    state, new = store(records), job("pending", THIRD, workspace="w", submitted_ms=END, **fields)
    commit(state, Txn(*join_line(state, THIRD, *new.values())))
    return read(state, KEY).line


def in_line(state="pending", **fields):
    return workspace(line=(JOB,), owner=JOB) | job(state, workspace="w", **fields)


LATER = {"due_ms": END + 1}
UNFIT = node(PC, profile=NodeProfile(1, Resources(), ("js",)))


@table(
    {
        "behind a waiting run": (in_line(), {}, (JOB, THIRD)),
        "a finished run leaves the line": (in_line("failed"), {}, (THIRD,)),
        "unless the next has yet to hear of it": (
            in_line("failed") | workspace(line=(JOB, OTHER)) | job("pending", OTHER),
            {},
            (JOB, OTHER, THIRD),
        ),
        "before a run for a later time": (in_line("scheduled", **LATER), {}, (THIRD, JOB)),
        "behind one for the same time": (in_line("scheduled", **LATER), LATER, (JOB, THIRD)),
        "behind one that waits for a retry": (in_line("scheduled", n=1, **LATER), {}, (JOB, THIRD)),
        "behind one whose time has come": (in_line(**LATER), {}, (JOB, THIRD)),
        "a resume of the newest run": (in_line("failed"), {"resumes": JOB}, (THIRD,)),
        "an isolated run after a plain one": (in_line(), {"isolated": True}, (JOB, THIRD)),
        "a run in a pool that its node holds": (
            in_line() | {keys.pool("big"): PoolLease(PC, "", 0)},
            {"placement": IN_POOL},
            (JOB, THIRD),
        ),
        "a run that moves the workspace": (
            workspace() | UNFIT,
            {"placement": Placement(node=VOTER)},
            (THIRD,),
        ),
        "a run after such a move": (
            in_line(placement=Placement(node=VOTER)) | UNFIT,
            {},
            (JOB, THIRD),
        ),
    }
)
def test_where_a_run_joins_the_line(records, fields, line):
    assert new_run(records, **fields) == line


def test_a_run_in_a_pool_fails_if_its_files_return_to_another_node():
    records = in_line(placement=IN_POOL)
    problems = [why_unreturned(store(records), records[keys.spec(JOB)], e) for e in (PC, VOTER)]
    assert [bool(problem) for problem in problems] == [False, True]


RESUME = {"resumes": JOB}


@table(
    {
        "the workspace is unknown": ({}, {}, "no workspace"),
        "its node was removed": (workspace() | removed(PC), {}, "has been removed"),
        "its node can't run the job": (in_line() | UNFIT, {}, "can never run"),
        "another node holds its pool": (
            workspace() | node(VOTER) | {keys.pool("big"): PoolLease(VOTER, "", 0)},
            {"placement": IN_POOL},
            "holds the pool big",
        ),
        "the resumed job has gone": (workspace(), RESUME, "no longer exists"),
        "it ran elsewhere": (workspace() | job("failed"), RESUME, "didn't run in a workspace"),
        "it hasn't finished": (in_line(), RESUME, "has not finished"),
        "a later run has started": (
            in_line("failed") | workspace(owner=OTHER),
            RESUME,
            f"that is job {OTHER}",
        ),
        "or will start first": (
            in_line("failed") | workspace(owner=JOB, line=(OTHER,)) | job("pending", OTHER),
            RESUME,
            f"that is job {OTHER}",
        ),
        "an isolated run has had it": (workspace(is_isolated=True), {}, "only isolated runs"),
        "or will have it": (in_line(isolated=True), {}, "only isolated runs"),
        "a plain run would follow": (
            in_line("scheduled", **LATER),
            {"isolated": True},
            "isn't isolated",
        ),
    }
)
def test_which_runs_are_refused(records, fields, refusal):
    with pytest.raises(JobdError, match=refusal):
        new_run(records, **fields)


@table(
    {
        "it was first": ({}, (), False, ""),
        "after a success": (job(id_=OTHER), (OTHER,), False, ""),
        "after a failure": (job("failed", OTHER), (OTHER,), True, OTHER),
        "that job has gone": ({}, (OTHER,), True, ""),
    }
)
def test_a_claim_takes_the_workspace(records, ahead, is_isolated, failed):
    state = store(
        records
        | job("pending", workspace="w", isolated=is_isolated)
        | workspace(line=(*ahead, JOB))
    )
    change, after = take_turn(state, load_job(state, JOB), END)
    commit(state, Txn(*change))
    record = read(state, KEY)
    assert (record.line, record.owner, record.is_isolated, after) == (
        (JOB,),
        JOB,
        is_isolated,
        failed,
    )


def test_a_retry_repeats_a_move_only_if_that_has_not_happened():
    moving, state = spec(placement=Placement(node=VOTER)), store(workspace())
    for reason, named in (("files", VOTER), ("exit", None)):
        old = job(workspace="w", last=(ran(reason=reason),))[keys.job(JOB)]
        assert repeated_run(state, old, moving).placement.node == named
    with pytest.raises(NotFound):
        repeated_run(store(), old, moving)
