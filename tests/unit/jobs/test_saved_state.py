"""Which node has the saved state of a job, who may take or delete it, and what has a copy."""

import pytest
from msgspec.structs import replace

from actors.core.job.files.checkpoint import (
    CHECKPOINT_GONE,
    awaits_resume,
    custody_of,
    give_up,
    has_given_up,
    is_kept,
    is_promised,
    lineage_of,
    node_with,
    release_custody,
    resumed_by,
    saved,
)
from actors.core.job.files.copies import (
    at_success,
    copies_of,
    copy_every_ms,
    copy_notice,
    drop_superseded,
    fallback,
    last_copy,
    oldest_held,
    record_copy,
    restored,
)
from actors.core.job.files.moves import (
    Move,
    arrive,
    at_claim,
    awaited_by,
    can_send,
    earlier_move,
    is_outdated,
    keeps_copies,
    move_of,
    moved_work,
    where_earlier,
    workspace_move,
)
from actors.core.job.files.saves import (
    are_cheap,
    has_only_sent_files,
    has_saved,
    may_have_earlier_saves,
)
from actors.core.job.work import load_job
from actors.core.store.txn import Txn
from actors.errors import Conflict
from actors.model import keys
from actors.model.checkpoint import Copies, Custody, StateCopy
from actors.model.job import FreshStart
from actors.model.leftovers import Leftovers, Unsaved
from actors.model.spec import Checkpoint, Placement
from actors.model.topic import Batch
from actors.model.trigger import ServerJob, ServeSource
from tests.support.tables import table
from tests.unit.retention.records import (
    ATTEMPT,
    CHECKPOINT,
    END,
    JOB,
    LAPTOP,
    MINUTE,
    OTHER,
    PC,
    RESULT,
    RESUMABLE,
    SET,
    THIRD,
    VOTER,
    artifacts,
    commit,
    conflicts,
    custody,
    file_set,
    job,
    marker,
    node,
    open_attempt,
    ran,
    read,
    removed,
    resumable_failure,
    spec,
    store,
    task,
    used_by,
    workspace,
    write,
)

FAILURE, SUCCESS = resumable_failure(), job(checkpoint=CHECKPOINT, left=Leftovers(has_state=True))
WAITING = job("pending", checkpoint=CHECKPOINT, last=(ran(),))
RUNNING = job("running", checkpoint=CHECKPOINT, last=(ran(),)) | open_attempt(VOTER, n=2)
RESUME = job("pending", OTHER, checkpoint=CHECKPOINT, resumes=JOB)
RESUMED = FAILURE | RESUME | custody(OTHER, inherited={PC: (0,)})
FAN_OUT = resumable_failure(tasks=3) | task(0, "failed") | task(1)
SERVER, BATCH = ServerJob(ServeSource(), 1), Batch("topic", "group", "topic.0", 0, 1, 1)
ON_PC, ON_VOTER, CUSTODY = {PC: (0,)}, {VOTER: (0,)}, keys.custody(JOB)
IN_POOL = Placement(pool="ray")


@table(
    {
        "a failure": (FAILURE, ON_PC, True, True),
        "a job that will continue": (WAITING, ON_PC, True, True),
        "a running job is writing it": (RUNNING, {}, True, False),
        "a success can be resumed for a while": (SUCCESS, ON_PC, False, False),
        "unless it has saved nothing": (
            job(checkpoint=CHECKPOINT, left=Leftovers()),
            {},
            False,
            False,
        ),
        "or an older node has deleted that": (job(checkpoint=CHECKPOINT), {}, False, False),
        "it never ran": (resumable_failure(last=()), {}, False, False),
        "it has no checkpoint": (job("failed"), {}, False, False),
        "nobody can retry a batch": (resumable_failure(batch=BATCH), {}, False, False),
        "nor a server's job": (resumable_failure(server=SERVER), {}, False, False),
        "but that may continue": (
            job("pending", checkpoint=CHECKPOINT, last=(ran(),), server=SERVER),
            ON_PC,
            True,
            True,
        ),
        "the node has given it up": (FAILURE | custody(freed=(PC,)), {}, False, False),
        "it has moved, and the old copy stays": (
            FAILURE | custody(elsewhere=ON_VOTER),
            ON_VOTER,
            True,
            True,
        ),
        "a resume has taken it": (RESUMED, {}, True, False),
        "it has failed for lack of it": (
            resumable_failure(reason=CHECKPOINT_GONE),
            {},
            True,
            False,
        ),
        "only unfinished tasks continue": (
            FAN_OUT | task(1, left=Leftovers(has_state=True)),
            ON_PC,
            True,
            True,
        ),
        "a task that was never resumed": (
            resumable_failure(tasks=2, resumes=OTHER)
            | {keys.custody(OTHER): Custody(JOB, {VOTER: (1,)})},
            {VOTER: (1,)},
            False,
            True,
        ),
        "its job has gone": ({}, {}, False, False),
    }
)
def test_who_has_a_checkpoint(records, nodes, does_pc_keep_it, is_resume_awaited):
    state = store(records)
    assert saved(state, JOB) == nodes
    assert is_kept(state, PC, JOB, 0) is does_pc_keep_it
    assert awaits_resume(state, JOB) is is_resume_awaited
    assert is_promised(state, PC, JOB, 0) is (does_pc_keep_it or PC in nodes)


def test_a_task_is_found_only_under_its_own_node():
    assert [node_with({PC: (1, 3), VOTER: (2,)}, index) for index in range(5)] == [
        "",
        PC,
        VOTER,
        PC,
        "",
    ]


@table(
    {
        "nobody has resumed it": (FAILURE, JOB, ""),
        "a resume": (RESUMED, JOB, OTHER),
        "that resume itself": (RESUMED, OTHER, ""),
        "a resume in a workspace": (
            job(workspace="w") | RESUME | workspace(owner=OTHER),
            JOB,
            OTHER,
        ),
        "a new run there": (job(workspace="w") | job(id_=OTHER) | workspace(owner=OTHER), JOB, ""),
        "that run has gone": (job(workspace="w") | workspace(owner=OTHER), JOB, ""),
    }
)
def test_which_job_has_resumed_another(records, job_id, successor):
    state = store(records)
    assert resumed_by(state, job_id, read(state, keys.job(job_id))) == successor


def test_a_lineage_leads_through_each_resume_to_the_first_job():
    state = store(RESUMED | job(id_=THIRD, resumes=JOB, retry_of=OTHER))
    assert lineage_of(state, THIRD) == [THIRD, OTHER, JOB]


def test_only_the_newest_checkpoint_counts_as_given_up():
    for freed, expected in ((PC, PC), (VOTER, "")):
        state = store(FAILURE | custody(freed=(freed,)))
        assert has_given_up(state, load_job(state, JOB)) == expected


def copy(digest=SET, taken_ms=END, saves="", **fields):
    return StateCopy(digest, taken_ms, saves or digest, **fields)


def with_copies(*kept, owner=JOB, **fields):
    records = custody(owner, copies=Copies(kept, **fields))
    for each in kept:
        records |= file_set(LAPTOP, digest=each.set) | used_by(CUSTODY, each.set)
    return records


@table(
    {
        "its job has gone": ({},),
        "its job goes on": (WAITING,),
        "a resume has it": (RESUMED,),
    }
)
def test_a_node_cannot_give_up_a_checkpoint_that_is_in_use(records):
    with pytest.raises(Conflict):
        give_up(store(records), JOB, PC, None, END)


@pytest.mark.parametrize(("node", "references"), [(PC, 0), (VOTER, 1)])
def test_the_copies_go_with_the_newest_checkpoint(node, references):
    state = store(FAILURE | with_copies(copy()))
    commit(state, give_up(state, JOB, node, None, END))
    assert (read(state, CUSTODY).freed, state.count("fileref")) == ((node,), references)


@table(
    {
        "its only job": (FAILURE | custody(), JOB, [], False),
        "a job that has only recorded folders": (job() | custody(freed=(PC,)), JOB, [], False),
        "the resume stays": (RESUMED, JOB, [], True),
        "the creator stays": (RESUMED, OTHER, [], True),
        "both go": (RESUMED, JOB, [keys.job(OTHER)], False),
        "the creator has gone": (RESUME | custody(OTHER), OTHER, [], False),
        "the other job's eviction deletes it": (RESUMED, JOB, [keys.job(OTHER), CUSTODY], True),
    }
)
def test_a_custody_stays_as_long_as_its_creator_or_its_owner(records, job_id, going, stays):
    state = store(records)
    commit(state, Txn(*release_custody(state, job_id, going)))
    assert (read(state, CUSTODY) is not None) is stays


def test_the_eviction_of_a_job_with_a_checkpoint_loses_against_its_resume():
    assert conflicts(store(RESUMED), Txn(*release_custody(store(FAILURE), JOB, [])))
    assert release_custody(store(job()), JOB, []) == release_custody(store(), JOB, []) == ((), ())


# -- moves


@table(
    {
        "a checkpoint": ({}, {"checkpoint": CHECKPOINT, "cwd": "/srv"}, True),
        "a resumable folder": ({}, {"checkpoint": RESUMABLE}, True),
        "a command's own cwd": ({}, {"checkpoint": RESUMABLE, "cwd": "/srv"}, False),
        "a container's cwd": (
            {},
            {"checkpoint": RESUMABLE, "cwd": "/app", "type": "container"},
            True,
        ),
        "the node is off": (node(PC, "lost"), {"checkpoint": CHECKPOINT}, False),
        "it was removed": (removed(PC), {"checkpoint": CHECKPOINT}, False),
    }
)
def test_which_state_a_node_can_send(records, fields, expected):
    assert can_send(store(records), PC, spec(**fields)) is expected


@table(
    {
        "the same node": (WAITING, PC, False, {}, {}, ""),
        "another node fetches it": (WAITING, VOTER, False, ON_PC, {}, ""),
        "it starts without it": (WAITING, VOTER, True, {}, ON_PC, ""),
        "it starts from a copy": (WAITING | with_copies(copy()), VOTER, True, ON_PC, {}, SET),
        "a copy is only a fallback": (WAITING | with_copies(copy()), PC, False, {}, {}, ""),
        "unless a user has chosen it": (
            WAITING | with_copies(copy(), restores=SET, is_chosen=True),
            PC,
            False,
            ON_PC,
            {},
            SET,
        ),
        "there is no checkpoint": (job("pending", last=(ran(),)), VOTER, False, {}, {}, ""),
    }
)
def test_where_a_claim_gets_its_state(records, claimant, is_fresh, source, abandoned, restores):
    state = store(records)
    commit(state, Txn(*at_claim(state, load_job(state, JOB), claimant, is_fresh=is_fresh)))
    after = custody_of(state, JOB)
    assert (after.elsewhere, after.abandoned, after.copies.restores) == (
        source,
        abandoned,
        restores,
    )


FETCHING = RUNNING | custody(elsewhere=ON_PC)
AT_REST, AWAITED = Move(JOB, 0, 1, PC, is_awaited=False), Move(JOB, 0, 2, PC, is_awaited=True)


def in_workspace(node=VOTER, **fields):
    moving = job(
        "running", checkpoint=RESUMABLE, workspace="w", n=2, placement=Placement(node=node)
    )
    return moving | open_attempt(VOTER, n=2) | workspace(owner=JOB, **fields)


@table(
    {
        "a finished job": (FAILURE, AT_REST),
        "an attempt awaits it": (FETCHING, AWAITED),
        "an attempt is writing it": (RUNNING, None),
        "a resume owns it": (RESUMED, None),
        "it never ran": (resumable_failure(last=()), None),
        "there is no checkpoint": (job("failed"), None),
        "there is no job": ({}, None),
        "a run names another node": (in_workspace(), AWAITED),
        "it names none": (in_workspace(node=None), None),
        "the workspace has arrived": (in_workspace() | workspace(node=VOTER), None),
        "its node was removed": (in_workspace() | removed(PC), None),
        "it was deleted": (in_workspace(deleting=(PC,)), None),
        "the run has no attempt": (in_workspace() | {keys.attempt(JOB, 0, 2): None}, None),
    }
)
def test_which_state_can_be_fetched(records, move):
    state = store(records)
    assert move_of(state, JOB, 0) == move
    awaited = [awaited_by(state, keys.attempt(JOB, 0, n)) for n in (1, 2)]
    assert awaited == [None, AWAITED if move == AWAITED else None]


@table(
    {
        "between its runs": (workspace(), True),
        "a run is using it": (workspace(owner=JOB) | open_attempt(), False),
        "it has no folder yet": (workspace(node=""), False),
        "it is unknown": ({}, False),
    }
)
def test_when_an_evacuation_moves_a_workspace(records, moves):
    state = store(records)
    move = workspace_move(state, "w")
    assert (move is not None) is moves
    if move:
        commit(state, arrive(state, move, VOTER, END))
        assert workspace_move(state, "w").source == VOTER
        assert arrive(state, move, LAPTOP, END) is None


def test_a_workspace_moves_with_its_last_job_or_for_its_next():
    state = store(in_workspace())
    assert moved_work(state, AT_REST._replace(job_id="workspace-w")).job_id == JOB
    commit(state, arrive(state, AWAITED, VOTER, END))
    assert read(state, keys.workspace("w")).node == VOTER


ON_LAPTOP = {LAPTOP: (0,)}
LEFT_BEHIND = {"elsewhere": ON_LAPTOP, "abandoned": ON_PC}


@table(
    {
        "a state at rest": (FAILURE, AT_REST, {"elsewhere": ON_VOTER}),
        "an awaited state": (FETCHING, AWAITED, {}),
        "it meets an abandoned state": (
            FAILURE | custody(abandoned=ON_VOTER),
            AT_REST,
            {"elsewhere": ON_VOTER, "aside": ON_VOTER},
        ),
        "a copy replaces the newest state": (
            RUNNING | custody(elsewhere=ON_PC, copies=Copies(restores=SET)),
            AWAITED._replace(copy=SET),
            {"abandoned": ON_PC},
        ),
        "an abandoned state": (
            WAITING | custody(**LEFT_BEHIND),
            AT_REST._replace(n=0, earlier="abandoned"),
            {"elsewhere": ON_LAPTOP, "aside": ON_VOTER},
        ),
        "a state that is set aside": (
            FAILURE | custody(aside=ON_PC),
            AT_REST._replace(n=0, earlier="aside"),
            {"aside": ON_VOTER},
        ),
    }
)
def test_what_the_arrival_on_the_voter_records(records, move, fields):
    state = store(records)
    revision = state.get(keys.job(JOB)).revision
    commit(state, arrive(state, move, VOTER, END))
    assert read(state, CUSTODY) == Custody(JOB, **fields)
    assert state.get(keys.job(JOB)).revision == revision
    assert arrive(state, move, LAPTOP, END) is None


def test_a_claim_that_has_not_seen_an_arrival_conflicts():
    state = store(WAITING)
    claim = Txn(load_job(state, JOB).checks(), ())
    commit(state, arrive(state, AT_REST, VOTER, END))
    assert conflicts(state, claim)


@table(
    {
        "it has the newest state": (FAILURE, "", False),
        "that has moved on": (FAILURE | custody(elsewhere=ON_VOTER), "", True),
        "the job went on without it": (FAILURE | custody(**LEFT_BEHIND), "abandoned", False),
        "and came back to it": (FAILURE | custody(abandoned=ON_PC), "", False),
        "it has set a state aside": (
            FAILURE | custody(elsewhere=ON_VOTER, aside=ON_PC),
            "aside",
            False,
        ),
        "the job has succeeded since": (SUCCESS | custody(**LEFT_BEHIND), "", False),
        "a resume answers for it": (
            RESUMED | custody(OTHER, inherited=ON_PC, aside=ON_PC),
            "",
            False,
        ),
        "the job has gone": ({}, "", False),
    }
)
def test_which_earlier_state_a_node_has(records, earlier, is_nothing_lost_with_it):
    state = store(records)
    move = earlier_move(state, JOB, 0, PC)
    assert (move.earlier if move else "") == earlier
    assert is_outdated(state, PC, JOB, 0) is is_nothing_lost_with_it


@table(
    {
        "its node is still there": (custody(**LEFT_BEHIND), "the earlier state is on node pc"),
        "it has been removed": (custody(**LEFT_BEHIND) | removed(PC), ""),
        "it has deleted the state": (custody(**LEFT_BEHIND, freed=(PC,)), ""),
    }
)
def test_a_fresh_start_says_where_the_earlier_state_is(records, text):
    state = store(resumable_failure(fresh_start=FreshStart(0, 2, LAPTOP, PC, False)) | records)
    assert where_earlier(state, JOB, read(state, keys.job(JOB))) == text
    assert where_earlier(state, JOB, FAILURE[keys.job(JOB)]) == ""


# -- copies

EVERY_MINUTE = Checkpoint(copy_every_ms=MINUTE)


@table(
    {
        "off by default on a node": ({"checkpoint": CHECKPOINT}, 0, False),
        "as asked": ({"checkpoint": EVERY_MINUTE}, MINUTE, True),
        "on by default in a pool": (
            {"checkpoint": CHECKPOINT, "placement": IN_POOL},
            15 * MINUTE,
            True,
        ),
        "but only with a checkpoint": ({"placement": IN_POOL}, 0, False),
        "those of a fan-out aren't recorded": (
            {"checkpoint": EVERY_MINUTE, "tasks": 2},
            MINUTE,
            False,
        ),
        "nor those of a cwd": (
            {"checkpoint": replace(EVERY_MINUTE, folder=True), "cwd": "/srv"},
            MINUTE,
            False,
        ),
    }
)
def test_which_jobs_get_copies(fields, every_ms, are_recorded):
    assert (copy_every_ms(spec(**fields)), keeps_copies(spec(**fields))) == (
        every_ms,
        are_recorded,
    )


def test_a_job_falls_back_on_its_newest_copy_that_another_node_holds():
    state = store(RUNNING | with_copies(copy("old", 1), copy("new", 2), copy("lost", 0)))
    write(state, file_set(PC, digest="new") | file_set(digest="lost"))
    record = read(state, keys.job(JOB))
    assert [fallback(state, JOB, record, lost) for lost in (PC, LAPTOP)] == ["old", "new"]
    assert (last_copy(state, ATTEMPT), last_copy(store(), ATTEMPT)) == ("new", "")
    assert oldest_held(state, copies_of(state, JOB, record)).set == "old"
    assert restored(Copies((copy("a"), copy("b")), restores="a")) == Copies((copy("b"), copy("a")))


def recorded(*copies):
    state = store(job("running", checkpoint=EVERY_MINUTE) | open_attempt())
    for each in copies:
        write(state, {} if isinstance(each, str) else file_set(VOTER, digest=each.set))
        commit(state, record_copy(state, ATTEMPT, each, END))
    return read(state, CUSTODY).copies


def partial(digest, taken_ms=END, saves="same"):
    return copy(digest, taken_ms, saves, busy="last.pt")


def logged(digest, log_bytes=100, saves="same"):
    return copy(digest, saves=saves, log_bytes=log_bytes)


@table(
    {
        "the last two saves": ([copy("a"), copy("b"), copy("c")], "bc"),
        "only the logs have grown": ([copy("a"), logged("b"), logged("c")], "ac"),
        "the saves may be named like logs": ([logged("a"), logged("b"), logged("c")], "bc"),
        "one of those was half-written": ([logged("a"), logged("b", 98), logged("c")], "ac"),
        "numbers vary in length": ([logged("a"), logged("b", 99), logged("c")], "bc"),
        "a real save has shorter logs": ([logged("a"), logged("b", 1, "b"), copy("c")], "bc"),
        "the same set again": ([copy("a"), copy("a")], "a"),
        "the last quiet copy stays": ([copy("a"), partial("b"), partial("c")], "ac"),
        "even if it has the same saves": ([copy("a"), logged("b"), partial("c")], "bc"),
        "there is no quiet copy": ([partial("a"), partial("b"), partial("c")], "bc"),
    }
)
def test_which_two_copies_stay(copies, staying):
    assert [each.set for each in recorded(*copies).kept] == list(staying)


LATE = END + 5 * MINUTE


@table(
    {
        "five minutes without a save": (
            [partial("a"), partial("b", LATE)],
            "pause between its saves",
        ),
        "a moment less": ([partial("a"), partial("b", LATE - 1)], ""),
        "other files were saved": ([partial("a"), partial("b", LATE, "other")], ""),
        "the last copy was quiet": ([logged("a"), partial("b", LATE)], ""),
        "this one is": ([partial("a"), copy("b", LATE, "same")], ""),
        "no node had room": ([copy("a"), "no room"], "no room"),
    }
)
def test_when_copies_get_a_warning(copies, words):
    problem = recorded(*copies).problem
    assert words in problem and bool(problem) is bool(words)


def test_an_ended_attempt_records_no_copy():
    assert record_copy(store(FAILURE), ATTEMPT, "full", END) is None
    assert record_copy(store(open_attempt()), ATTEMPT, "full", END) is None


PROBLEM = with_copies(problem="full")


@table(
    {
        "a running job has no copy": (RUNNING | PROBLEM, "uncopied_checkpoint"),
        "it has ended since": (FAILURE | PROBLEM, None),
        "all is well": (RUNNING, None),
    }
)
def test_the_notice_about_copies(records, code):
    notice = copy_notice(store(records), JOB, records[keys.job(JOB)])
    assert (notice and notice.code) == code


@table(
    {
        "it has no artifacts": (SUCCESS, False, False),
        "only its machine has them": (SUCCESS | artifacts(), True, True),
        "a voter has them": (SUCCESS | artifacts() | file_set(PC, VOTER), True, False),
        "a pool has returned them": (
            job(checkpoint=CHECKPOINT, placement=IN_POOL) | artifacts(),
            False,
            True,
        ),
    }
)
def test_the_copies_of_a_success_stay_while_its_artifacts_are_at_risk(records, at_first, later):
    state = store(records | with_copies(copy("c")))
    change = at_success(state, load_job(state, JOB), has_artifacts=RESULT in records)
    assert (not change.ops, drop_superseded(state, JOB, END) is None) == (at_first, later)


def test_only_a_success_with_copies_has_any_to_drop():
    for records in (FAILURE | with_copies(copy()), SUCCESS, {}):
        assert drop_superseded(store(records), JOB, END) is None


# -- saves

NOTHING, LOGS = Leftovers(unsaved=Unsaved(1)), Leftovers(unsaved=Unsaved(1, has_by_products=True))
TYPO = resumable_failure(left=NOTHING)


@table(
    {
        "its node hasn't reported": (FAILURE, True, False),
        "it has written other files": (resumable_failure(left=Leftovers()), True, False),
        "it has written nothing": (TYPO, False, True),
        "it has written only logs": (resumable_failure(left=LOGS), False, False),
        "a later attempt was lost": (resumable_failure(left=NOTHING, n=2), True, False),
        "it never ran": (resumable_failure(last=()), False, True),
        "nor did a resume, which has the old state": (
            resumable_failure(last=(), resumes=OTHER),
            True,
            False,
        ),
        "one of its tasks has saved": (FAN_OUT | task(0, left=NOTHING), True, False),
        "an abandoned state": (TYPO | custody(abandoned=ON_VOTER), False, False),
        "a state that is set aside": (TYPO | custody(aside=ON_PC), False, False),
        "an earlier copy": (TYPO | with_copies(copy()), False, False),
        "no checkpoint": (job("failed"), False, False),
    }
)
def test_whether_a_job_has_saved_or_has_only_its_sent_files(records, has_saves, is_recreatable):
    state = store(records)
    work = load_job(state, JOB)
    assert (has_saved(state, work), has_only_sent_files(state, work)) == (has_saves, is_recreatable)


@table(
    {
        "a first attempt": (FAILURE, 1, False),
        "a resume": (resumable_failure(resumes=OTHER), 1, True),
        "a regular copy": (FAILURE | with_copies(copy()), 1, True),
        "the attempt before saved nothing": (TYPO, 2, False),
        "the attempt before has saved": (resumable_failure(left=Leftovers()), 2, True),
        "the attempt before wasn't reported": (TYPO, 3, True),
        "no attempt was reported": (FAILURE, 2, True),
        "its job is gone": ({}, 1, True),
    }
)
def test_whether_another_node_may_have_a_save(records, n, expected):
    assert may_have_earlier_saves(store(records), keys.attempt(JOB, 0, n)) is expected


@table(
    {
        "the folder that was reported": ([marker(0, used_by=ATTEMPT)], True),
        "an earlier attempt's, on another node": ([marker(0, used_by=ATTEMPT), marker(0)], False),
        "it has uncollected artifacts": ([marker(0, used_by=ATTEMPT, is_uncollected=True)], False),
        "an attempt's own folder": ([marker(used_by=ATTEMPT)], False),
    }
)
def test_which_folders_of_a_typo_are_cheap(folders, expected):
    assert are_cheap(store(TYPO), JOB, folders) is expected
