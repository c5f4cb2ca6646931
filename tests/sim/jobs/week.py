"""A week of one GPU under the real scheduler and servers actor: trainings, requests and games.

A request starts a server with `preempt`. A process is a timer, and takes `_EXIT_S` to exit.

W-a  outside a game, a request waits only for a training to exit
W-b  the trainings finish in the order of their submission
W-c  the GPU is never free while a job could use it
W-d  the GPU is never granted twice
W-e  a server is never stopped while it works
W-f  an urgent server never makes room for a job without a checkpoint
"""

from __future__ import annotations

import random

from actors.core import job
from actors.core.gpu.eviction import gives_way
from actors.core.server.stopping import Served
from actors.model import keys
from actors.model.gpu import GpuRequest
from actors.model.spec import Checkpoint
from actors.model.trigger import ServeSource
from tests.sim.jobs.serving_node import ServingNode
from tests.sim.violation import need

_HOUR_S, _EXIT_S = 3600, 8
_DAY_S = 24 * _HOUR_S
_SOURCE = ServeSource(port=80, ready="/health", idle_ms=30_000, yield_after_ms=2_000)


class Week:
    def __init__(self, seed: int) -> None:
        self.node, self.rng = ServingNode(), random.Random(seed)
        for name, priority in (("ordinary", 51), ("urgent", 95)):
            self.node.define(name, _SOURCE, gpu=GpuRequest(), priority=priority, preempt=True)
        self.trainings: list[str] = []  # the unfinished ones
        self.finished = self.interruptions = self.requests = 0
        self._left_s: dict[str, float] = {}

    def run(self, days: int = 7) -> None:
        rng, plan = self.rng, []
        for day_s in range(0, days * _DAY_S, _DAY_S):
            plan += [(day_s + rng.uniform(0, _DAY_S), self._train) for _ in range(4)]
            plan += [(day_s + rng.uniform(0, _DAY_S), self._request) for _ in range(20)]
            plan += [(day_s + hour * _HOUR_S, self._toggle_game) for hour in (19, 22)]
        for at_s, event in sorted(plan, key=lambda each: each[0]):
            self._work_until(at_s)
            event()
        self._work_until(20 * _DAY_S)
        need(not self.trainings, "W-b", f"{len(self.trainings)} trainings never finish")

    @property
    def _is_gaming(self) -> bool:
        return self.node.cards["GPU-0"].evicts

    def _train(self) -> None:
        self.trainings.append(self.node.submit(gpu=GpuRequest(), checkpoint=Checkpoint()))
        self._left_s[self.trainings[-1]] = self.rng.uniform(2, 10) * _HOUR_S

    def _request(self) -> None:
        if self._is_gaming:
            return  # it is refused
        node, name = self.node, self.rng.choice(("ordinary", "urgent"))
        job_id = node.start(name)
        self._obey_kills()
        self.requests += 1
        need(job_id in node.running(), "W-a", "the server has not started")
        node.settle(0.1)
        plain = node.submit(gpu=GpuRequest(), priority=89) if name == "urgent" else ""
        self._serve(served := node.served[keys.attempt(job_id, 0, 1)])
        if self.trainings:
            need(served.is_stopping, "W-c", "an idle server keeps the GPU from a training")
        else:
            need(not served.is_stopping, "W-f", "the server has stopped before `idle`")
            self._cancel(plain)
            node.settle(_SOURCE.idle_ms / 1000 + 1)
        self._obey_kills()
        need(plain not in node.running(), "W-f", "the server can't get its room back")
        self._cancel(plain)

    def _serve(self, served: Served) -> None:
        """Answer slowly, compute in the background, and then answer only health checks."""
        self._exchange(served, b"POST /ask", self.rng.uniform(1, 8))
        self.node.gpu_load = "own"
        self.node.settle(self.rng.uniform(1, 8))
        self.node.gpu_load = "none"
        need(not served.is_stopping, "W-e", "the server was stopped while it worked")
        for _ in range(4):
            if not served.is_stopping:
                self._exchange(served, b"GET /health", 0)
                self.node.settle(1.1)

    def _exchange(self, served: Served, request: bytes, takes_s: float) -> None:
        node = self.node
        connection = served.admit(lambda: None, node.monotonic_ms, is_request=False)
        connection.client_spoke(request + b" HTTP/1.1\r\n\r\n", node.monotonic_ms)
        node.settle(takes_s)
        connection.server_spoke(b"HTTP/1.1 204 OK\r\n\r\n", node.monotonic_ms)
        connection.closed(node.monotonic_ms)

    def _cancel(self, job_id: str) -> None:
        given = self.node.given
        if job_id and (txn := job.cancel(given.state, job_id, "", given.now)):
            given.commit(txn)
            self.node.settle()

    def _toggle_game(self) -> None:
        starts = not self._is_gaming
        self.node.measure("GPU-0", state="yielding" if starts else "ok", evicts=starts)
        self._obey_kills()

    def _obey_kills(self) -> None:
        node, given = self.node, self.node.given
        for key, entry in list(given.state.scan(keys.ATTEMPTS)):
            held, why = (
                job.HeldAttempt("running"),
                gives_way(entry.record.gpus, node.cards.values()),
            )
            action = job.slot_action(given.state, key, held, "s1", now_ms=given.now, gives_way=why)
            if isinstance(action, job.SendKill):
                node.settle(_EXIT_S)
                self._check_card()
                job_id = keys.attempt_parts(key)[0]
                node.end(job_id, "preempted" if job_id in self.trainings else "cancelled")
                self.interruptions += job_id in self.trainings

    def _work_until(self, at_s: float) -> None:
        node = self.node
        while (span_s := at_s - node.host.clock.elapsed_s) > 0:
            self._check_card()
            job_id = next(iter(node.running()), "")
            span_s = min(span_s, self._left_s.get(job_id, span_s))
            node.settle(span_s)
            if job_id:
                self._left_s[job_id] -= span_s
                if not self._left_s[job_id]:
                    self._finish(job_id)

    def _finish(self, job_id: str) -> None:
        self.node.end(job_id)
        need(job_id == self.trainings.pop(0), "W-b", "a training has overtaken another")
        self.finished += 1

    def _check_card(self) -> None:
        running = self.node.running()
        need(len(running) <= 1, "W-d", f"{list(running)} share the GPU")
        need(bool(running) or self._is_gaming or not self.trainings, "W-c", "the GPU is free")
