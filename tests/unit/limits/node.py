"""A node in memory that also has its controllers, so that records expire as its time passes."""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from typing import Any

from actors import addresses
from actors.controllers.broadcasts import BroadcastHome
from actors.controllers.deploys import DeployHome
from actors.controllers.expiry import ExpiryHome
from actors.controllers.file_sets import FileSetHome
from actors.controllers.jobs import JobHome
from actors.controllers.registrations import RegistrationHome
from actors.controllers.schedules import ScheduleHome
from actors.controllers.task_set import TaskSet
from actors.controllers.triggers import Triggers
from actors.core.history.history_port import CatchUp
from actors.core.ownership.homes import Homes
from actors.history.recorder import GetRecorded, Recorded
from actors.model import keys
from actors.runtime import Context, Effects, LoopActor, Reply, handles
from jobd.node.wiring.actors import PinnedActors
from jobd.node.wiring.groups import start_groups
from jobd.node.wiring.pipelines import start_pipelines
from tests.integration.node_process import Refused
from tests.unit.http.facade import Facade

STEP = {"type": "command", "cmd": "true"}
JOB = {"name": "test", **STEP}


class _History(LoopActor):
    """Takes the requests to the history. `ControlledNode.pass_time` reports its progress."""

    @handles(GetRecorded)
    def get_recorded(self, message: GetRecorded, context: Context) -> Effects:
        return None

    @handles(CatchUp)
    def catch_up(self, message: CatchUp, context: Context) -> Effects:
        assert context.reply is not None
        return [Reply(context.reply)]


class ControlledNode(Facade):
    """`call` sends a request, `run` plays the slot for a job, and `pass_time` moves the clock."""

    def __init__(self) -> None:
        super().__init__()
        self.actors = PinnedActors(self.node.host)
        self.history_is_down = False
        self._timers: dict[asyncio.TimerHandle, tuple[float, Callable[[], object]]] = {}
        self.node.host.call_later = self._call_later
        self.do(self._start_controllers)

    def _start_controllers(self) -> None:
        node, actors = self.node, self.actors
        host, state, peers = node.host, node.state, node.peers
        homes = Homes(state, peers)
        actors.spawn(addresses.HISTORY, _History)
        host.tell(addresses.EVICTOR, Recorded(0))  # it sets its timer again, with `_call_later`
        host.entities(
            addresses.task_set(""), lambda at: TaskSet(state, keys.last(at), homes), idle_s=60
        )
        actors.spawn(addresses.HOME, lambda: JobHome(state, peers, node.gateway.rooms))
        for address, controller in (
            (addresses.REGISTRATIONS, RegistrationHome),
            (addresses.EXPIRY, ExpiryHome),
            (addresses.FILE_SETS, FileSetHome),
            (addresses.TRIGGERS, Triggers),
        ):
            actors.spawn(address, lambda make=controller: make(state, peers))
        actors.spawn(addresses.SCHEDULES, lambda: ScheduleHome(state, peers, lambda *_: None))
        actors.spawn(
            addresses.BROADCASTS,
            lambda: BroadcastHome(
                state, peers, rooms=lambda: node._now()[0], query=lambda *_: None
            ),
        )
        actors.spawn(addresses.DEPLOYS, lambda: DeployHome(state, peers, node.gateway.rooms))
        start_pipelines(actors, host, state, peers, homes)
        start_groups(actors, state, peers)

    # -- requests and jobs

    def call(self, method: str, path: str, body: Any = None, **more: Any) -> Any:
        """Call the API with bytes, JSON text or a value, and return its JSON.

        Raises Refused for any status but 2xx.
        """
        if isinstance(body, bytes):
            more.setdefault("headers", {"Content-Type": "application/octet-stream"})
        elif isinstance(body, str):
            body, more["headers"] = body.encode(), {"Content-Type": "application/json"}
        answer = self.api(method, path, body, **more)
        if answer.status >= 300:
            raise Refused(answer.status, answer.json)
        return answer.json if "json" in answer.headers.get("Content-Type", "") else answer.body

    def submit(self, **spec: Any) -> str:
        """Submit a command job, and return its id."""
        return self.call("POST", "/jobs", JOB | spec)["id"]

    def run(self, job_id: str, code: int = 0) -> None:
        """Run one attempt of a job to its end."""
        self.do(self.node.run, job_id, code=code)

    def run_pending(self, code: int = 0) -> None:
        """Run the jobs that are pending once the controllers have done their work."""
        self.pass_time(0)
        for job in self.call("GET", "/jobs?state=pending")["items"]:
            self.run(job["id"], code)

    def stored(self, kind: str) -> list[str]:
        """Return the ids of the records of one kind in the store, in their order."""
        return self.do(lambda: [keys.last(key) for key, _ in self.node.state.scan(f"{kind}/")])

    # -- time

    def pass_time(self, seconds: float) -> None:
        """Move the clock at once, fire the timers that fall due, and let the history catch up."""
        self.wait(self._pass_time(seconds))

    async def _pass_time(self, seconds: float) -> None:
        await self._settle()
        clock = self.node.clock
        clock.time_ms += int(seconds * 1000)
        clock.monotonic_ms += int(seconds * 1000)
        for handle, (due_s, fire) in list(self._timers.items()):
            if handle.cancelled():
                del self._timers[handle]
            elif due_s <= clock.monotonic_s():
                handle.cancel()
                fire()
        await self._settle()
        if not self.history_is_down:
            self.node.host.tell(addresses.EVICTOR, Recorded(self.node.state.revision + 1))
        await self._settle()

    async def _settle(self) -> None:
        """Return when the actors on the loop have had nothing to do for several of its ticks."""
        quiet, before = 0, -1
        while quiet < 5:
            await asyncio.sleep(0)
            handled = sum(cell.handled for cell in self.node.host.cells.values())
            quiet, before = quiet + 1 if handled == before else 0, handled

    def _call_later(
        self, delay_s: float, function: Callable[..., object], *args: Any
    ) -> asyncio.TimerHandle:
        """Set a timer that fires after its delay, in real time or on the node's clock."""

        def fire() -> None:
            del self._timers[handle]
            function(*args)

        handle = asyncio.get_running_loop().call_later(max(0.0, delay_s), fire)
        self._timers[handle] = (self.node.clock.monotonic_s() + delay_s, fire)
        return handle
