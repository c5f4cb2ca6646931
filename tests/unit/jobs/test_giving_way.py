"""Who gives way to whom on a node, and what `job why` says about it."""

from msgspec.structs import replace

from actors import limits
from actors.core.scheduling import plan_actions, precedence
from actors.core.scheduling.plan_reasons import Prospect, plan_reasons
from actors.core.scheduling.planner import Plan, plan
from actors.core.scheduling.tenancy import Booking, ServerUse, Tenancy, Tenant
from actors.core.scheduling.waiting import Asker
from actors.core.scheduling.worker_tenants import WorkerTenants
from actors.model.app import AppCall
from actors.model.cause import Cause
from actors.model.gpu import GpuWorker
from actors.model.job import CALLERS, Reservation
from actors.model.trigger import ServerJob, ServeSource
from tests.unit.jobs.scene import (
    CARD,
    GRANT,
    KEY,
    NOW,
    PREEMPTS,
    SAVES,
    Scene,
    attempt,
    cores,
    interrupted,
    job,
    node,
    running,
)
from tests.unit.tables import Says, cases, written

ALL, HALF = cores(4), cores(2)
SERVER = {"server": ServerJob(ServeSource(keep_ms=300_000), 1)}
RESERVED = {"reservation": Reservation("a")}
BY_W = {"cause": Cause("job", "w")}
YIELD_MS, IDLE_MS = limits.GPU_WORKER_YIELD_S * 1000, limits.REUSED_WORKER_IDLE_S * 1000


def server(state, name="s", idle_ms=0, **fields):
    use = ServerUse(state, "is serving" if state in ("busy", "draining") else "", idle_ms)
    return running(name, **SERVER | ALL | fields), use


def worker(idle_ms, **fields):
    """An idle worker, which holds the node's cores here."""
    return running("worker", **ALL | fields), ServerUse("warm", idle_ms=idle_ms)


def planned(holders, askers):
    """Return the node and its answers. Jobs in `holders` that don't run have lent or reserved."""
    uses = {attempt(each[0].name): each[1] for each in holders if len(each) == 2}
    scene = Scene(*(each[0] if len(each) == 2 else each for each in holders), *askers)
    waiting = {name: Asker(scene.work(name), each.spec) for name, each in scene.jobs.items()}
    own = {"worker/1": attempt("worker")}
    tenancy = Tenancy(
        scene.state,
        [key for key in scene.holders() if key not in own.values()],
        lambda gone: scene.room(gone=[own.get(key, key) for key in gone]),
        use_of=uses.get,
        reserved=[Booking(*each, ()) for each in waiting.values() if each.work.job.reservation],
        lenders=[each for each in waiting.values() if precedence.lends_on(scene.state, each.work)],
        workers=[
            Tenant(key, scene.work("worker"), uses[held])
            for key, held in own.items()
            if held in uses
        ],
        now_ms=NOW,
    )
    return tenancy, list(plan([waiting[each.name] for each in askers], tenancy, []))


def summary(answer):
    if isinstance(answer, Plan):
        return " ".join([answer.step, *sorted(each.work.job_id for each in answer.victims)])
    return " ".join([f"no {answer.cause}", *answer.refusals.values()])


def asks(name="x", **fields):
    return job(name, **ALL | fields)


TRAINING = running("t", **ALL, **SAVES)
LENDER = job("l", **ALL, **SAVES, **interrupted("s"))
URGENT_SERVER = server("warm", **PREEMPTS)


@cases(
    {
        "free room goes by the queue": ([], [asks()], "queue"),
        "a job that could displace passes": (
            [running("t", **SAVES), running("u", on="b")],
            [asks(**PREEMPTS)],
            "pass",
        ),
        "reserved room is its own": ([], [asks(**RESERVED)], "start"),
        "a job with a checkpoint is interrupted": ([TRAINING], [asks(**PREEMPTS)], "reserve t"),
        "not without `preempt`": ([TRAINING], [asks(priority=90)], "no room job"),
        "not at the same priority": ([TRAINING], [asks(preempt=True)], "no room job"),
        "not without a checkpoint": ([running("t", **ALL)], [asks(**PREEMPTS)], "no room job"),
        "not by its own child": (
            [TRAINING],
            [asks(**PREEMPTS, cause=Cause("job", "t"))],
            "no room job",
        ),
        "the lowest priority goes first": (
            [running("t", **HALF, **SAVES), running("u", **HALF, **SAVES, priority=10)],
            [asks(**PREEMPTS, **HALF)],
            "reserve u",
        ),
        "two jobs never count on one victim": (
            [running("t", **HALF, **SAVES), running("u", **HALF, **SAVES, priority=10)],
            [asks("w", **PREEMPTS, **HALF), asks(**PREEMPTS, **HALF)],
            "reserve t",
        ),
        "but they share what it frees": (
            [TRAINING],
            [asks("w", **PREEMPTS, **HALF), asks(**PREEMPTS, **HALF)],
            "reserve",
        ),
        "two jobs never count on one permit": ([], [job("w", **KEY), job("x", **KEY)], "no permit"),
        "room that is being left goes by the queue": (
            [running("t", **ALL, cancel_ms=1)],
            [asks()],
            "queue",
        ),
        "unless the job has reserved it": (
            [running("t", **ALL, cancel_ms=1)],
            [asks(**RESERVED)],
            "reserve",
        ),
        "a stopping server is leaving": ([server("stopping")], [asks()], "queue"),
        "an idle server gives way": ([server("idle")], [asks()], "reserve s"),
        "before a job": (
            [server("idle", **HALF), running("t", **HALF, **SAVES)],
            [asks(**PREEMPTS, **HALF)],
            "reserve s",
        ),
        "a busy one after a job": (
            [server("busy", **HALF), running("t", **HALF, **SAVES)],
            [asks(**PREEMPTS, **HALF)],
            "reserve t",
        ),
        "a drain that has begun goes on": (
            [server("busy", **HALF), server("draining", "z", **HALF)],
            [asks(**PREEMPTS, **HALF)],
            "reserve z",
        ),
        "a busy server stays for an ordinary job": ([server("busy")], [asks()], "no room busy"),
        "an urgent server stays even while idle": (
            [server("idle", priority=90)],
            [asks(priority=89)],
            "no room urgent",
        ),
        "but not for urgent work": (
            [server("idle", priority=90)],
            [asks(priority=90)],
            "reserve s",
        ),
        "nor for work that it can interrupt again": (
            [server("idle", **PREEMPTS)],
            [asks(**SAVES)],
            "reserve s",
        ),
        "it keeps out those behind a job at the front": (
            [server("idle", **PREEMPTS)],
            [asks("w", front_ms=1), asks(**SAVES)],
            "no room front",
        ),
        "unless that job wouldn't fit anyway": (
            [server("idle", **PREEMPTS)],
            [asks("w", front_ms=1, **cores(5)), asks(**SAVES)],
            "reserve s",
        ),
        "a warm server keeps the room that it took": ([URGENT_SERVER], [LENDER], "no room warm"),
        "an idle one returns it": ([server("idle", **PREEMPTS)], [LENDER], "reserve s"),
        "so does a warm one that only borrowed": ([server("warm")], [LENDER], "reserve s"),
        "a warm server keeps it from the lender's peers": (
            [URGENT_SERVER, LENDER],
            [asks(**SAVES)],
            "no room warm",
        ),
        "a more important job still can't take a loan": (
            [URGENT_SERVER, LENDER],
            [asks(**SAVES, priority=51)],
            "no room",
        ),
        "nor can a job at the front": (
            [URGENT_SERVER, LENDER],
            [asks(**SAVES, front_ms=1)],
            "no room",
        ),
        "a lender starts without a turn": ([], [LENDER], "start"),
        "others leave its room alone": ([LENDER], [asks()], "no room"),
        "unless they could interrupt it": ([LENDER], [asks(**PREEMPTS)], "start"),
        "or a job that could awaits them": (
            [LENDER, running("w", on="b", **PREEMPTS)],
            [asks(**BY_W)],
            "start",
        ),
        "a loan rests while its lender can't start": (
            [job("l", **cores(5), **interrupted("s"))],
            [asks()],
            "queue",
        ),
        "the job that left last returns first": (
            [job("k", **ALL, **interrupted("s", ended_ms=NOW - 10))],
            [LENDER],
            "no room",
        ),
        "a lender spares a server that its interrupter must": (
            [
                server("idle", "z", **HALF, **PREEMPTS, since_ms=0),
                running("s", **HALF, priority=60),
            ],
            [job("l", **HALF, **SAVES, **interrupted("s"))],
            "no room interrupter job",
        ),
        "a worker gives way to a job that is ahead": ([worker(0)], [asks()], "reserve worker"),
        "to others only after a pause": (
            [worker(YIELD_MS - 1, priority=60)],
            [asks()],
            "no room busy",
        ),
        "at the end of that pause": ([worker(YIELD_MS, priority=60)], [asks()], "reserve worker"),
        "an urgent worker stays longer": (
            [worker(IDLE_MS - 1, priority=90)],
            [asks()],
            "no room urgent",
        ),
        "but not for ever": ([worker(IDLE_MS, priority=90)], [asks()], "reserve worker"),
        "and not for a job at the front": (
            [worker(0, priority=90)],
            [asks(front_ms=1)],
            "reserve worker",
        ),
        "an urgent server stays for that job": (
            [server("idle", idle_ms=IDLE_MS, priority=90)],
            [asks(front_ms=1)],
            "no room urgent",
        ),
    }
)
def test_the_plan_for_the_last_job(holders, askers, expected):
    assert summary(planned(holders, askers)[1][-1]) == expected


@cases(
    {
        "ordinary jobs need no words": ([TRAINING], [asks()], []),
        "a victim": (
            [TRAINING],
            [asks(**PREEMPTS)],
            ["job t is exiting to make room on node a"],
        ),
        "a victim that is exiting": (
            [running("t", **ALL, cancel_ms=1)],
            [asks(**RESERVED)],
            ["job t is exiting"],
        ),
        "a server that drains": ([server("draining")], [asks(**PREEMPTS)], ["is serving"]),
        "a server that stops": ([server("idle")], [asks()], ["is exiting"]),
        "a job without a checkpoint": (
            [running("t", **ALL)],
            [asks(**PREEMPTS)],
            ["it has no checkpoint"],
        ),
        "a job of the same priority": ([TRAINING], [asks(preempt=True)], ["it has priority 50"]),
        "its own parent": (
            [TRAINING],
            [asks(**PREEMPTS, cause=Cause("job", "t"))],
            ["it submitted this job"],
        ),
        "nothing would be enough": ([server("busy")], [asks(**cores(5))], []),
        "only what is in the way": (
            [server("busy", **cores(3)), running("t", **cores(1))],
            [asks(**HALF)],
            ["is serving"],
        ),
        "a warm server": ([URGENT_SERVER], [LENDER], ["quiet for 5m"]),
        "a busy server that will stay warm": (
            [server("busy", **PREEMPTS)],
            [LENDER],
            ["is serving, and gives way"],
        ),
        "a lender": ([LENDER], [asks()], ["continues first"]),
        "an earlier plan": ([], [asks("w"), asks()], ["gets the resources first"]),
        "an earlier plan's key": (
            [],
            [job("v"), job("w", **KEY), job("x", **KEY)],
            ["job w gets the concurrency key"],
        ),
        "a worker": ([worker(0, priority=60)], [asks()], ["no call for 10s"]),
    }
)
def test_what_a_waiting_job_is_told(holders, askers, texts):
    tenancy, answers = planned(holders, askers)
    reasons = plan_reasons([Prospect(tenancy, answers[-1])])
    assert [each["message"] for each in reasons] == [Says(text) for text in texts]


@cases(
    {
        "a job is interrupted with the reservation": (
            [TRAINING],
            [asks(**PREEMPTS)],
            {"job/x", "job/t"},
            [],
        ),
        "also after an earlier reservation": (
            [TRAINING],
            [asks(**PREEMPTS, **RESERVED)],
            {"job/x", "job/t"},
            [],
        ),
        "a server stops only after it": ([server("idle")], [asks()], {"job/x"}, []),
        "not for one on another node": (
            [server("idle")],
            [asks(reservation=Reservation("a", (GRANT,)))],
            {"job/x"},
            [],
        ),
        "servers stop before jobs do": (
            [server("idle", **HALF), running("t", **HALF, **SAVES)],
            [asks(**PREEMPTS, **RESERVED)],
            set(),
            ["s"],
        ),
        "a job that takes its turn reserves nothing": (
            [server("idle", **HALF)],
            [job("w", **cores(0)), asks(**RESERVED)],
            set(),
            ["s"],
        ),
        "the first that can": (
            [server("idle")],
            [asks()],
            {"job/x"},
            [],
        ),
    }
)
def test_the_next_step_of_a_plan(holders, askers, changed, stopped):
    tenancy, plans = planned(holders, askers)
    change = plan_actions.next_reservation(tenancy, plans, NOW)
    assert [each.work.job_id for each in plan_actions.servers_to_stop(tenancy, plans)] == stopped
    assert set(written(tenancy.view, change and change.txn)) == changed


@cases(
    {
        "it waits to continue": (LENDER, "a"),
        "it is still exiting": (running("l", on="b", displaced_by="s"), "b"),
        "it was never interrupted": (job("l", **interrupted("")), ""),
        "it is cancelled": (job("l", **interrupted("s"), cancel_ms=1), ""),
        "it is held": (job("l", **interrupted("s"), is_held=True), ""),
        "a hold has stopped it": (job("l", **interrupted("s", cause="hold")), ""),
        "it was held afterwards": (job("l", **interrupted("s"), released_ms=NOW), ""),
        "it waits for something else": (job("l", "scheduled", **interrupted("s")), ""),
    }
)
def test_where_a_job_has_lent_its_room(lender, expected):
    scene = Scene(lender)
    assert precedence.lends_on(scene.state, scene.work("l")) == expected


FINISHED = job("w", "succeeded", **PREEMPTS)


@cases(
    {
        "its interrupter": ([job("s")], "s", False, True),
        "a stranger": ([job("x")], "x", False, False),
        "a server that its interrupter awaits": (
            [job("s"), job("x", is_awaited=True, callers=("s",))],
            "x",
            False,
            True,
        ),
        "a server that a stranger awaits": (
            [job("w"), job("x", is_awaited=True, callers=("w", "gone"))],
            "x",
            False,
            False,
        ),
        "a server with too many callers to tell": (
            [job("x", is_awaited=True, callers=("w",) * CALLERS)],
            "x",
            False,
            True,
        ),
        "the child of a finished job": ([FINISHED, job("x", **BY_W)], "x", False, False),
        "unless it has started": ([FINISHED, job("x", **BY_W)], "x", True, True),
        "a retry is no child": (
            [job("w", **PREEMPTS), job("x", cause=Cause("retry", "w"))],
            "x",
            False,
            False,
        ),
    }
)
def test_who_may_borrow(parts, name, has_started, expected):
    scene = Scene(LENDER, *parts)
    assert (
        precedence.may_borrow(
            scene.state, scene.work(name), scene.work("l"), has_started=has_started
        )
        is expected
    )


WORKER = GpuWorker("worker/1", 1, "kind", (GRANT,), attempt("c"))
CALL = job("c", "succeeded")


@cases(
    {
        "a healthy worker": ([CALL], [CARD], None),
        "a cordon": ([CALL, node("a", cordoned=True)], [CARD], "cordoned"),
        "a GPU that is gone": ([CALL], [], "didn't see its GPU"),
        "a GPU that takes no jobs": (
            [CALL],
            [replace(CARD, state="cordoned", reason="paused")],
            "paused",
        ),
        "an unknown call": ([], [CARD], "last call was deleted"),
        "a deleted app": (
            [job("c", "succeeded", app_call=AppCall("shop", "f"))],
            [CARD],
            "app was deleted",
        ),
    }
)
def test_why_an_idle_worker_ends(parts, cards, words):
    scene = Scene(*parts)
    workers = WorkerTenants(scene.state, "a")
    workers.report([WORKER])
    scene.add({"job/c": None})  # a worker remembers its last call
    assert workers.unwanted([WORKER], cards) == ({WORKER.key: Says(words)} if words else {})


def test_a_dismissal_is_news_once_and_outlasts_an_older_report():
    workers = WorkerTenants(Scene(CALL).state, "a")
    workers.report([WORKER])
    assert [each.use.idle_ms for each in workers.tenants(workers.listed, NOW)] == [1000]
    assert workers.dismiss({WORKER.key}) == [WORKER.key]
    workers.report([WORKER])
    assert workers.dismiss({WORKER.key}) == []
