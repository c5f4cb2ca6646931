"""Servers on demand in a cluster: requests at every node, idle stops, a shared GPU and faults.

The nodes are unmodified. A tunnel is only a delay here, and a server is a process that answers.

V-a  a server has at most one unfinished job, and requests to a stopped server start one job
V-b  a request that has reached a server gets its answer: a busy server is never stopped
V-c  a request is refused only after a fault, and never waits much longer than `wait`
V-d  a server's job has one attempt, and ends as idle when nobody asks any more
V-e  after a failed start, the next job waits for the backoff
V-f  an idle server gives way to waiting work or a game within 15 seconds, and only then
V-g  an urgent server gives its room only to urgent work, or to work that it could interrupt
V-h  a busy server drains only for a higher priority with `preempt`, and admits nothing then
V-i  a request without a chance is refused at once
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from functools import partial
from itertools import pairwise
from typing import Any

import msgspec

from actors import addresses
from actors.core.define.request import DefineRequest
from actors.core.server.status import server_named, state_of
from actors.core.server.stopping import Served
from actors.core.server.traffic import Connection
from actors.core.spec.trigger_document import TriggerSpec
from actors.core.store.level import level_of
from actors.errors import Conflict, JobdError, Unavailable
from actors.execution.scheduler import CardsChanged
from actors.execution.servers import Probed
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.gpu import Card, GpuRequest
from actors.model.job import TERMINAL, Job
from actors.model.spec import Checkpoint, JobSpec, Retry
from actors.model.target import Target
from actors.model.trigger import ServeSource
from tests.sim.cluster.events import FAULTS
from tests.sim.cluster.host import at
from tests.sim.cluster.machine import Machine, Process
from tests.sim.cluster.shared_order import SharedOrder
from tests.sim.cluster.simulation import Simulation
from tests.sim.cluster.tempo_order import TempoOrder
from tests.sim.outcome import Outcome, broken_by
from tests.sim.violation import need

PC = "c"
GIB = 2**30
CARD = Card("GPU-1", 0, "a card", 24 * GIB)
SOURCE = ServeSource(port=80, idle_ms=60_000, wait_ms=20_000, start_timeout_ms=30_000)
QUICK = msgspec.structs.replace(SOURCE, yield_after_ms=0)
_FOREVER = ("100000000:0",)
_DELAY_S = 0.02  # of a tunnel, at most
_PATIENCE_S = 25.0  # beyond `wait`: a write and a catch-up may each time out


class Request:
    """`result` becomes "answered", "broken" by a fault, or the error with which it was refused."""

    def __init__(self, name: str, takes_s: float, began_s: float) -> None:
        self.name, self.takes_s, self.began_s = name, takes_s, began_s
        self.result = self.remedy = self.job_id = ""
        self.waited_s = 0.0
        self.tries = 0


class ServerCluster(Simulation):
    """Three nodes, of which the PC has a GPU. A server is ready `loads_s` after its spawn."""

    def __init__(self, seed: int, order: type[SharedOrder] = TempoOrder) -> None:
        super().__init__(seed, order=order)
        self.loads_s = 0.2
        self.faults = 0
        self.requests: list[Request] = []
        self._spawned_s: dict[str, float] = {}
        for machine in self.machines.values():
            machine.watches_health, machine.probe = True, self._probe
            machine.spawned = partial(self._spawned, machine.spawned)
        self.machines[PC].cards = (CARD,)
        self.boot()
        assert self.run_until(lambda: self.is_ready and level_of(self.monitor.truth) == SCHEMA, 20)
        self.run_for(2)  # the nodes have heard of the GPU

    @property
    def now_s(self) -> float:
        return self.host.clock.elapsed_s

    # -- the servers

    def _spawned(self, monitor: Callable[[str, str], None], node: str, attempt: str) -> None:
        monitor(node, attempt)
        self._spawned_s[attempt] = self.now_s
        need(keys.attempt_parts(attempt)[2] == 1 or not self._is_server(attempt), "V-d", attempt)

    def _is_server(self, attempt: str) -> bool:
        spec = self.monitor.truth.get(keys.spec(keys.attempt_parts(attempt)[0]))
        return spec is not None and spec.record.server is not None

    def _listens(self, machine: Machine, attempt: str) -> bool:
        is_running = attempt in machine.supervisor._processes
        return is_running and self.now_s >= self._spawned_s[attempt] + self.loads_s

    def _probe(self, process: Process, served: Served) -> None:
        def answer() -> None:
            if process.machine.process is process:
                problem = "" if self._listens(process.machine, served.attempt) else "it is loading"
                self.host.tell(at(process.name, addresses.SERVERS), Probed(served.attempt, problem))

        self.host.call_on(process.name, 0.001, answer)

    # -- users

    def call(self, change: Callable[[Any], Any]) -> None:
        """Make a change through the API of a node, and wait until all nodes have it."""
        process, answers = self.machines["a"].process, list[Any]()
        assert process is not None
        process.door.loop.start(change(process.door.gateway), answers.append)
        assert self.run_until(lambda: bool(answers), 10) and isinstance(answers[0], int), answers
        self.run_for(0.3)

    def define(self, name: str, source: ServeSource = SOURCE, **fields: Any) -> None:
        template = JobSpec(name=name, **{"type": "command", "argv": _FOREVER} | fields)
        wanted = TriggerSpec(None, None, Target("job", name), "", template, {}, None, source)
        self.call(lambda gateway: gateway.definitions.put(DefineRequest(name, wanted, "me")))

    def request(self, name: str, node: str = "", takes_s: float = 0.01) -> Request:
        """Send a request through a node, or through any that is running."""
        running = [each for each in self.names if self.machines[each].process is not None]
        request = Request(name, takes_s, self.now_s)
        self.requests.append(request)
        process = self.machines[node or self.rng.choice(running or self.names)].process
        if process is None:
            request.result = "broken"
        else:
            process.door.loop.start(self._connect(process, request), partial(self._told, request))
            self.host.call_later(SOURCE.wait_ms / 1000 + _PATIENCE_S, self._late, process, request)
        return request

    async def _connect(self, process: Process, request: Request) -> None:
        servers, tunnel = process.door.gateway.servers, partial(self._tunnel, process, request)
        async with servers.connect(request.name, tunnel, (request.name,), tells_details=True):
            pass

    def _told(self, request: Request, error: Any) -> None:
        request.waited_s = self.now_s - request.began_s
        need(error is None or isinstance(error, JobdError), "V-c", f"a request raised {error!r}")
        if error is not None:
            request.result, request.remedy = error.message, error.remedy

    def _late(self, process: Process, request: Request) -> None:
        if process.machine.process is not process:
            request.result = request.result or "broken"
        need(bool(request.waited_s or request.result), "V-c", "a request still waits")

    @asynccontextmanager
    async def _tunnel(self, near: Process, request: Request, attempt: str) -> AsyncIterator[None]:
        request.tries += 1
        await asyncio.sleep(self.rng.uniform(0, _DELAY_S))
        entry = near.state.get(keys.attempt(*keys.attempt_parts(attempt)))
        if entry is None:
            raise Conflict("the attempt has ended")
        machine = self.machines[entry.record.node]
        far, host = machine.process, self.host
        is_linked = host.reaches(near.name, machine.name) and host.reaches(machine.name, near.name)
        if far is None or not is_linked or host.is_paused(machine.name):
            raise Unavailable("the job's node is unreachable")
        if attempt not in far.served or not self._listens(machine, attempt):
            raise Unavailable("nothing listens")
        hung_up: list[bool] = []
        connection = far.served[attempt].admit(
            lambda: hung_up.append(True), self._ms(machine), is_request=False
        )
        request.job_id = keys.attempt_parts(attempt)[0]
        connection.client_spoke(b"POST /ask HTTP/1.1\r\n\r\n", self._ms(machine))
        answer = partial(self._answer, request, machine, attempt, connection, hung_up)
        host.call_later(request.takes_s, answer)
        yield

    def _answer(
        self,
        request: Request,
        machine: Machine,
        attempt: str,
        connection: Connection,
        hung_up: list[bool],
    ) -> None:
        reason = self.job(request.job_id).cancel_reason
        is_cut = bool(hung_up) or not self._listens(machine, attempt)
        need(not hung_up, "V-b", f"{attempt} hung up on a request")
        need(not reason or self.faults > 0, "V-b", f"{attempt} was stopped while busy: {reason}")
        need(not is_cut or self.faults > 0, "V-b", f"{attempt} has ended while busy")
        connection.server_spoke(b"HTTP/1.1 204 OK\r\n\r\n", self._ms(machine))
        connection.closed(self._ms(machine))
        request.result = "broken" if is_cut else "answered"

    def _ms(self, machine: Machine) -> int:
        return int(machine.clock.monotonic_s() * 1000)

    def train(self, name: str, takes_s: int = 3600, **fields: Any) -> None:
        """Submit a job that needs the GPU."""
        fields = {"argv": (f"{takes_s * 1000}:0",), "gpu": GpuRequest()} | fields
        self.clients.submit(JobSpec(name=name, type="command", **fields))

    def starts(self, name: str, within_s: float) -> bool:
        return self.run_until(lambda: any(job.n for job in self.jobs(name)), within_s)

    def id_of(self, name: str) -> str:
        jobs = self.monitor.truth.scan(keys.JOBS)
        return next(keys.last(key) for key, entry in jobs if entry.record.name == name)

    def why(self, name: str) -> str:
        """Return a job's reasons, as another node than the PC gives them."""
        process = self.machines["a"].process
        assert process is not None
        reasons = process.door.gateway.explain(self.id_of(name))["reasons"]
        return "; ".join(each["message"] for each in reasons)

    def set_card(self, **changes: Any) -> None:
        """Change what the PC measures of its GPU."""
        self.machines[PC].cards = (msgspec.structs.replace(CARD, **changes),)
        self.host.tell(at(PC, addresses.SCHEDULER), CardsChanged())

    # -- what must hold

    def job(self, job_id: str) -> Job:
        entry = self.monitor.truth.get(keys.job(job_id))
        assert entry is not None
        return entry.record

    def jobs(self, name: str) -> list[Job]:
        return [e.record for _, e in self.monitor.truth.scan(keys.JOBS) if e.record.name == name]

    def state(self, name: str) -> str:
        return state_of(self.monitor.truth, server_named(self.monitor.truth, name))

    def finish(self, *requests: Request) -> list[str]:
        """Run until these requests, or all, have ended. Return their results."""
        waiting = list(requests or self.requests)

        def have_ended() -> bool:
            while waiting and waiting[-1].result:
                waiting.pop()
            return not waiting

        need(self.run_until(have_ended, 300), "V-c", "a request never ends")
        unfinished = Counter(
            entry.record.name
            for _, entry in self.monitor.truth.scan(keys.JOBS)
            if entry.record.state not in TERMINAL and entry.record.cause is not None
        )
        need(all(count == 1 for count in unfinished.values()), "V-a", f"jobs: {unfinished}")
        return [request.result for request in requests or self.requests]

    def served(self, *requests: Request) -> None:
        """Require answers to these requests, or to all."""
        refused = set(self.finish(*requests)) - {"answered"}
        need(not refused, "V-c", f"refused: {refused}")

    def ended(self, job_id: str, within_s: float, letter: str) -> Job:
        has_ended = self.run_until(lambda: self.job(job_id).state in TERMINAL, within_s)
        need(has_ended, letter, f"job {job_id} still runs after {within_s} s")
        return self.job(job_id)

    def warm(self, name: str) -> str:
        """Start a server with a request, and return its job's id."""
        self.served(request := self.request(name))
        return request.job_id


# -- scenarios


def fifty_first_requests(cluster: ServerCluster) -> None:
    cluster.define("s")
    for number in range(50):
        cluster.request("s", cluster.names[number % 3])
    cluster.served()
    need(len(cluster.jobs("s")) == 1, "V-a", f"{len(cluster.jobs('s'))} jobs were started")


def races_with_idle_stops(cluster: ServerCluster, races: int = 12) -> Counter[str]:
    """Send each request within a few milliseconds of a stop. Count which of the two came first."""
    names, firsts = ("s0", "s1", "s2", "s3"), Counter[str]()
    for name in names:
        cluster.define(name, msgspec.structs.replace(SOURCE, idle_ms=1_000))
    aimed: dict[str, Request] = {name: cluster.request(name) for name in names}

    def send(name: str, job_id: str) -> None:
        aimed[name] = request = cluster.request(name)
        racers.append((request, job_id))

    def look(served: Served, cards: Any, load: Any, now_ms: int) -> None:
        """The node looks once a second, so the stop comes a second after this look."""
        real_look(served, cards, load, now_ms)
        name = served.spec.name
        is_next = served.idle_ms(now_ms) > 0 and not served.is_stopping
        if is_next and name in aimed and aimed[name].result and firsts["sent"] < races:
            del aimed[name]
            firsts["sent"] += 1
            cluster.host.call_later(cluster.rng.uniform(0.97, 1.01), send, name, served.job_id)
        elif served.is_stopping and name in aimed and aimed[name].result and firsts["sent"] < races:
            aimed[name] = cluster.request(name)  # no look has seen it idle before its stop

    racers: list[tuple[Request, str]] = []
    real_look, Served.look = Served.look, look  # type: ignore[method-assign, assignment]
    try:
        need(cluster.run_until(lambda: len(racers) == races, 10 * races), "V-c", "no progress")
    finally:
        Served.look = real_look  # type: ignore[method-assign]
    cluster.served()
    for request, job_id in racers:
        is_first = request.job_id == job_id
        firsts["request" if is_first else "stop, at the node" if request.tries > 1 else "stop"] += 1
    return firsts


def a_slow_answer(cluster: ServerCluster) -> None:
    """Neither `idle`, a waiting job nor a new definition interrupts it."""
    source = msgspec.structs.replace(SOURCE, idle_ms=2_000)
    cluster.define("s", source, gpu=GpuRequest())
    slow = cluster.request("s", takes_s=15)
    cluster.run_for(2)
    cluster.clients.submit(JobSpec(name="t", type="command", argv=("1:0",), gpu=GpuRequest()))
    cluster.define("s", source, gpu=GpuRequest(), priority=60)
    cluster.served(slow)
    ended = cluster.ended(slow.job_id, 4, "V-d")
    need((ended.state, ended.reason) == ("succeeded", "idle"), "V-d", f"it ended as {ended}")


def a_training_job(cluster: ServerCluster) -> None:
    """Of two idle servers, the one that was used last stays, because the job fits beside it."""
    for name in ("s0", "s1"):
        cluster.define(name, gpu=GpuRequest(1, 8 * GIB, "shared"))
    older, newer = cluster.warm("s0"), cluster.warm("s1")
    too_large = JobSpec(name="large", type="command", argv=("1:0",), gpu=GpuRequest(2))
    cluster.clients.submit(too_large)
    cluster.run_for(13)
    need(cluster.job(older).state == "running", "V-f", "it stopped for a job that can't run")
    for name in ("s0", "s1"):
        cluster.warm(name)
    wanted = GpuRequest(1, 12 * GIB, "shared")
    cluster.clients.submit(JobSpec(name="t", type="command", argv=("5000:0",), gpu=wanted))
    has_started = cluster.run_until(lambda: any(job.n for job in cluster.jobs("t")), 15)
    need(has_started, "V-f", "the job has not started")
    cluster.run_for(3)
    states = cluster.job(older).reason, cluster.job(newer).state
    need(states == ("idle", "running"), "V-f", f"the servers are {states}")


def a_game(cluster: ServerCluster) -> None:
    """With `foreign: wait`, an idle server stops. With `evict`, it ends and is not requeued."""
    cluster.define("s", gpu=GpuRequest())
    job_id = cluster.warm("s")
    cluster.set_card(state="yielding", reason="a game")
    need(cluster.ended(job_id, 15, "V-f").reason == "idle", "V-f", "it did not stop as idle")
    cluster.set_card()
    job_id = cluster.warm("s")
    cluster.set_card(state="yielding", reason="a game", evicts=True)
    cluster.run_for(3)
    cluster.set_card()
    ended = cluster.ended(job_id, 3, "V-d")
    need((ended.state, ended.reason) == ("cancelled", "evicted"), "V-d", f"it ended as {ended}")


def a_render_in_the_background(cluster: ServerCluster) -> None:
    cluster.define("s", msgspec.structs.replace(QUICK, idle_ms=2_000), gpu=GpuRequest())
    cluster.warm("s")
    cluster.machines[PC].gpu_load = "own"
    cluster.train("t")
    need(not cluster.starts("t", 4), "V-b", "the server was stopped while it computed")
    assert "the server s is busy with load on its GPU" in cluster.why("t")
    assert cluster.why("s") == "the server is busy with load on its GPU"
    cluster.machines[PC].gpu_load = "none"
    need(cluster.starts("t", 2), "V-f", "the job has not started")


def two_servers_take_turns(cluster: ServerCluster) -> None:
    for name in ("s0", "s1"):
        cluster.define(name, QUICK, gpu=GpuRequest())
    for name in ("s0", "s1", "s0"):
        cluster.served(request := cluster.request(name))
        need(request.waited_s < 2, "V-f", f"a switch took {request.waited_s} s")
    cluster.served(*map(cluster.request, ("s1", "s0", "s1")))


def an_urgent_server(cluster: ServerCluster) -> None:
    cluster.define("s", QUICK, gpu=GpuRequest(), priority=100)
    cluster.warm("s")
    cluster.train("bulk", priority=89, checkpoint=Checkpoint())
    need(not cluster.starts("bulk", 3), "V-g", "the server can't get its room back")
    assert "the server s is urgent (priority 100)" in cluster.why("bulk")
    cluster.train("urgent", priority=90)
    need(cluster.starts("urgent", 3), "V-f", "the urgent job has not started")


def an_urgent_server_that_preempts(cluster: ServerCluster) -> None:
    """It lends its room to a job with a checkpoint, and a job ahead of that job can't take it."""
    cluster.define("s", QUICK, gpu=GpuRequest(), priority=100, preempt=True)
    cluster.warm("s")
    cluster.train("plain")
    need(not cluster.starts("plain", 2), "V-g", "the server can't get its room back")
    cluster.train("behind", priority=0, checkpoint=Checkpoint())
    need(not cluster.starts("plain", 3), "V-g", "the server can't get its room back")
    need(cluster.starts("behind", 1), "V-f", "the job has not started")
    cluster.served(request := cluster.request("s"))
    need(request.waited_s < 2, "V-g", f"taking the room back took {request.waited_s} s")


def a_drain(cluster: ServerCluster) -> None:
    cluster.define("s", gpu=GpuRequest())
    first = cluster.warm("s")
    cluster.request("s", takes_s=5)
    cluster.train("equal", 1, preempt=True)
    cluster.train("polite", 1, priority=80, gpu=GpuRequest(1, GIB, "shared"))
    cluster.run_for(2)
    need(cluster.warm("s") == first, "V-h", "it drained without cause")
    cluster.train("demo", 1, priority=95, preempt=True)
    cluster.run_for(0.5)
    late = cluster.request("s")
    need(cluster.starts("demo", 4), "V-h", "the job has not started")
    cluster.served()
    need(late.job_id != first, "V-h", "it admitted a request while it drained")


def requests_without_a_chance(cluster: ServerCluster) -> None:
    def is_refused(cause: str) -> None:
        (told,) = cluster.finish(request := cluster.request("s", "a"))
        need(cause in told and request.waited_s < 0.5, "V-i", f"{request.waited_s} s: {told}")

    cluster.define("s", QUICK, gpu=GpuRequest())
    cluster.set_card(state="yielding", reason="a game", foreign_bytes=16 * GIB)
    cluster.run_for(2)
    is_refused("another program is using the GPU of node c")
    cluster.set_card()
    cluster.run_for(2)
    cluster.warm("s")
    cluster.train("limited", checkpoint=Checkpoint(), timeout_ms=2_000)
    assert cluster.starts("limited", 3)
    cluster.warm("s")
    cluster.train("long", checkpoint=Checkpoint())
    assert cluster.starts("long", 3)
    cluster.run_for(0.5)
    is_refused("node c is occupied by long-running work")


def a_server_that_crashes(cluster: ServerCluster) -> None:
    cluster.define("s", argv=("50:3",), retry=Retry(delay_ms=2_000, jitter="none"))
    for _ in range(32):
        cluster.request("s")
        cluster.run_for(0.25)
    results = cluster.finish()
    need(all("exited with code 3" in each for each in results), "V-e", f"{set(results)}")
    jobs = cluster.jobs("s")
    pauses_s = [(b.submitted_ms - a.since_ms) // 1000 for a, b in pairwise(jobs)]
    need(pauses_s == [2, 4], "V-e", f"the pauses between starts were {pauses_s} s")
    cluster.define("s")
    cluster.served(cluster.request("s"))


SCENARIOS: dict[str, Callable[[ServerCluster], object]] = {
    each.__name__: each
    for each in (
        fifty_first_requests,
        races_with_idle_stops,
        a_slow_answer,
        a_training_job,
        a_game,
        a_render_in_the_background,
        two_servers_take_turns,
        an_urgent_server,
        an_urgent_server_that_preempts,
        a_drain,
        requests_without_a_chance,
        a_server_that_crashes,
    )
}


def run_servers(seed: int, fault: str = "") -> Outcome:
    """Send requests for twenty seconds, with a named fault at any node, or any two faults."""
    cluster = ServerCluster(seed)
    rng, names = cluster.rng, ("s0", "s1")

    def strike(kind: str) -> None:
        name = rng.choice([*cluster.names, PC])
        if all(machine.process is not None for machine in cluster.machines.values()):
            cluster.faults += 1
            FAULTS[kind](cluster, name)  # type: ignore[arg-type]

    def run() -> None:
        source = msgspec.structs.replace(SOURCE, idle_ms=1_000)
        cluster.define("s0", source, gpu=GpuRequest())
        cluster.define("s1", source)
        for _ in range(20):
            takes_s = rng.choice((0.01, 0.01, 3.0))
            send = partial(cluster.request, rng.choice(names), takes_s=takes_s)
            cluster.host.call_later(rng.uniform(0, 20), send)
        for kind in [fault] if fault else rng.sample(list(FAULTS), 2):
            cluster.host.call_later(rng.uniform(0, 15), strike, kind)
        cluster.run_for(30)
        cluster.finish()
        cluster.rest()
        cluster.served(*map(cluster.request, names))
        cluster.rest()

    letter, text = broken_by(run)
    results = Counter(f"request: {each.result[:40]}" for each in cluster.requests)
    coverage = dict(cluster.monitor.coverage + results)
    jobs = len(cluster.jobs("s0") + cluster.jobs("s1"))
    hashed = cluster.host.trace_hash
    return Outcome(seed, letter, text, hashed, cluster.steps, cluster.crashes, jobs, coverage)
