"""A node in memory with all the actors that act on what a request has stored."""

from __future__ import annotations

import asyncio
from contextlib import contextmanager

import msgspec

from actors import addresses
from actors.controllers.broadcasts import BroadcastHome
from actors.controllers.consumers import Consumers
from actors.controllers.hooks import Hooks
from actors.controllers.jobs import JobHome
from actors.controllers.registrations import RegistrationHome
from actors.controllers.schedules import ScheduleHome
from actors.controllers.triggers import Triggers
from actors.core import job
from actors.core.job.attempt.launch import ending, launch
from actors.core.ownership.homes import Homes
from actors.core.supervisor.supervisor_protocol import ExitRecord, Start, encode_frame
from actors.model import keys
from jobd.api.base.message import ApiRequest
from jobd.node.serving.door import ApiDoor
from jobd.node.serving.job_calls import JobCalls
from jobd.node.wiring.groups import start_groups
from jobd.node.wiring.pipelines import start_pipelines
from tests.unit.memory.thread import NodeThread
from tests.unit.memory.topics import topics_of

_TURNS = 12  # of the event loop, for the actors to act on a commit


class DecidingNode(NodeThread):
    """Its coroutines run on its loop. Hooks send nothing, and jobs end without running."""

    def start_actors(self, actors):
        node = self.node
        state, peers, host = node.state, node.peers, node.host
        start_pipelines(actors, host, state, peers, Homes(state, peers))
        start_groups(actors, state, peers)
        for address, make in {
            addresses.API: lambda: ApiDoor(node.gateway, node.clock.now_ms),
            addresses.JOB_CALLS: lambda: JobCalls(state, node.clock.monotonic_s),
            addresses.HOME: lambda: JobHome(state, peers, rooms=lambda: ()),
            addresses.SCHEDULES: lambda: ScheduleHome(state, peers, lambda _: None),
            addresses.REGISTRATIONS: lambda: RegistrationHome(state, peers),
            addresses.TRIGGERS: lambda: Triggers(state, peers),
            addresses.CONSUMERS: lambda: Consumers(state, peers),
            addresses.HOOKS: lambda: Hooks(
                state, peers, post=lambda *_: None, open_secret=node.vault.open, source=str
            ),
            addresses.BROADCASTS: lambda: BroadcastHome(
                state, peers, rooms=lambda: node._now()[0], query=lambda *_: None
            ),
        }.items():
            actors.spawn(address, make)

    async def ask(self, operation, params=None, body=b"", query=(), headers=None):
        """Return the reply to a request, once the actors have acted on it."""
        body = body if isinstance(body, bytes) else msgspec.json.encode(body)
        request = ApiRequest(operation, params or {}, query, headers or {}, body)
        reply = await self.node.host.ask(addresses.API, request, timeout_s=60)
        await self.settle()
        return reply

    async def settle(self):
        revision = None
        while revision != self.node.state.revision:
            revision = self.node.state.revision
            for _ in range(_TURNS):
                await asyncio.sleep(0)

    async def run_jobs(self, output):
        """Launch and end each pending job as a slot does, and those that follow from them."""
        seen = set()
        while pending := self._pending() - seen:
            seen |= pending
            for job_id in sorted(pending):
                self._run(job_id, output)
            await self.settle()

    def _pending(self):
        jobs = self.node.state.scan("job/")
        return {keys.last(key) for key, entry in jobs if entry.record.state == "pending"}

    def _run(self, job_id, output):
        node = self.node
        spec = node.state.get(keys.spec(job_id)).record
        if spec.fanned_out or spec.gpu is not None:
            return
        attempt = node.start(job_id)
        launched = launch(
            job.whole(node.state, spec),
            node.vault.open,
            may_wait=False,
            job_id=job_id,
            task_index=0,
            n=1,
            fence=1,
            node=node.name,
            trace=job.job_span(job_id, ""),
        )
        encode_frame(Start(attempt, 1, launched))
        node.end(attempt, ending(ExitRecord(reason="exit", code=0, output=output), spec, None))


@contextmanager
def deciding_node(directory):
    served = DecidingNode()
    try:
        with topics_of(served, directory) as actors:
            served.do(served.start_actors, actors)
            yield served
    finally:
        served.close()
