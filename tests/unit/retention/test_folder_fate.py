"""Which files of an attempt stay when it has ended, and what its user is told."""

import pytest
from msgspec.structs import replace

from actors.core.files.listing import FileEntry
from actors.core.job.finish import LOST, Ending
from actors.core.job.kept_files.artifacts import (
    Collected,
    carries_artifacts,
    has_artifacts,
    has_ended_cleanly,
    has_own_folder,
    inherited,
    is_uncollected,
    may_return_its_input,
    own_files,
    recorded_work,
    release_gpus,
    runs_apart,
    with_artifacts,
    work_of,
    works_in_job_folder,
    works_in_node_folder,
)
from actors.core.job.kept_files.folder_fate import (
    Stay,
    folder_fate,
    was_given_up,
    with_recorded_times,
)
from actors.core.job.kept_files.stray_files import may_leave_strays, stray_notice
from actors.core.job.kept_files.workspace_artifacts import (
    check_collected,
    keep_late_artifacts,
    without_copied,
)
from actors.core.job.stopping.stop_reasons import DRAINED, TOTAL_TIMEOUT
from actors.core.python.durable import SUSPENSIONS
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.errors import Conflict
from actors.model import keys
from actors.model.gpu import GpuRequest
from actors.model.job_files import FileSource
from actors.model.spec import Placement, Poll
from tests.support.tables import table
from tests.unit.retention.records import (
    ATTEMPT,
    CHECKPOINT,
    COSTLY,
    END,
    HOUR,
    JOB,
    MINUTE,
    MODEL,
    OTHER,
    OTHER_SET,
    PC,
    RESUMABLE,
    SENT,
    THIRD,
    artifact_record,
    artifacts,
    commit,
    file_set,
    job,
    open_attempt,
    ran,
    removed,
    spec,
    store,
    workspace,
)

IN_POOL, GPU, FUNCTION = Placement(pool="ray"), GpuRequest(), {"function": "train"}
COLLECTED = artifact_record()
WITH_VOLUME = {"backend": {"volumes": [{"source": "hf", "target": "hf"}]}}
PARTLY_MATCHED = artifact_record(unmatched=("plots",))
ONLY_FOLDERS = artifact_record(files=0)
WITH_SKIPPED = artifact_record(skipped=("pipe: not a file",))
ENDINGS = {  # each with the exit that leads to it
    "success": (Ending("succeeded", "exit", 0), {"reason": "exit", "code": 0}),
    "failure": (Ending("failed", "exit", 1), {"reason": "exit", "code": 1}),
    "loss": (LOST, {"reason": "lost"}),
    "cancel": (Ending("cancelled", "cancelled"), {"reason": "killed"}),
    "deadline": (Ending("cancelled", TOTAL_TIMEOUT), {"reason": "killed"}),
    "drain": (Ending("preempted", DRAINED), {"reason": "killed", "kill_reason": DRAINED}),
    "no start": (Ending("failed", "spawn"), {"reason": "spawn"}),
    "suspension": (Ending("preempted", "suspended", awaits=1), {"reason": "exit", "code": 1}),
}


def ended(how="success", ms=1000, *, saved=None, left_in="", started_ms=END, **fields):
    """Return the spec, the exit and the ending of an attempt."""
    ending, exit_ = ENDINGS[how]
    times = {"started_ms": started_ms, "ended_ms": END + ms}
    exit_ = ExitRecord(**exit_, **times, left_in=left_in)
    return spec(**fields), exit_, replace(ending, artifacts=saved)


def collected(how="success", ms=1000, saved=COLLECTED, **fields):
    return ended(how, ms, saved=saved, artifacts=MODEL, **fields)


GOES = None
AS_FAILURE, FOR_A_LOOK = Stay(0, has_failed=True), Stay(0, has_failed=False)
AS_COSTLY = Stay(MINUTE, has_failed=False)
AS_ONLY_COPY = Stay(0, has_failed=True, is_uncollected=True)
NO_FILES, CARRIED, NOT_CARRIED = (
    {"has_own_files": False},
    {"is_carried": True},
    {"is_carried": False},
)


@table(
    {
        "a quick success": (ended(), {}, GOES),
        "a quick failure": (ended("failure"), {}, AS_FAILURE),
        "an attempt that was lost with its machine": (ended("loss"), {}, AS_FAILURE),
        "a job that ran out of time": (ended("deadline"), {}, AS_FAILURE),
        "a quick job that was cancelled": (ended("cancel"), {}, GOES),
        "a program that never started": (ended("no start", gpu=GPU), {}, GOES),
        "a check that has to be repeated": (ended("failure", MINUTE, poll=Poll()), {}, GOES),
        "a command's own cwd is not the node's": (ended("failure", cwd="/srv"), {}, GOES),
        "a script has no folder": (ended("failure", type="js"), {}, GOES),
        "a temporary folder with files": (
            ended("failure", type="js", left_in="/t"),
            {},
            AS_FAILURE,
        ),
        "just under a minute": (ended(ms=MINUTE - 1), {}, GOES),
        "a minute of work": (ended(ms=MINUTE), {}, AS_COSTLY),
        "a second on a GPU": (ended(gpu=GPU), {}, Stay(1000, has_failed=False)),
        "costly work that was cancelled": (ended("cancel", MINUTE), {}, AS_COSTLY),
        "costly work that failed": (ended("failure", MINUTE), {}, Stay(MINUTE, has_failed=True)),
        "costly work that wrote nothing": (ended(ms=MINUTE), NO_FILES, GOES),
        "a costly failure that wrote nothing": (ended("failure", MINUTE), NO_FILES, AS_FAILURE),
        "a suspended function runs again": (ended("suspension", MINUTE), {}, GOES),
        "a quick job wrote only artifacts": (collected(files=SENT), NO_FILES, GOES),
        "a quick job wrote more than artifacts": (collected(), {}, FOR_A_LOOK),
        "a quick job wrote beside its code": (ended(files=SENT), {}, FOR_A_LOOK),
        "a quick job wrote beside its volume": (ended(**WITH_VOLUME), {}, FOR_A_LOOK),
        "so did a cancelled job": (ended("cancel", files=SENT), {}, FOR_A_LOOK),
        "and a function": (ended(files=SENT, type="python", backend=FUNCTION), {}, FOR_A_LOOK),
        "a quick job wrote in a temporary folder": (ended(left_in="/t"), {}, FOR_A_LOOK),
        "a quick job only read its code": (ended(files=SENT), NO_FILES, GOES),
        "a cancel came before the start": (ended("cancel", files=SENT, started_ms=0), {}, GOES),
        "the next attempt writes the files again": (ended("drain", files=SENT), {}, GOES),
        "costly work wrote only artifacts": (collected(ms=MINUTE), NO_FILES, GOES),
        "costly work wrote more than artifacts": (collected(ms=MINUTE), {}, AS_COSTLY),
        "a pattern matched nothing": (collected(saved=PARTLY_MATCHED), {}, AS_FAILURE),
        "only a sent folder matched": (collected(saved=ONLY_FOLDERS, files=SENT), {}, AS_FAILURE),
        "the job made an empty folder": (collected(saved=ONLY_FOLDERS), NO_FILES, GOES),
        "costly files were skipped": (
            collected(ms=MINUTE, saved=WITH_SKIPPED),
            NO_FILES,
            FOR_A_LOOK,
        ),
        "cheap files were skipped": (collected(saved=WITH_SKIPPED), NO_FILES, GOES),
        "a failure whose artifacts were collected": (collected("failure"), {}, AS_FAILURE),
        "a failure whose artifacts were not": (collected("failure", saved=None), {}, AS_ONLY_COPY),
        "nor those of a cancelled job": (collected("cancel", saved=None), {}, AS_ONLY_COPY),
        "a drained attempt has no artifacts yet": (collected("drain", saved=None), {}, GOES),
        "the job folder has its artifacts": (
            collected("cancel", saved=None),
            CARRIED | NO_FILES,
            GOES,
        ),
        "they didn't reach the job folder": (
            collected("drain", saved=None),
            NOT_CARRIED,
            AS_ONLY_COPY,
        ),
        "a record has them, but no resume would": (collected(), NOT_CARRIED, AS_FAILURE),
        "they are carried, but a pattern missed": (
            collected(saved=PARTLY_MATCHED),
            CARRIED,
            FOR_A_LOOK,
        ),
    }
)
def test_the_fate_of_a_folder(attempt, facts, fate):
    assert folder_fate(*attempt, **facts) == fate


OWN, ON_NODE, SHARED, CARRIES, APART = QUESTIONS = (
    has_own_folder,
    works_in_node_folder,
    works_in_job_folder,
    carries_artifacts,
    runs_apart,
)


@table(
    {
        "a command": ({}, {OWN, ON_NODE}),
        "a command with a cwd": ({"cwd": "/srv"}, set()),
        "a script": ({"type": "js"}, set()),
        "a container": ({"type": "container"}, {OWN, ON_NODE, APART}),
        "a container's cwd is inside it": (
            {"type": "container", "cwd": "/app"},
            {OWN, ON_NODE, APART},
        ),
        "a checkpoint": ({"checkpoint": CHECKPOINT}, {OWN, ON_NODE, CARRIES}),
        "a checkpoint and a cwd": ({"checkpoint": CHECKPOINT, "cwd": "/srv"}, set()),
        "a resumable job": ({"checkpoint": RESUMABLE}, {OWN, ON_NODE, SHARED}),
        "a resumable job with a cwd": ({"checkpoint": RESUMABLE, "cwd": "/srv"}, set()),
        "a pool": ({"placement": IN_POOL}, {APART}),
        "resumable in a pool": (
            {"placement": IN_POOL, "checkpoint": RESUMABLE},
            {OWN, SHARED, APART},
        ),
    }
)
def test_where_a_job_works(fields, answered_with_yes):
    assert {question for question in QUESTIONS if question(spec(**fields))} == answered_with_yes


@table(
    {
        "a command with sent files": ({"files": SENT}, True),
        "nothing was sent": ({}, False),
        "its path never changes": ({"files": SENT, "cwd": "/srv"}, False),
        "a sandbox hides other folders": ({"files": SENT, "isolated": True}, False),
        "another user can't write there": ({"files": SENT, "user": "anna"}, False),
        "a container can't see them": ({"files": SENT, "type": "container"}, False),
    }
)
def test_who_may_write_to_the_path_of_an_earlier_run(fields, may_write):
    assert may_leave_strays(spec(**fields)) is may_write


def test_only_a_job_outside_a_workspace_is_advised_to_use_one():
    strays = {keys.attempt(THIRD, 0, 1): ["b"], keys.attempt(OTHER, 0, 1): ["a"]}
    outside, inside = (job(workspace=id_)[keys.spec(JOB)] for id_ in ("", "w"))
    assert "--workspace" in stray_notice(ATTEMPT, outside, strays).remedy
    assert "--workspace" not in stray_notice(ATTEMPT, inside, strays).remedy


@table(
    {
        "cheap work": (ended(), 0),
        "costly work": (ended(ms=HOUR), HOUR),
        "a clock that was set back": (ended(ms=-5, gpu=GPU), 1),
        "a start that nobody knows": (ended("loss", started_ms=0, gpu=GPU), 1),
        "a program that never started": (ended("no start", gpu=GPU), 0),
    }
)
def test_the_work_of_an_attempt(attempt, work_ms):
    assert work_of(*attempt) == work_ms


# -- collecting

FULL = Collected(problem="full")
RESTART, STOP = replace(FULL, is_lost=True), replace(FULL, is_cancelled=True)
SUCCESS, FAILURE = Ending("succeeded", "exit", 0), Ending("failed", "exit", 1, detail="typo")


@table(
    {
        "all is well": (SUCCESS, Collected(COLLECTED), "succeeded", "exit", ""),
        "a success needs its artifacts": (SUCCESS, FULL, "failed", "artifacts", "full"),
        "a failure keeps its own detail": (FAILURE, FULL, "failed", "artifacts", "full; typo"),
        "a restart isn't the job's fault": (FAILURE, RESTART, "lost", LOST.reason, "full; typo"),
        "a restart is told once": (
            replace(LOST, detail="off"),
            RESTART,
            "lost",
            LOST.reason,
            "full",
        ),
        "two causes are both told": (
            replace(LOST, detail="off"),
            FULL,
            "lost",
            LOST.reason,
            "full; off",
        ),
        "it was stopped while it waited for room": (
            SUCCESS,
            STOP,
            "cancelled",
            "cancelled",
            "full",
        ),
        "a failure explains missing files": (
            FAILURE,
            Collected(PARTLY_MATCHED),
            "failed",
            "exit",
            "typo",
        ),
    }
)
def test_the_ending_after_collecting(before, result, outcome, reason, detail):
    after = with_artifacts(before, result)
    assert (after.outcome, after.reason, after.detail) == (outcome, reason, detail)
    assert after.artifacts == result.artifacts


def test_a_success_names_what_was_not_collected_or_uploaded():
    ending = with_artifacts(SUCCESS, Collected(PARTLY_MATCHED, links=("latest",)))
    unmatched, links = ending.notices
    assert "plots" in unmatched.text and "latest" in links.text
    assert with_artifacts(SUCCESS, Collected()) == SUCCESS


@table(
    {
        "a success": (SUCCESS, True),
        "an interruption": (ENDINGS["drain"][0], True),
        "a failure may leave partial files": (FAILURE, False),
        "so may a loss": (LOST, False),
        "only the collecting has failed": (with_artifacts(SUCCESS, FULL), True),
        "the job and the collecting have failed": (with_artifacts(FAILURE, FULL), False),
    }
)
def test_whose_artifacts_are_complete(ending, is_complete):
    assert has_ended_cleanly(ending) is is_complete


def test_a_durable_function_has_artifacts_only_after_its_last_attempt():
    durable = spec(artifacts=MODEL, durable=True)
    exit_ = ExitRecord(reason="exit", code=1, started_ms=END)
    assert has_artifacts(durable, exit_) and not has_artifacts(spec(), exit_)
    assert not has_artifacts(durable, replace(exit_, obstacle=next(iter(SUSPENSIONS))))


@table(
    {
        "an earlier file joins": ("out/a", [], [FileEntry("out/b")], True),
        "also in a folder of this attempt": ("out/a", [], [FileEntry("out", "directory")], True),
        "it wins over a sent file": ("a", [], [FileEntry("a")], True),
        "a newer version wins": ("a", ["a"], [FileEntry("a")], False),
        "a folder has taken its place": ("a", ["a/b"], [FileEntry("a/b")], False),
        "a file has taken its folder's place": ("a/b", ["a"], [FileEntry("a")], False),
    }
)
def test_which_artifacts_of_earlier_attempts_count(path, written, own, counts):
    assert inherited([path], written, own) == ({path} if counts else set())


@table(
    {
        "sent files may match": (collected(files=SENT), True),
        "nothing was sent": (collected(), False),
        "nothing matched": (
            collected(files=SENT, saved=artifact_record(unmatched=("model",))),
            False,
        ),
        "nothing was collected": (collected(files=SENT, saved=None), False),
        "they are the large values of a result": (ended(files=SENT, saved=COLLECTED), False),
        "a function's sent code": (collected(files=SENT, backend=FUNCTION), False),
    }
)
def test_whose_artifacts_may_be_only_its_input(attempt, may_be):
    assert may_return_its_input(attempt[0], attempt[2]) is may_be


@table(
    {
        "a file beside the artifacts": ("notes.txt", True, True),
        "a saved artifact": ("model/w", True, False),
        "an artifact that wasn't saved": ("model/w", False, True),
        "a hidden cache": (".cache/w", True, True),
        "a package": ("a/.venv/b.py", True, False),
        "bytecode": ("a.pyc", True, False),
        "a secret": ("key", False, False),
    }
)
def test_which_written_files_exist_nowhere_else(path, is_saved, is_own):
    wanted = spec(artifacts=MODEL, files=(FileSource(secret="key"),))
    assert own_files(wanted, is_saved=is_saved)(path) is is_own
    assert own_files(spec(), is_saved=is_saved)("model/w")


@table(
    {
        "no record has them": ({}, collected("loss"), True),
        "a record has them": (artifacts(), collected("loss"), False),
        "the record is that of another attempt": (artifacts(attempt=2), collected("loss"), True),
        "the job wants none": ({}, ended("loss"), False),
        "the attempt was only interrupted": ({}, collected("drain"), False),
    }
)
def test_whose_artifacts_are_uncollected(records, attempt, expected):
    assert is_uncollected(store(records), ATTEMPT, *attempt[:2]) is expected
    assert not is_uncollected(store(records), ATTEMPT, spec(), None)


def test_only_an_attempt_with_gpus_has_any_to_release():
    assert release_gpus(store(), ATTEMPT, END) is None
    assert release_gpus(store(open_attempt()), ATTEMPT, END) is None


# -- lost attempts

GIVEN_UP = job("failed", last=(ran(HOUR, outcome="lost"),))
VANISHED = ExitRecord(reason="lost")


@table(
    {
        "its attempt is still open": (open_attempt(started_ms=5), VANISHED, (5, 0)),
        "it has been given up": (GIVEN_UP, VANISHED, (END - HOUR, END)),
        "its job has gone": ({}, VANISHED, (0, 0)),
        "the record has only later attempts": (job(last=(ran(n=9),)), VANISHED, (0, 0)),
        "its supervisor knows better": (GIVEN_UP, replace(VANISHED, started_ms=7), (7, 0)),
        "it never started": (GIVEN_UP, ExitRecord(reason="killed"), (0, 0)),
    }
)
def test_the_times_of_a_lost_attempt(records, exit_, times):
    completed = with_recorded_times(store(records), ATTEMPT, exit_)
    assert (completed.started_ms, completed.ended_ms) == times


@table(
    {
        "it was lost": (GIVEN_UP, True),
        "it was superseded": (job(last=(ran(outcome="superseded"),)), True),
        "its artifacts were saved": (GIVEN_UP | artifacts(), False),
        "its node has finished it": (job(), False),
        "its job has gone": ({}, False),
    }
)
def test_which_attempts_were_given_up(records, expected):
    assert was_given_up(store(records), ATTEMPT) is expected


@table(
    {
        "cheap work": (job(), 0),
        "costly work": (job(last=COSTLY), MINUTE),
        "only another attempt was costly": (job(last=(ran(), ran(HOUR, n=2))), 0),
        "a forgotten attempt on a GPU": (job(last=(ran(n=9),), gpu=GPU), 1),
        "its job has gone": ({}, 0),
    }
)
def test_the_recorded_work_of_an_attempt(records, work_ms):
    assert recorded_work(store(records), ATTEMPT) == work_ms


# -- workspaces

UNCOLLECTED = job("cancelled", artifacts=MODEL)
NOT_STARTED_AGAIN = job("failed", artifacts=MODEL, last=(ran(), ran(n=2, reason="spawn")))


@table(
    {
        "it was cancelled while it was held": (UNCOLLECTED, True),
        "its artifacts were collected": (UNCOLLECTED | artifacts(), False),
        "its last attempt didn't start": (NOT_STARTED_AGAIN, True),
        "those of the attempt before were collected": (NOT_STARTED_AGAIN | artifacts(), False),
        "they were stored late": (NOT_STARTED_AGAIN | artifacts(attempt=2), False),
        "it never ran": (job("cancelled", artifacts=MODEL, last=()), False),
        "it will run again": (job("pending", artifacts=MODEL, last=(ran(),)), False),
        "it wants no artifacts": (job("cancelled"), False),
        "it has been deleted": ({}, False),
    }
)
def test_a_workspace_stays_until_its_last_runs_artifacts_are_stored(records, must_stay):
    state = store(file_set(PC) | records | workspace(owner=JOB))
    late = keep_late_artifacts(state, JOB, PC, COLLECTED, END)
    assert (late is not None) is must_stay
    if must_stay:
        with pytest.raises(Conflict, match=f"jobctl job delete {JOB}"):
            check_collected(state, "w")
        commit(state, late)
    check_collected(state, "w")


def test_a_workspace_on_a_removed_node_has_no_artifacts_to_save():
    check_collected(store(UNCOLLECTED | workspace(owner=JOB) | removed(PC)), "w")


FROM_JOB = (*SENT, FileSource(set=OTHER_SET, job=THIRD))


@table(
    {
        "a later attempt": (job(files=FROM_JOB), JOB, SENT),
        "a resume": (job(resumes=OTHER) | job(id_=OTHER, files=FROM_JOB), OTHER, SENT),
        "a new run": (job() | job(id_=OTHER, files=FROM_JOB), OTHER, FROM_JOB),
        "the resumed job has gone": (job(resumes=OTHER), OTHER, FROM_JOB),
        "the job has gone": (job(id_=OTHER, files=FROM_JOB), OTHER, FROM_JOB),
    }
)
def test_a_run_copies_another_jobs_artifacts_into_its_workspace_once(records, last_job, files):
    assert without_copied(store(records), JOB, spec(files=FROM_JOB), last_job).files == files
