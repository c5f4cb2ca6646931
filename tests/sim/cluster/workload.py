"""Clients and operators of a simulated cluster: they submit, cancel and drain at any node.

They ask the nodes' doors, and send what was not answered again under the same id, to any node.
"""

from __future__ import annotations

import random
from collections.abc import Callable, Coroutine
from typing import Any, NamedTuple

import msgspec

from actors.core.cluster.node_state import DrainMode
from actors.core.define.request import DefineRequest
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.errors import AskTimeout, Conflict, InFlight, JobdError, NotFound, Unavailable
from actors.model import keys
from actors.model.ids import make_id
from actors.model.saved_place import Saver
from actors.model.spec import JobSpec, NodeLost, Placement
from jobd.api.gateway import RequestKey
from jobd.api.gateway.gateway import Gateway
from tests.sim.cluster.host import ClusterHost
from tests.sim.cluster.machine import Machine
from tests.sim.cluster.monitor import Monitor
from tests.sim.node.workload import draw_spec
from tests.sim.violation import need

_ANSWER_S = 3.0
_AGAIN_S = 0.3


def _ignore(_: object) -> None:
    pass


class _Request(NamedTuple):
    send: Callable[[Gateway], Coroutine[Any, Any, Any]]
    done: Callable[[Any], None]
    refused: Callable[[JobdError], None]


def draw_placed_spec(rng: random.Random, number: int, nodes: tuple[str, ...]) -> JobSpec:
    """Return a job of any sort, now and then with wishes about nodes."""
    spec = draw_spec(rng, number)
    node = rng.choice(nodes)
    placement = rng.choice(
        (
            *(Placement(),) * 6,
            Placement(spread=True),
            Placement(labels={"node": node}),
            Placement(node=node),
        )
    )
    return msgspec.structs.replace(
        spec,
        idempotency_key=None,
        placement=placement,
        priority=rng.choice((10, 50, 50, 90)),
        on_isolation=rng.choice(("continue", "continue", "stop")),
        node_lost=NodeLost(rng.choice((0, 0, 1_500, 20_000)), rng.choice(("requeue", "fail"))),
    )


class Clients:
    """All clients of one cluster."""

    def __init__(
        self,
        host: ClusterHost,
        machines: dict[str, Machine],
        monitor: Monitor,
        rng: random.Random,
    ) -> None:
        self._host = host
        self._machines = machines
        self._monitor = monitor
        self._rng = rng
        self.waiting = 0
        self.avoided: set[str] = set()  # nodes that nobody asks
        self._handling: list[object] = []  # a node's process, for each request that it works on

    @property
    def is_handled(self) -> bool:
        """Whether no node works on a request any more, not even for a client that has gone."""
        return not self.waiting and not any(
            machine.process in self._handling for machine in self._machines.values()
        )

    def submit(self, spec: JobSpec) -> str:
        """Submit a job until it is accepted; return its id."""
        job_id = make_id(self._host.true_ms, self._rng.getrandbits(80))
        self.ask(
            lambda gateway: gateway.jobs.submit(
                spec, principal="me", idempotency_key=job_id, body_hash=spec.name
            ),
            lambda made: self._monitor.acknowledged(made.job_id, made.revision),
        )
        return job_id

    def cancel(self) -> None:
        """Cancel any accepted job."""
        known = list(self._monitor.accepted)
        if not known:
            return
        job_id = self._rng.choice(known)

        def refused(error: JobdError) -> None:
            gone = self._monitor.truth.get(keys.job(job_id)) is None
            need(gone, "C-u", f"accepted job {job_id} is not cancelled: {error}")

        self.ask(
            lambda gateway: gateway.jobs.cancel(job_id, "please", None),
            lambda revision: self._monitor.cancel_acknowledged(job_id, revision),
            refused,
        )

    def drain(self, node: str, mode: DrainMode, for_ms: int = 0) -> None:
        """Have a node drain."""
        by_ms = self._host.true_ms + for_ms if for_ms else 0
        self.ask(lambda gateway: gateway.cluster.drain(node, mode, by_ms))

    def uncordon(self, node: str) -> None:
        """Let a node take work again."""
        self.ask(lambda gateway: gateway.cluster.uncordon(node))

    def put_pipeline(self, mapping: dict[str, Any]) -> None:
        """Put a pipeline, from the machine of node b."""
        read = pipeline_from_mapping(mapping, now_ms=0)
        request = DefineRequest(read.spec.name, read, "me", saver=Saver("b", is_on_machine=True))
        self.ask(lambda gateway: gateway.definitions.put(request))

    def trigger(self, name: str, begun: Callable[[str], None]) -> None:
        """Begin a run of a pipeline; `begun` gets its id."""
        key = RequestKey("me", f"run {self._rng.random()}", name)
        self.ask(
            lambda gateway: gateway.pipelines.trigger(name, {}, principal="me", request=key),
            lambda made: begun(made[1]),
        )

    # -- asking

    def ask(
        self,
        send: Callable[[Gateway], Coroutine[Any, Any, Any]],
        done: Callable[[Any], None] = _ignore,
        refused: Callable[[JobdError], None] = _ignore,
    ) -> None:
        """Have any node answer that is ready; `refused` gets NotFound and Conflict."""
        self.waiting += 1
        self._send(_Request(send, done, refused))

    def _send(self, request: _Request) -> None:
        there = (m.process for m in self._machines.values() if m.name not in self.avoided)
        ready = [process for process in there if process is not None and process.is_ready]
        if not ready:
            self._host.call_later(_AGAIN_S, self._send, request)
            return
        process, over = self._rng.choice(ready), list[Any]()
        door = process.door
        self._handling.append(process)

        def answered(answer: Any) -> None:
            over.append(answer)
            if len(over) > 1:
                return  # the client had gone, or has its answer
            if isinstance(answer, Unavailable | InFlight):
                self._host.call_later(_AGAIN_S, self._send, request)
                return
            self.waiting -= 1
            if isinstance(answer, NotFound | Conflict):
                request.refused(answer)
            elif isinstance(answer, Exception):
                raise answer
            else:
                request.done(answer)

        def handled(answer: Any) -> None:
            self._handling.remove(process)
            answered(answer)

        def begin() -> None:
            door.loop.start(request.send(door.gateway), handled)

        door.loop.call_soon(begin)  # later where the node stands still
        self._host.call_later(_ANSWER_S, answered, AskTimeout("the client has waited long enough"))
