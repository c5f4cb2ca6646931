"""A job on its way: what is due, what you can still change, and what JobD says about it."""

from msgspec.structs import replace

from actors.core.job import due, due_at, steering
from actors.core.job.attempt.launch import FiledOutput, ending, in_pool, late_ending, output_to_file
from actors.core.job.display.notices import artifact_notices, job_notices
from actors.core.job.display.sentence import sentence_of
from actors.core.supervisor.launch import Launch
from actors.core.supervisor.supervisor_protocol import SHUTDOWN, ExitRecord
from actors.errors import Conflict
from actors.model import keys
from actors.model.call import CallRecord
from actors.model.cause import Cause
from actors.model.job import Attempt, Output, Summary, Task
from actors.model.job_files import ArtifactRecord
from actors.model.leftovers import Leftovers
from actors.model.notice import Notice
from actors.model.secret import Secret
from actors.model.spec import Checkpoint, Concurrency, Placement, Retry
from actors.model.topic import Batch
from actors.model.trigger import ServerJob, ServeSource
from actors.model.usual_node import UsualNode
from tests.unit.jobs.scene import KEY, NOW, SAVES, Scene, attempt, interrupted, job, node, running
from tests.unit.tables import Fails, Says, cases, outcome, written

SCHEDULE = keys.schedule("backup")
ON_A = UsualNode(node="a", name="a", is_settled=True)
HELD = replace(ON_A, was_alone=True, holds_all=True, waits_for_worker=True)
SIGN = {"cwd": "/srv/www"}
FIRED = {"cause": Cause("schedule", "backup@2027-01-15T03:00:00Z")}
CORDONED = node("a", cordoned=True)
AWAY = node("a", "lost")
ALONE = dict.fromkeys(node("b"))


def usual(record=ON_A, of=SCHEDULE, **changes):
    return {keys.usual_node(of): replace(record, **changes)}


def cluster(*parts):
    return Scene(node("b"), *parts)


J = keys.job("j")
QUEUED_MS = NOW - 1000
POOL = {"placement": Placement(pool="cloud")}
SERVER = {"server": ServerJob(ServeSource(8000), 1)}
HOLDER = running("holder", since_ms=NOW - 9000, **KEY)
PREEMPTED = {"n": 1, "last": (Summary(1, "preempted", "drained", "a", 0, 1),)}
SUSPENDED = {"n": 1, "last": (Summary(1, "preempted", "suspended", "a", 0, 1),)}
AWAITS = {keys.call("j", 1): CallRecord("f", "", job="child")}


def limit(on_limit, per_ms=0):
    return {"concurrency": (Concurrency("db", 1, on_limit, per_ms),)}


def task(index, state, **fields):
    return {keys.task("j", index): Task(state=state, since_ms=NOW, **fields)}


RATE_HOLDER = running("holder", **limit("fail", 60_000))
DISPLACES = job("j", **limit("cancel_running"))


@cases({
    "a job in the queue": ([job("j")], None, None),
    "a finished job": ([job("j", "failed", expires_ms=1)], None, None),
    "its time has come": ([job("j", "scheduled", due_ms=NOW)], NOW, {"j": "pending"}),
    "but its key is taken": (
        [HOLDER, job("j", "scheduled", due_ms=NOW, **KEY)], NOW, {"j": "waiting"}
    ),
    "a fan-out's tasks wait for the key": (
        [HOLDER, job("j", "scheduled", due_ms=NOW, tasks=2, **KEY)], NOW, {"j": "pending"}
    ),
    "a cancelled job doesn't start": ([job("j", "scheduled", due_ms=NOW, cancel_ms=1)], None, None),
    "a key is free again": ([job("j", "waiting", **KEY)], QUEUED_MS, {"j": "pending"}),
    "a key is still taken": ([HOLDER, job("j", "waiting", **KEY)], None, None),
    "a child still runs": ([job("j", "waiting", awaits=1), AWAITS, running("child")], None, None),
    "a child has ended": (
        [job("j", "waiting", awaits=1), AWAITS, job("child", "failed")], QUEUED_MS, {"j": "pending"}
    ),
    "expiry": ([job("j", expires_ms=1000)], NOW, {"j": "expired"}),
    "no expiry after a start": ([job("j", expires_ms=1000, n=1)], None, None),
    "nor after a cancel": (
        [job("j", expires_ms=1000, total_timeout_ms=1, cancel_ms=1)], None, None
    ),
    "nor after one task's start": (
        [job("j", "running", tasks=2, expires_ms=1), task(0, "pending"), task(1, "running", n=1)],
        None, None,
    ),
    "total_timeout": ([job("j", total_timeout_ms=1000)], NOW, {"j": "failed"}),
    "schedule_timeout": ([job("j", schedule_timeout_ms=1000)], NOW, {"j": "failed"}),
    "with a retry": ([job("j", schedule_timeout_ms=1000, retry=Retry(2))], NOW, {"j": "scheduled"}),
    "not while it runs": ([running("j", schedule_timeout_ms=1)], None, None),
    "not during a hold": ([job("j", schedule_timeout_ms=1, is_held=True)], None, None),
    "not for a fan-out as a whole": ([job("j", schedule_timeout_ms=1, tasks=2)], None, None),
    "not after an interruption": ([job("j", schedule_timeout_ms=1, **PREEMPTED)], None, None),
    "a suspension is no interruption": (
        [job("j", schedule_timeout_ms=1000, **SUSPENDED)], NOW, {"j": "failed"}
    ),
    "a displaced job waits": ([job("j", place_ms=1, **SAVES, **interrupted("x"))], None, None),
    "until its node is gone": (
        [job("j", place_ms=1, **SAVES, **interrupted("x")), AWAY], QUEUED_MS, {"j": "pending"}
    ),
    "on_limit fails it": ([HOLDER, job("j", **limit("fail"))], QUEUED_MS, {"j": "failed"}),
    "or cancels it": ([HOLDER, job("j", **limit("cancel_new"))], QUEUED_MS, {"j": "cancelled"}),
    "but not below the limit": ([job("j", **limit("fail"))], None, None),
    "nor the holder itself": ([running("j", **limit("fail"))], None, None),
    "nor a held job": ([HOLDER, job("j", is_held=True, **limit("fail"))], None, None),
    "nor an interrupted job": ([HOLDER, job("j", **limit("fail"), **PREEMPTED)], None, None),
    "a retry meets the limit": (
        [HOLDER, job("j", n=1, **limit("fail"))], QUEUED_MS, {"j": "failed"}
    ),
    "a new job meets a rate": (
        [RATE_HOLDER, job("j", **limit("fail", 60_000))], QUEUED_MS, {"j": "failed"}
    ),
    "a retry doesn't": ([RATE_HOLDER, job("j", n=1, **limit("fail", 60_000))], None, None),
    "an older holder is cancelled": ([HOLDER, DISPLACES], QUEUED_MS, {"holder": "running"}),
    "so is one of the same age": (
        [running("holder", **KEY), DISPLACES], QUEUED_MS, {"holder": "running"}
    ),
    "a newer one isn't": ([running("holder", since_ms=NOW, **KEY), DISPLACES], None, None),
    "a holder is cancelled once": ([running("holder", cancel_ms=1, **KEY), DISPLACES], None, None),
})  # fmt: skip
def test_what_is_due_for_a_job_and_when(parts, time_ms, states):
    state = cluster(*parts).state
    assert due_at(state, J) == time_ms
    if time_ms == NOW:
        assert due(state, J, now_ms=NOW - 1, rand=0.5, describe_call=str) is None
    records = written(state, due(state, J, now_ms=NOW, rand=0.5, describe_call=str))
    jobs = {
        keys.last(key): each.state for key, each in records.items() if key.startswith(keys.JOBS)
    }
    assert jobs == (states or {})


def updating(**settings):
    return lambda view, work, now_ms: steering.update(view, work, now_ms, **settings)


def refused(words):
    return Fails(Conflict, words)


def adjustable(on="a"):
    return {attempt("j"): Attempt(on, 0, "s", QUEUED_MS, can_set_timeout=True)}


NEXT, HOLD, RELEASE = steering.move_to_front, steering.hold, steering.release
MOVE = updating(placed=lambda spec: replace(spec, placement=Placement(node="b")))
LONGER = updating(timeout_ms=1001)


@cases({
    "next": (NEXT, [job("j")], {"front_ms": NOW}),
    "next for a running fan-out": (NEXT, [job("j", "running", tasks=2)], {"front_ms": NOW}),
    "next for a running job": (NEXT, [running("j")], refused("already running")),
    "next in a pool": (NEXT, [running("j", **POOL)], refused("handed over to pool cloud")),
    "a repeated next": (NEXT, [running("j", front_ms=1)], None),
    "next on hold": (NEXT, [job("j", is_held=True)], refused("on hold")),
    "next while it awaits a call": (
        NEXT, [job("j", "waiting", awaits=1)], refused("not in the queue")
    ),
    "next after the end": (NEXT, [job("j", "failed")], refused("already finished (failed)")),
    "a hold": (HOLD, [job("j")], {"is_held": True}),
    "a repeated hold": (HOLD, [job("j", is_held=True)], None),
    "a hold with a checkpoint": (HOLD, [running("j", **SAVES)], {"is_held": True}),
    "a hold would lose work": (HOLD, [running("j")], refused("no checkpoint")),
    "a hold of a server": (HOLD, [job("j", **SERVER)], refused("jobctl pause")),
    "a hold after a cancel": (HOLD, [running("j", cancel_ms=1, **SAVES)], refused("is stopping")),
    "a release": (RELEASE, [job("j", is_held=True)], {"is_held": False, "released_ms": NOW}),
    "a repeated release": (RELEASE, [job("j")], None),
    "a release after the end": (RELEASE, [job("j", "cancelled")], refused("finished")),
    "a priority": (updating(priority=7), [job("j")], {"priority": 7}),
    "the same priority": (updating(priority=7), [job("j", priority=7)], None),
    "it undoes next": (updating(priority=7), [job("j", priority=7, front_ms=1)], {"front_ms": 0}),
    "an update after the end": (updating(priority=7), [job("j", "failed")], refused("finished")),
    "a timeout keeps the place": (LONGER, [job("j", front_ms=1)], {"timeout_ms": 1001}),
    "the same timeout": (LONGER, [job("j", timeout_ms=1001)], None),
    "up to the total": (LONGER, [job("j", total_timeout_ms=1001)], {"timeout_ms": 1001}),
    "beyond the total": (LONGER, [job("j", total_timeout_ms=1000)], refused("total_timeout")),
    "before a pool has it": (LONGER, [job("j", **POOL)], {"timeout_ms": 1001}),
    "once a pool has it": (LONGER, [running("j", **POOL)], refused("handed over")),
    "while it runs": (LONGER, [running("j"), adjustable()], {"timeout_ms": 1001}),
    "a timeout that is over": (
        updating(timeout_ms=1000), [running("j"), adjustable()], refused("already run for")
    ),
    "its node is away": (LONGER, [running("j"), adjustable(), AWAY], refused("is away")),
    "its node is gone": (LONGER, [running("j"), adjustable("c")], refused("is away")),
    "a move": (MOVE, [job("j")], {}),
    "a move of a held fan-out": (MOVE, [job("j", "running", tasks=2, is_held=True)], {}),
    "a fan-out may start a task": (MOVE, [job("j", tasks=2)], refused("may be running")),
    "a move while it runs": (MOVE, [running("j")], refused("may be running")),
    "a move of a server": (MOVE, [job("j", **SERVER)], refused("belongs to a server")),
})  # fmt: skip
def test_what_you_can_change_about_a_job(change, parts, expected):
    scene = cluster(*parts)
    txn = outcome(change, scene.state, scene.work("j"), NOW)
    if not isinstance(expected, dict):
        assert txn == expected
        return
    records = written(scene.state, txn)
    assert records[J] == replace(scene.jobs["j"].job, **expected)
    assert (keys.spec("j") in records) is (change is MOVE)


def fan_out(state="failed", reason="tasks"):
    return job("j", state, tasks=3, reason=reason)


def requeued(cause, reason="evicted", **fields):
    last = Summary(1, "preempted", "evicted", "a", 0, 1, cause=cause)
    return job("j", n=1, last=(last,), reason=reason, **fields)


NO_START = task(2, "failed", reason="spawn", detail="no such\nfile")


@cases({
    "a success": ([job("j", "succeeded")], "succeeded"),
    "a cancel with a reason": ([job("j", "cancelled", detail="too\nslow")], "cancelled: too slow"),
    "a reason that adds nothing": ([job("j", "cancelled", detail="cancelled")], "cancelled"),
    "a task that has no log": (
        [fan_out(), task(0, "cancelled"), task(1, "failed", reason="exit"), NO_START],
        Says("; task 2: no such file"),
    ),
    "a task without a detail": (
        [fan_out(), task(1, "failed", reason="idle_timeout")], Says("; task 1: idle timeout")
    ),
    "a cancelled fan-out": ([fan_out("cancelled", ""), NO_START], "cancelled"),
    "a cancel is under way": ([running("j", cancel_ms=1)], "stopping"),
    "a fan-out stops": ([job("j", "running", tasks=2, stop=True)], "stopping"),
    "a hold is under way": ([running("j", is_held=True)], "stopping for a hold"),
    "a hold": ([job("j", is_held=True)], "on hold"),
    "a fan-out without attempts": ([job("j", "running", tasks=2)], "tasks waiting"),
    "a fan-out with an attempt": ([running("j", tasks=2), AWAY], "running"),
    "a pool": ([running("j", **POOL)], "handed to pool cloud"),
    "a lost node": ([running("j"), AWAY], "last seen running on node a, which is away"),
    "a removed node": ([running("j", on="c")], "running"),
    "a child": ([job("j", "waiting", awaits=1), AWAITS, job("child")], "waiting for job child"),
    "a sleep": (
        [job("j", "scheduled", awaits=1), {keys.call("j", 1): CallRecord("sleep", "")}], "sleeping"
    ),
    "a retry after an attempt": ([job("j", "scheduled", n=1)], "waiting to retry"),
    "a retry without an attempt": ([job("j", "scheduled", fails=1)], "waiting to retry"),
    "a drain": ([requeued("drain")], "interrupted by a drain of its node"),
    "an interrupter that is gone": (
        [requeued("preemption", displaced_by="x")], "interrupted for another job"
    ),
    "a retry after an interruption": ([requeued("drain", reason="")], "queued"),
    "a free key": ([job("j", **KEY)], "queued"),
    "a queue for a pool": ([job("j", **POOL)], "queued for pool cloud"),
    "a busy usual node": ([job("j", **FIRED), usual(HELD)], "queued"),
    "a cordoned usual node": (
        [job("j", **FIRED), usual(HELD), CORDONED],
        "queued while its node a is drained or cordoned",
    ),
})  # fmt: skip
def test_the_sentence_of_a_job(parts, sentence):
    scene = cluster(*parts)
    assert sentence_of(scene.state, "j", scene.jobs["j"].job, scene.jobs["j"].spec) == sentence


def collected(index, *unmatched, files=0):
    record = ArtifactRecord(set="", files=files, size_bytes=0, unmatched=unmatched)
    return {keys.artifacts("j", index): record}


def left(*codes):
    return Leftovers(warnings=tuple(Notice(code, "it says so") for code in codes))


DONE, ALL_DONE = job("j", "succeeded"), job("j", "succeeded", tasks=3)
UNWRITTEN = left("unwritten_artifacts", "skipped_links")


@cases({
    "nothing": ([DONE, collected(0)], True, []),
    "an unmatched pattern": ([DONE, collected(0, "out")], False, ["unmatched_artifacts"]),
    "a failure explains it": ([job("j", "failed"), collected(0, "out")], True, []),
    "no task has matched it": (
        [ALL_DONE, collected(1, "out"), collected(2, "out")], True, ["unmatched_artifacts"]
    ),
    "one task has": ([ALL_DONE, collected(0), collected(1, "out")], True, []),
    "each task has matched another": ([ALL_DONE, collected(0, "a"), collected(1, "b")], True, []),
    "a list doesn't read tasks": (
        [ALL_DONE, collected(0, "out"), task(0, "succeeded", left=UNWRITTEN)], False, []
    ),
    "a task's notice": (
        [ALL_DONE, task(0, "succeeded", left=left("skipped_links", "unmatched_artifacts"))], True,
        ["skipped_links"],
    ),
    "an attempt's notices": (
        [job("j", "succeeded", left=UNWRITTEN)], False, ["skipped_links", "unwritten_artifacts"]
    ),
    "a failure whose artifacts are only sent files": (
        [job("j", "failed", left=UNWRITTEN), collected(0, files=1)], False,
        ["skipped_links", "unwritten_artifacts"],
    ),
    "a failure whose artifacts are only empty folders": (
        [job("j", "failed", left=UNWRITTEN), collected(0)], False, ["skipped_links"]
    ),
    "the next attempt may write them": (
        [job("j", left=UNWRITTEN), collected(0, files=1)], False, ["skipped_links"]
    ),
})  # fmt: skip
def test_which_notices_a_job_has(parts, reads_tasks, codes):
    scene = cluster(*parts)
    groups = job_notices(scene.state, "j", scene.jobs["j"].job, reads_tasks=reads_tasks)
    assert sorted(notice.code for notice, *_ in groups) == codes
    assert all(notice.remedy for notice, *_ in groups)


@cases({
    "a job that is gone": ([], []),
    "only those about artifacts": ([job("j", left=UNWRITTEN)], ["unwritten_artifacts"]),
    "a task's": ([ALL_DONE, task(0, "succeeded", left=UNWRITTEN)], ["unwritten_artifacts"]),
})  # fmt: skip
def test_which_notices_matter_to_a_user_of_the_artifacts(parts, codes):
    assert [notice.code for notice in artifact_notices(cluster(*parts).state, "j")] == codes


def exited(code=0, **fields):
    return ExitRecord(reason="exit", code=code, **fields)


def killed(why, **fields):
    return ExitRecord(reason="killed", kill_reason=why, **fields)


LATE = "it did not start in pool cloud in time"
BATCH, MARK = {"batch": Batch("t", "g", "p/0", 0, 3, 9)}, b'{"commit": 1}'
NUMBER = {"output_schema": {"type": "integer"}}


@cases({
    "a success": (exited(), {}, None, {"outcome": "succeeded", "output": None, "ran_ms": None}),
    "a failure": (exited(1), {}, None, {"outcome": "failed", "reason": "exit"}),
    "a clean exit after a timeout": (
        ExitRecord(reason="timeout", code=0), {}, None, {"outcome": "failed", "reason": "timeout"}
    ),
    "an obstacle is more exact": (
        ExitRecord(reason="spawn", obstacle="image"), {}, None, {"reason": "image"}
    ),
    "lost before its start": (
        ExitRecord(reason="lost", obstacle="not_started"), {}, None, {"reason": "not_started"}
    ),
    "late in a pool": (
        killed("schedule_timeout", detail="killed"), POOL, None,
        {"outcome": "failed", "detail": LATE},
    ),
    "with the pool's words": (
        killed("schedule_timeout", detail="no GPU"), POOL, None, {"detail": f"{LATE}: no GPU"}
    ),
    "only a pool can be late": (killed("schedule_timeout"), {}, None, {"outcome": "cancelled"}),
    "a pool's own time": (exited(started_ms=5, ended_ms=9), POOL, None, {"ran_ms": 4}),
    "a pool's clock went back": (exited(started_ms=9, ended_ms=5), POOL, None, {"ran_ms": 0}),
    "a drain": (killed("drained"), {}, None, {"outcome": "preempted", "cause": "drain"}),
    "a node that was cut off": (killed("isolated"), {}, None, {"cause": "isolation"}),
    "a cancel": (killed(""), {}, None, {"outcome": "cancelled", "reason": "cancelled"}),
    "done before a shutdown": (
        exited(kill_reason=SHUTDOWN, started_ms=1), {}, None, {"outcome": "succeeded"}
    ),
    "state stuck in a pool": (exited(1, lacks_state=True), SAVES, None, {"lacks_state": True}),
    "no state to lack": (exited(1, lacks_state=True), {}, None, {"lacks_state": False}),
    "an unreadable output": (
        exited(output_error="?"), {}, None, {"reason": "output", "detail": "?"}
    ),
    "an invalid output": (exited(output=b'"a"'), NUMBER, None, {"outcome": "failed"}),
    "a filed output": (exited(), {}, FiledOutput("d", 9, data=b"1"), {"data": b"1"}),
    "one that couldn't be filed": (
        exited(), {}, FiledOutput("", reason="output"), {"outcome": "failed", "output": None}
    ),
    "no output to ignore lines for": (exited(output_ignores_json=True), {}, None, {"output": None}),
    "several documents": (
        exited(output=b"2", output_ignores_json=True), {}, None,
        {"outcome": "failed", "reason": "output"},
    ),
    "several documents that are allowed": (
        exited(output=b"2", output_ignores_json=True), {"ignore": ("truncated_output",)}, None,
        {"outcome": "succeeded", "output": Output(b"2", 1, ignores_json=True)},
    ),
    "a batch's last mark": (
        exited(output=MARK, output_ignores_json=True), BATCH, None,
        {"outcome": "succeeded", "output": Output(MARK, len(MARK))},
    ),
    "several documents of a batch": (
        exited(output=b"2", output_ignores_json=True), BATCH, None, {"outcome": "failed"}
    ),
    "a mark without a batch": (
        exited(output=MARK, output_ignores_json=True), {}, None, {"outcome": "failed"}
    ),
})  # fmt: skip
def test_how_an_exit_ends_an_attempt(record, fields, filed, expected):
    found = ending(record, job("j", **fields).spec, filed)
    assert {name: getattr(found, name) for name in expected} == expected


@cases({
    "no exit yet": (None, None, False),
    "a valid output": (exited(output=b"1"), None, True),
    "an invalid one is kept for its author": (exited(output=b'"a"'), b'"a"', True),
    "a large one": (exited(output_path="/spool/out"), "/spool/out", True),
    "a failure's": (exited(1, output_path="/spool/out"), None, True),
    "a kill": (killed("drained"), None, False),
})  # fmt: skip
def test_which_output_is_filed_and_which_late_exit_is_told(record, filed, is_told):
    assert output_to_file(record, job("j", **NUMBER).spec) == filed
    assert bool(late_ending(record)) is is_told


def secret(updated_ms):
    return {keys.secret("db"): Secret(1, b"", b"", updated_ms)}


USES_SECRET = running("j", secrets={"PASSWORD": "db"})


@cases({
    "a first attempt": (
        [running("j")], False, {"start_within_ms": 0, "continues": False, "gpus": 0}
    ),
    "the rest of its time": (
        [running("j", schedule_timeout_ms=5000)], False, {"start_within_ms": 4000}
    ),
    "no time is not no limit": (
        [running("j", schedule_timeout_ms=1000)], False, {"start_within_ms": 1}
    ),
    "a resumed job": ([running("j", resumes="x")], False, {"continues": True}),
    "plain work gets costly": ([running("j")], False, {"folder_terms": (60_000, 0)}),
    "work with a checkpoint is costly": (
        [running("j", checkpoint=Checkpoint())], False, {"folder_terms": (0, 0)}
    ),
    "a resumable folder is saved state": (
        [running("j", checkpoint=Checkpoint(folder=True))], False, {"folder_terms": None}
    ),
    "the same secret": ([USES_SECRET, secret(QUEUED_MS)], True, {"has_other_secrets": False}),
    "a replaced secret": ([USES_SECRET, secret(NOW)], True, {"has_other_secrets": True}),
    "a deleted secret": ([USES_SECRET], True, {"has_other_secrets": True}),
    "a new launch has the new one": (
        [USES_SECRET, secret(NOW)], False, {"has_other_secrets": False}
    ),
})  # fmt: skip
def test_what_a_pool_is_told(parts, adopts, expected):
    pool = in_pool(
        Launch(argv=("x",)), cluster(*parts).state, attempt("j"), NOW, adopts=adopts
    ).pool
    assert {name: getattr(pool, name) for name in expected} == expected
