"""Small decisions of a cluster: adoption after a restore, hand-overs, and waiting for history."""

from __future__ import annotations

from types import SimpleNamespace

from msgspec.structs import replace

from actors import limits
from actors.core import hand_over
from actors.core.cluster import adoption, restore
from actors.core.cluster.adoption import AskDescent, Descent
from actors.core.history.deadline import Deadline
from actors.core.history.history import EndedJob, Position, read_items
from actors.core.history.history_gate import HistoryGate
from actors.core.history.history_source import next_batch
from actors.core.history.job_tally import LAST_RESULTS, Tally
from actors.core.store.txn import Txn, at
from actors.errors import Conflict, NotFound
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.job import Task
from actors.model.node import NodeRecord
from actors.model.session import Former, Session
from tests.unit.jobs.scene import NOW, Scene, attempt, job, node, running
from tests.unit.tables import Fails, Says, cases, outcome, written

WORKER = NodeRecord("w", key=b"w" * 32, worker=True)


def former(*clusters, **fields):
    return {keys.session("w"): Session("lost", 1, NOW, "w", Former(WORKER, clusters, **fields))}


@cases(
    {
        "an unknown node": ({}, Fails(NotFound), False),
        "a member": (node("w"), None, True),
        "an adopted one": (former("old", is_adopted=True), None, True),
        "a restore by an old release": (
            {keys.session("w"): Session("lost", 1, 0)},
            Fails(Conflict, "no record of it"),
            True,
        ),
        "the restored node's predecessor": (former(), Fails(Conflict, "its place"), False),
        "its key is in use": (
            former("old") | node("b", key=WORKER.key),
            Fails(Conflict, "its place"),
            True,
        ),
    }
)
def test_a_node_that_is_not_adopted(records, expected, is_member):
    state = Scene(records).state
    assert outcome(adoption.adopt, state, "w", NOW) == expected
    assert adoption.is_member(state, "w") == is_member


def test_a_worker_follows_once_it_is_adopted_and_can_read_the_state():
    state = Scene(former("old")).state

    def why_not(asking="w", cluster="old", reads=SCHEMA):
        answer = adoption.descent(state, "new", asking, AskDescent(reads))
        return adoption.why_not_follow(cluster, answer)

    assert why_not() == Says("cluster adopt")
    assert written(state, adoption.adopt(state, "w", NOW))[keys.node("w")].key == WORKER.key
    assert why_not() == ""
    assert why_not(reads=SCHEMA - 1) == Says("upgrade")
    assert why_not(cluster="other") == why_not("a") == why_not("x") == Says("wasn't restored")
    assert adoption.descent(state, "new", "a", AskDescent()) == Descent("new")


@cases(
    {
        "an orphan": ("w", 0, 0, True),
        "a voter": ("a", 0, 0, False),
        "too soon": ("w", -1, 0, False),
        "its state has changed since": ("w", 0, -1, False),
    }
)
def test_who_may_leave_its_cluster(name, later_s, newer, expected):
    state, epoch = Scene().state, SimpleNamespace(nodes=("a",))
    silent_s, reported = limits.ADOPTION_SILENCE_S + later_s, state.revision + newer
    assert adoption.may_leave(state, name, epoch, silent_s, reported) == expected


@cases(
    {
        "in service": ({}, False),
        "cordoned": ({"cordoned": True}, True),
        "a drain was about the old machine": ({"cordoned": True, "drain": "x"}, False),
    }
)
def test_a_restored_node_takes_its_predecessor_s_place(fields, is_cordoned):
    state = Scene(former("old")).state
    found = written(state, restore.succession(state, "w", replace(WORKER, **fields), "n", NOW))
    assert found[keys.node("n")].cordoned == is_cordoned
    assert adoption.is_replaced(state, "w")


@cases(
    {
        "its session has ended": (restore.LEAP, {keys.session("w"): Session("lost", 1, 0)}, True),
        "there was no restore": (
            restore.LEAP - 1,
            {keys.session("w"): Session("lost", 1, 0)},
            False,
        ),
        "it is up": (restore.LEAP, {keys.session("w"): Session("up", 1, 0)}, False),
        "it is a member": (restore.LEAP, node("w", "lost"), False),
        "it is unknown": (restore.LEAP, {}, False),
    }
)
def test_who_is_a_former_node(revision, records, expected):
    view = SimpleNamespace(get=Scene(records).state.get, revision=revision)
    assert restore.is_former(view, "w") == expected


def txn_of(records):
    return Txn((), tuple((key, record and encode(record)) for key, record in records.items()))


@cases(
    {
        "a step ends": ({"run": "r", "step": "s"}, "failed", "r"),
        "it will be retried": ({"run": "r", "step": "s"}, "pending", ""),
        "an item ends": ({"run": "r", "step": "s/0"}, "succeeded", ""),
        "a plain job ends": ({}, "succeeded", ""),
    }
)
def test_which_finish_is_handed_over(fields, state, run):
    view = Scene(running("j", **fields)).state
    ended = {keys.job("j"): job("j", state, **fields).job, attempt("j"): None, keys.spec("x"): None}
    assert hand_over.ended_step_of(view, "j", txn_of(ended)) == run
    assert hand_over.ended_step_of(view, "gone", txn_of(ended)) == ""
    assert hand_over.ended_attempts(txn_of(ended)) == [attempt("j")]


@cases({"the owner": ({"a"}, "a"), "it is suspected": (set(), "")})
def test_who_receives_a_finish(alive, expected):
    peers = SimpleNamespace(voters=lambda: ("a",), alive=lambda: alive)
    assert hand_over.receiver_for(Scene().state, peers, "r") == expected


@cases({"up to date": (0, 1, True), "it lags": (1, 1, False), "overtaken": (0, 9, False)})
def test_who_may_add_to_a_finish(behind, session, expected):
    state = Scene().state
    finish = hand_over.in_session(Txn((at(keys.node("a"), 1),), ()), "a", session)
    assert hand_over.may_extend(state, finish, state.revision + behind) == expected


@cases(
    {
        "nothing else waits": (job("n"), {}, [], False, True),
        "its predecessor ends": (
            job("n"),
            {keys.job("j"): job("j", "succeeded").job},
            [],
            False,
            True,
        ),
        "a job waits for room": (job("n"), {}, ["k"], False, False),
        "room is booked": (job("n"), {}, [], True, False),
        "a job is queued again": (job("n"), {keys.job("j"): job("j").job}, [], False, False),
        "a permit becomes free": (job("n"), {keys.permit("0" * 32, 0): None}, [], False, False),
        "it has tasks": (job("n", tasks=2), {}, [], False, False),
        "it has ended already": (job("n", "succeeded"), {}, [], False, False),
    }
)
def test_whether_the_next_step_is_claimed_at_once(new, more, backlog, is_booked, expected):
    txn = txn_of({keys.job("n"): new.job, keys.spec("n"): new.spec} | more)
    waiting = SimpleNamespace(backlog=backlog, has_booked_room=is_booked)
    assert (
        hand_over.next_job(Scene(running("j")).state, txn, waiting, NOW) is not None
    ) == expected


def test_a_recording_is_due_at_the_earliest_deadline_until_its_goal_is_reached():
    deadline = Deadline()
    assert not deadline.has_come(NOW)
    for time_ms in (2000, 1000, 3000):
        deadline.by(time_ms)
    assert [deadline.has_come(now_ms) for now_ms in (999, 1000)] == [False, True]
    deadline.begin(5, 61_000)
    assert (deadline.is_late, deadline.overdue_s(61_000), deadline.overdue_s(0)) == (False, 60, 0)
    deadline.by(0)
    deadline.begin(6, 62_000)
    deadline.reach(6, 63_000)
    assert (deadline.is_late, deadline.overdue_s(63_000)) == (True, 62)
    deadline.reach(7, 64_000)
    assert (deadline.is_late, deadline.overdue_s(64_000)) == (False, 0)


def gate(recorded, voters="a", **of_others):
    """Return a gate before the jobs x and y, of the revisions 2 and 3, and its complaints."""
    beats = {name: SimpleNamespace(recorded=each) for name, each in of_others.items()}
    peers = SimpleNamespace(node="a", voters=lambda: tuple(voters), heartbeat=beats.get)
    complaints = []
    found = HistoryGate(Scene(job("x"), job("y")).state, peers, lambda: complaints.append(1))
    found.record(recorded)
    return found, complaints


X, Y = BOTH = [keys.job("x"), keys.job("y")]


@cases(
    {
        "both are recorded": (4, "a", {}, 0, BOTH),
        "the older one is": (3, "a", {}, 2, [X]),
        "none is": (2, "a", {}, 0, []),
        "only on this voter": (4, "abc", {}, 0, []),
        "on a majority": (4, "abc", {"b": 3}, 0, [X]),
    }
)
def test_what_may_be_evicted(recorded, voters, of_others, too_many, expected):
    found, complaints = gate(recorded, voters, **of_others)
    assert (found.passed(BOTH, too_many), complaints) == (expected, [])
    assert found.lacks(BOTH) == (recorded < 4)


def test_a_full_store_evicts_without_history_and_says_so_once():
    found, complaints = gate(0)
    assert [found.passed([], 1), len(complaints)] == [[], 0]
    assert [found.passed(BOTH, 1), found.passed(BOTH, 1), len(complaints)] == [[X], [X], 1]
    for key in (X, X, Y):
        found.gone(key)
    found.passed([Y], 1)
    found.record(9)
    found.gone(Y)
    assert found.unrecorded == 1


@cases(
    {
        "from the start": (Position(), [0, 1, "j"]),
        "after a task": (Position(2, "j", 1), [1, "j"]),
        "after the job": (Position(2, "j", limits.TASKS + 1), []),
    }
)
def test_a_batch_continues_within_a_fan_out(after, expected):
    tasks = {keys.task("j", index): Task(state="succeeded", since_ms=NOW) for index in (0, 1)}
    state = Scene(job("j", "succeeded", tasks=2, environment={"KEY": "secret"}), tasks).state
    items = read_items(next_batch(state, after, [(2, keys.job("j")), (3, keys.job("gone"))], [], 9))
    assert [each.id if isinstance(each, EndedJob) else each.index for each in items] == expected
    for ended in items[-1:]:
        assert (ended.tasks.states, ended.spec.environment) == ({"succeeded": 2}, {"KEY": ""})


def test_two_tallies_add_up():
    old, new = Tally(), Tally()
    new.add("g", 0, "z", job("z").job)
    for number in reversed(range(30)):
        old.add("g", 0, f"{number:02}", job("j", "failed").job)
    assert (len(old.groups["g"].last), new.groups["g"].last) == (LAST_RESULTS, [])
    old.merge(new)
    group = old.groups["g"]
    assert (group.newest, group.last[0].id) == ("z", "29")
    assert group.states == old.steps[0] == {"failed": 30, "pending": 1}
