"""What counts as a server's work, when the server stops, and what a request to it does next."""

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core.scheduling.plan_reasons import Prospect
from actors.core.scheduling.planner import plan
from actors.core.scheduling.tenancy import ServerUse, Tenancy
from actors.core.scheduling.waiting import Asker
from actors.core.server import waiting
from actors.core.server.chance import no_chance
from actors.core.server.conversation import Conversation
from actors.core.server.starting import Connect, Wait, next_step
from actors.core.server.status import find_server, state_of
from actors.core.server.stopping import Served
from actors.core.server.traffic import Command, Traffic
from actors.core.store.txn import Txn
from actors.errors import Unavailable
from actors.model.ids import make_id
from actors.model.job import Summary
from actors.model.spec import JobSpec, Retry
from actors.model.target import Target
from actors.model.trigger import ServerJob, ServeSource, TriggerRecord
from tests.unit.jobs.scene import CARD, GPU, NOW, SAVES, Scene, attempt, job, node, running
from tests.unit.tables import Fails, Says, cases, outcome, written

GET, PROBE = b"GET /a HTTP/1.1\r\n\r\n", b"GET / HTTP/1.1\r\n\r\n"
OK, BEGUN = b"HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n", b"HTTP/1.1 200 OK\r\n\r\n"
UPGRADED = b"HTTP/1.1 101 Switching\r\nUpgrade: websocket\r\n\r\n"
PING, OTHER = b"\x89\x00", b"\x16\x03\n"
HOUR_MS, QUIET_MS = limits.SERVER_RESPONSE_S * 1000, limits.SERVER_QUIET_RESPONSE_S * 1000


@cases(
    {
        "a response without a body": ([GET, b"HTTP/1.1 204 Empty\r\n\r\n"], "http", 0),
        "a response to HEAD": (
            [b"HEAD /a HTTP/1.1\r\n\r\n", b"HTTP/1.1 200 OK\r\nContent-Length: 9\r\n\r\n"],
            "http",
            0,
        ),
        "a response until the close": ([GET, BEGUN], "http", 1),
        "an interim response": (
            [GET, b"HTTP/1.1 100 Continue\r\nContent-Length: 0\r\n\r\n"],
            "http",
            1,
        ),
        "an offer to upgrade": (
            [GET, b"HTTP/1.1 426 No\r\nUpgrade: websocket\r\nContent-Length: 0\r\n\r\n"],
            "http",
            0,
        ),
        "a WebSocket": ([GET, UPGRADED], "websocket", 0),
        "another upgrade": ([GET, b"HTTP/1.1 101 Switching\r\nUpgrade: h2c\r\n\r\n"], "opaque", 0),
        "a tunnel": ([b"CONNECT a:1 HTTP/1.1\r\n\r\n", OK], "opaque", 0),
        "another protocol": ([OTHER], "opaque", 0),
        "a server that speaks first": ([b"", OK], "opaque", 0),
        "a response that is none": ([GET, OTHER], "opaque", 0),
        "the most requests at once": (
            [GET * limits.SERVER_PIPELINED],
            "http",
            limits.SERVER_PIPELINED,
        ),
        "one more": ([GET * (limits.SERVER_PIPELINED + 1)], "opaque", 0),
        "an endless line": ([b"a" * (limits.SERVER_LINE_BYTES + 1)], "opaque", 0),
    }
)
def test_what_a_connection_carries(turns, protocol, open_requests):
    talk = Conversation("/")
    for number, data in enumerate(turns):
        (talk.from_server if number % 2 else talk.from_client)(data)
    assert (talk.protocol, len(talk.open)) == (protocol, open_requests)


def spoken(traffic, turns, now_ms, hang_up=list):
    connection = traffic.open(hang_up, now_ms, is_request=False)
    for number, data in enumerate(turns):
        (connection.server_spoke if number % 2 else connection.client_spoke)(data, now_ms)
    return connection


@cases(
    {
        "a new connection": ([], 4999, "a new connection"),
        "one that stays unused": ([], 5000, ""),
        "half a line": ([b"GE"], HOUR_MS, "a new connection"),
        "a request": ([GET], HOUR_MS - 1, "the request GET /a"),
        "one without an answer for an hour": ([GET], HOUR_MS, ""),
        "a response that has begun": ([GET, BEGUN], QUIET_MS - 1, "the request GET /a"),
        "one that has gone quiet": ([GET, BEGUN], QUIET_MS, ""),
        "a finished request": ([GET, OK], 0, ""),
        "a question in another protocol": ([GET, OK, OTHER], HOUR_MS, "traffic that isn't HTTP"),
        "its answer": ([OTHER, OTHER], 0, ""),
        "a WebSocket's message": ([GET, UPGRADED, b"\x81\x7e\x00\x01x"], 0, "a WebSocket message"),
        "a ping after its answer": (
            [GET, UPGRADED, b"\x81\x7e\x00\x01x", b"\x81\x00", PING],
            0,
            "",
        ),
        "a pong is no answer": (
            [GET, UPGRADED, b"\x81\x00", b"\x8a\x00"],
            0,
            "a WebSocket message",
        ),
    }
)
def test_the_work_on_a_connection(turns, after_ms, expected):
    assert spoken(Traffic("/", 0), turns, 9000).work(9000 + after_ms) == expected


SOURCE = ServeSource(
    idle_ms=600_000, yield_after_ms=10_000, keep_ms=60_000, start_timeout_ms=900_000
)
TRIGGER = TriggerRecord(
    principal="t", created_ms=0, updated_ms=0, target=Target("job", "s"), serve=SOURCE, last="s"
)
TEMPLATE = JobSpec(name="s", type="command", retry=Retry(delay_ms=8000, jitter="none"))
OF_SERVER = {"server": ServerJob(SOURCE, 2), "retry": TEMPLATE.retry}
RUNS = running("s", **OF_SERVER, **GPU)


def trigger(**changes):
    return {"trigger/s": replace(TRIGGER, **changes)}


def serving(*parts):
    return Scene({"template/s": TEMPLATE} | trigger(), *parts)


READY, EDITED = trigger(is_ready=True), {"template/s": replace(TEMPLATE, priority=60)}
GAME = replace(CARD, state="yielding", reason="a game")


def served(*turns, is_ready=True):
    """Return a scene and its server, ready since 0, with a connection if it has turns."""
    scene = serving(RUNS, trigger(is_ready=is_ready))
    server = Served(scene.state, attempt("s"), RUNS.spec, 0)
    server.hung_up = []
    if turns:
        spoken(server.traffic, turns, 6000, lambda: server.hung_up.append(True))
    return scene, server


@cases(
    {
        "just before its idle time": ((), {}, CARD, "none", 599_999, ""),
        "at its idle time": ((), {}, CARD, "none", 600_000, "no traffic for 10m"),
        "its GPU computes": ((), {}, CARD, "own", 600_000, ""),
        "a game": ((), {}, GAME, "none", 10_000, "GPU 0 is yielding"),
        "a game's load is not its own": ((GET, OK), {}, GAME, "unattributed", 15_999, ""),
        "a game on another GPU": ((), {}, replace(GAME, uuid="other"), "none", 10_000, ""),
        "a game while it works": ((GET,), {}, GAME, "none", 99_000, ""),
        "a deleted trigger": ((), {"trigger/s": None}, CARD, "own", 1, "was deleted"),
        "a paused trigger": ((), trigger(paused=True), CARD, "none", 1, "was paused"),
        "a changed definition": ((), EDITED, CARD, "none", 1, "has changed"),
        "a trigger with another job": ((), trigger(last="other"), CARD, "none", 1, "has changed"),
        "a change waits for its load": ((), EDITED, CARD, "own", 1, ""),
        "and for a connection": ((GET, OK), EDITED, CARD, "none", 15_999, ""),
        "but not for a quiet one": ((GET, OK), EDITED, CARD, "none", 16_000, "has changed"),
    }
)
def test_when_a_server_stops_by_itself(turns, change, card, load, now_ms, words):
    scene, server = served(*turns)
    scene.add(change)
    server.look([card], load, now_ms)
    assert server.stop_reason == (words and Says(words))
    assert bool(server.hung_up) == bool(turns and words)
    assert server.traffic.is_computing == (load == "own")


TERMINAL_MS = limits.SERVER_QUIET_TERMINAL_S * 1000


@pytest.mark.limits("SERVER_QUIET_TERMINAL_S")
@cases(
    {
        "a silent command": (False, {}, CARD, 10**9, "a command", ""),
        "a command during a game": (False, {}, GAME, 10**9, "a command", ""),
        "a command after a change": (False, EDITED, CARD, 10**9, "a command", ""),
        "a command after a deletion": (False, {"trigger/s": None}, CARD, 10**9, "a command", ""),
        "a terminal that was just used": (True, {}, GAME, TERMINAL_MS - 1, "a terminal", ""),
        "a forgotten terminal yields": (True, {}, GAME, TERMINAL_MS, "", "GPU 0 is yielding"),
        "but is not idle yet": (True, {}, CARD, 599_999, "", ""),
        "until its idle time": (True, {}, CARD, 600_000, "", "no traffic for 10m"),
    }
)
def test_a_command_is_work(has_terminal, change, card, after_ms, work, words):
    scene, server = served()
    command = Command(has_terminal=has_terminal)
    for now_ms in (6000, 50_000):
        server.note_command(command, now_ms)
    scene.add(change)
    server.look([card], "none", 50_000 + after_ms)
    assert server.stop_reason == (words and Says(words))
    assert server.use(50_000 + after_ms).doing == (work and f"is busy with {work}")


def test_a_command_counts_from_the_servers_start_until_its_own_end():
    (_, server), command = served(is_ready=False), Command(has_terminal=False)
    server.note_command(command, 1)
    server.probed("", 2)
    assert (server.may_yield(10**6), server.idle_ms(10**6)) == (False, 0)
    server.end_command(command, 10**6)
    assert server.use(10**6 + 9999).doing == "was busy with a command less than 10s ago"
    assert (server.may_yield(10**6 + 10_000), server.idle_ms(10**6 + 10_000)) == (True, 10_000)


def test_a_command_delays_a_job_with_preempt_only_for_the_drain():
    _, server = served()
    server.note_command(Command(has_terminal=False), 6000)
    for after_ms, words in ((0, ""), (DRAIN_MS - 1, ""), (DRAIN_MS, "still busy")):
        server.make_room(60_000 + after_ms)
        assert server.stop_reason == (words and Says(words))


def test_the_start_timeout_begins_once_the_image_is_there():
    _, server = served(is_ready=False)
    server.probed("not running", 10**7, is_preparing=True)
    server.probed("refused", 10**7 + 500)
    for after_ms, words in ((899_999, ""), (900_000, "not ready within 15m: refused")):
        server.look([], "none", 10**7 + after_ms)
        assert server.stop_reason == (words and Says(words))


def test_a_server_is_recorded_as_ready_once_or_fails_in_time():
    scene, server = served(is_ready=False)
    server.probed("refused", 1)
    server.look([], "none", 899_999)
    assert server.decision(NOW) is None and server.use(1).doing == "is still starting"
    assert outcome(server.admit, list, 1, is_request=True) == Fails(Unavailable, "is starting")
    late = Served(scene.state, attempt("s"), RUNS.spec, 0)
    late.look([], "none", 900_000)
    assert written(serving(RUNS).state, late.decision(NOW)) and late.stop_reason == Says(
        "not ready within 15m"
    )
    server.probed("", 2)
    assert written(scene.state, server.decision(NOW)) == READY
    assert server.decision(NOW) is None


@cases(
    {
        "a moment after its last request": ({}, 15_999, "busy", True),
        "after `yield_after`": ({}, 16_000, "warm", True),
        "after its time to keep": ({}, 66_000, "idle", True),
        "it was cancelled": ({"job/s": replace(RUNS.job, cancel_ms=1)}, 7000, "stopping", False),
        "its attempt has ended": ({attempt("s"): None}, 7000, "stopping", False),
        "its definition has changed": (EDITED, 66_000, "idle", False),
    }
)
def test_what_the_planner_and_a_new_connection_see(change, now_ms, state, is_admitted):
    scene, server = served(GET, OK)
    scene.add(change)
    assert server.use(now_ms).state == state
    assert (
        outcome(server.admit, list, now_ms, is_request=True) != Fails(Unavailable, "is stopping")
    ) is is_admitted


DRAIN_MS = limits.SERVER_DRAIN_S * 1000


@cases(
    {
        "between requests": ((GET, OK), 0, "made room", True),
        "during a request": ((GET,), DRAIN_MS - 1, "", False),
        "at the end of the drain": ((GET,), DRAIN_MS, "still busy", False),
        "a stream that has just spoken": ((OTHER, OTHER), 1999, "", False),
        "a stream that has paused": ((OTHER, OTHER), 2000, "made room", True),
    }
)
def test_a_busy_server_drains(turns, after_ms, words, hangs_up):
    _, server = served(*turns)
    server.make_room(6000)
    server.make_room(6000 + after_ms)
    assert (server.stop_reason, bool(server.hung_up)) == (words and Says(words), hangs_up)
    assert outcome(server.admit, list, 7000, is_request=True) == Fails(Unavailable, "is stopping")
    server.keep_room()
    assert server.traffic.is_draining == bool(words)


def test_a_draining_server_hangs_up_after_the_response():
    _, server = served(GET)
    server.make_room(6000)
    next(iter(server.traffic.connections)).server_spoke(OK, 6001)
    assert server.hung_up


NEW = make_id(NOW, 1)


def ended(state="failed", reason="exit", ago_ms=1000, **fields):
    last = (Summary(1, "failed", reason, "a", 0, NOW - ago_ms, exit_code=3),)
    return job("s", state, reason=reason, since_ms=NOW - ago_ms, last=last, **OF_SERVER | fields)


QUEUED = job("s", **OF_SERVER)
MARKED = job("s", **OF_SERVER, is_awaited=True, callers=("w",))


@cases(
    {
        "no job yet": ([], "", "stopped", "starts"),
        "a ready server": ([RUNS, READY], "", "ready", Connect(attempt("s"))),
        "one that starts": ([RUNS], "", "starting", Wait("s", True)),
        "one that stops": (
            [running("s", **OF_SERVER, cancel_ms=1)],
            "",
            "stopping",
            Wait("s", False),
        ),
        "one whose node is away": ([node("a", "lost"), RUNS, READY], "", "away", Wait("s", False)),
        "a paused one": ([trigger(paused=True)], "", "paused", "is paused"),
        "a queued job": ([QUEUED], "", "waiting", Wait("s", True)),
        "an outdated queued job is replaced": ([QUEUED, EDITED], "", "waiting", "starts cancelled"),
        "a failed start": ([ended(ago_ms=7999)], "", "failed", "exited with code 3"),
        "after its backoff": ([ended(ago_ms=8000)], "", "failed", "starts again"),
        "but not for the request that waited": (
            [ended(ago_ms=8000)],
            "s",
            "failed",
            "exited with code 3",
        ),
        "a second failure waits longer": (
            [ended(ago_ms=8000), trigger(failed_starts=1)],
            "",
            "failed",
            "exited",
        ),
        "so does one that would interrupt again": (
            [ended(ago_ms=9000, preempt=True, priority=90), running("t", **SAVES)],
            "",
            "failed",
            "exited",
        ),
        "not for work on another node": (
            [ended(ago_ms=9000, preempt=True, priority=90), running("t", on="b", **SAVES)],
            "",
            "failed",
            "starts again",
        ),
        "a failure after it was ready": ([ended(), READY], "", "stopped", "starts"),
        "a job that was stopped while idle": (
            [ended("cancelled", "idle")],
            "s",
            "stopped",
            "starts",
        ),
        "a job that a person has cancelled": (
            [ended("cancelled", "cancelled")],
            "s",
            "stopped",
            "was cancelled",
        ),
        "a job that ran out of memory": ([ended(reason="oom")], "", "failed", "the reason oom"),
    }
)
def test_the_next_step_of_a_request(parts, awaited, state, expected):
    scene = serving(*parts)
    server = find_server(scene.state, "s")
    assert state_of(scene.state, server) == state
    step = next_step(
        scene.state, server, awaited=awaited, new_id=lambda: NEW, now_ms=NOW, caller=""
    )
    if isinstance(step, Txn):
        changes = written(scene.state, step)
        assert changes["trigger/s"].last == NEW
        assert (
            "starts"
            + " again" * changes["trigger/s"].failed_starts
            + " cancelled" * ("job/s" in changes)
            == expected
        )
    else:
        assert getattr(step, "message", step) == (
            Says(expected) if isinstance(expected, str) else expected
        )


@cases(
    {
        "a running job": ([QUEUED, running("w")], (True, ("w",))),
        "once": ([MARKED, running("w")], None),
        "a job that has ended": ([QUEUED, job("w", "failed")], None),
        "a server that waits for a retry": (
            [job("s", "scheduled", **OF_SERVER), running("w")],
            None,
        ),
        "the first schema with callers": (
            [QUEUED, running("w")],
            (True, ("w",)),
        ),
    }
)
def test_a_job_marks_the_server_for_which_it_waits(parts, expected):
    state = serving(*parts).state
    step = next_step(state, find_server(state, "s"), awaited="", new_id=str, now_ms=NOW, caller="w")
    marked = written(state, step)["job/s"] if isinstance(step, Txn) else None
    assert (marked and (marked.is_awaited, marked.callers)) == expected


LONG_AGO = {"since_ms": NOW - 1000 - SOURCE.wait_ms - 1}


@cases(
    {
        "a new job may be short": ([running("t", **GPU)], None),
        "one that has run for as long as a request waits": (
            [running("t", **GPU, since_ms=LONG_AGO["since_ms"] + 1)],
            None,
        ),
        "one that has run for longer": ([running("t", **GPU, **LONG_AGO)], "node a is occupied"),
        "one with a checkpoint": ([running("t", **GPU, **SAVES)], "node a is occupied"),
        "unless its timeout is near": ([running("t", **GPU, **SAVES, timeout_ms=60_000)], None),
        "a busy server": ([running("t", **GPU, **OF_SERVER)], None),
        "an urgent server": ([running("t", **GPU, **OF_SERVER, priority=90)], "node a is occupied"),
        "a game": (
            [node("a", cards=(replace(GAME, foreign_bytes=CARD.memory_bytes // 2),))],
            "another program",
        ),
        "a game that has ended": ([node("a", cards=(GAME,))], None),
        "no GPU at all": ([node("a", cards=())], None),
        "free room": ([], None),
    }
)
def test_whether_a_request_has_no_chance(parts, words):
    scene = serving(*parts, job("s", **OF_SERVER, **GPU))
    tenancy = Tenancy(
        scene.state,
        scene.holders(),
        lambda gone: scene.room(gone=gone),
        use_of=lambda _: ServerUse("busy"),
        reserved=(),
        lenders=(),
    )
    prospects = [
        Prospect(tenancy, *plan([Asker(scene.work("s"), scene.work("s").spec)], tenancy, []))
    ]
    assert [each["message"] for each in no_chance(prospects, NOW)] == (
        [Says(words)] if words else []
    )
    assert no_chance([], NOW) == []


def lacks(name, code="slots", permanent=False):
    return {
        "node": name,
        "name": name.upper(),
        "reasons": [{"code": code, "message": code, "permanent": permanent}],
    }


def reason(code, **more):
    return [{"code": code, "message": code, **more}]


PAUSED = node("a", gpus_paused_until_ms=NOW + 1)
OLD = job("s", **OF_SERVER, since_ms=NOW - 15_000)


@cases(
    {
        "a busy node": ([QUEUED], reason("no_room"), [lacks("a")], None),
        "an engine that may still come": (
            [QUEUED],
            reason("executor"),
            [lacks("a", "executor", True), lacks("b", "node", True)],
            None,
        ),
        "not after a while": (
            [OLD],
            reason("executor"),
            [lacks("a", "executor", True)],
            "executor",
        ),
        "a sleeping node": (
            [QUEUED, node("b", "lost")],
            reason("node_away", nodes=["b"]),
            [],
            "node_away",
        ),
        "one of two is only out of reach": (
            [QUEUED, node("b", "lost")],
            reason("node_away", nodes=["a", "b"]),
            [],
            None,
        ),
        "paused GPUs": (
            [QUEUED, PAUSED],
            reason("no_room"),
            [lacks("a")],
            "the GPUs of node A are paused",
        ),
        "another node has some": (
            [QUEUED, PAUSED, node("b")],
            reason("no_room"),
            [lacks("a"), lacks("b")],
            None,
        ),
        "unless it never fits": (
            [QUEUED, PAUSED, node("b")],
            reason("no_room"),
            [lacks("a"), lacks("b", "gpu", True)],
            "paused",
        ),
        "no chance": (
            [QUEUED, node("b", "lost")],
            reason("no_chance"),
            [lacks("a"), lacks("b", "unheard")],
            "no_chance",
        ),
        "but a node that is up hasn't answered": (
            [QUEUED, node("b")],
            reason("no_chance"),
            [lacks("b", "unheard")],
            None,
        ),
    }
)
def test_when_waiting_cannot_help(parts, reasons, nodes, words):
    state = serving(*parts, {"template/s": replace(TEMPLATE, **GPU)}).state
    refusal = waiting.hopeless(
        state, find_server(state, "s"), {"reasons": reasons, "nodes": nodes}, NOW
    )
    assert (refusal and refusal.message) == (words and Says(words))
