"""Clients that change something at one node and, right after its answer, the next thing at another.

C-u  what any node had acknowledged when a request began is known to its answer: the request is
     neither refused nor taken for done already from an older state

Each step of a client changes something of its own, so a right answer names a later revision than
the one before. An answer that a node can't give for now (503) decides nothing.
"""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable
from typing import Any, Final

import msgspec

from actors.errors import JobdError, Unavailable
from actors.model import keys
from jobd.api.routing.call import Reply
from tests.sim.cluster.shared_order import SharedOrder
from tests.sim.cluster.simulation import LOSSY, Simulation
from tests.sim.cluster.tempo_order import TempoOrder
from tests.sim.node.loop import SimLoop
from tests.sim.outcome import Outcome, broken_by
from tests.sim.violation import ViolationError, need

_ROUNDS: Final = 3
_FROZEN_S: Final = (0.3, 7.0)
_LONG: Final = {"type": "command", "cmd": "600000:0"}


class _NoAnswerError(Exception):
    """A node could not answer for now: what became of the request is not known."""


class _Client:
    """Does one thing after the other, each at another node than the one before."""

    def __init__(self, cluster: Doors, name: str) -> None:
        self.cluster = cluster
        self.name = name
        self.step = ""  # the operation that it is at
        self._node = ""
        self._revision = 0

    async def change(
        self, operation: str, body: Any = None, *, match: bool = False, token: str = "", **at: str
    ) -> Any:
        """Change something and return the answer's value; `match` what this client changed last."""
        cluster, before = self.cluster, self._node
        self._node = cluster.rng.choice([name for name in cluster.names if name != before])
        headers = {"If-Match": str(self._revision)} if match else {}
        raw = b"" if body is None else msgspec.json.encode(body)
        self.step = f"{operation} with a new token" if token else operation
        answer = await cluster.ask(self._node, operation, at, raw, headers, token)
        if isinstance(answer, Unavailable):
            raise _NoAnswerError
        cluster.asked[self.step] += 1
        what = f"{self.step} at {self._node}, right after {before} answered"
        need(isinstance(answer, Reply), "C-u", f"{what}: {answer!r}")
        revision = answer.revision or answer.etag
        need(revision > self._revision, "C-u", f"{what}: taken for done at {revision}")
        self._revision = revision
        return answer.value


async def _rewritten(client: _Client, noun: str, first: Any, second: Any) -> None:
    """Put an object, then another text, then the first again."""
    put, name = f"put_{noun}", client.name
    await client.change(put, first, name=name)
    await client.change(put, second, match=True, name=name)
    await client.change(put, first, name=name)


async def _job(client: _Client) -> None:
    later = {"name": "j", **_LONG, "trigger": {"delay": "1h"}}
    job_id = (await client.change("submit_job", later)).id
    await client.change("cancel_job", id=job_id)
    job_id = (await client.change("retry_job", id=job_id)).id
    await client.change("cancel_job", id=job_id)


async def _value(client: _Client) -> None:
    key = client.name
    await client.change("put_value", 1, namespace="n", key=key)
    await client.change("put_value", 2, match=True, namespace="n", key=key)
    await client.change("delete_value", namespace="n", key=key)


async def _schedule(client: _Client) -> None:
    name = client.name
    hourly, daily = (
        {"name": name, **_LONG, "trigger": {"cron": cron}} for cron in ("0 * * * *", "0 2 * * *")
    )
    await _rewritten(client, "schedule", hourly, daily)
    await client.change("pause_schedule", name=name)
    await client.change("resume_schedule", name=name)
    await client.change("fire_schedule", {}, name=name)
    await client.change("delete_schedule", name=name)


async def _pipeline(client: _Client) -> None:
    name, truth = client.name, client.cluster.monitor.truth
    first, second = ({"name": name, "jobs": {step: _LONG}} for step in ("one", "two"))
    await _rewritten(client, "pipeline", first, second)
    run_id = (await client.change("trigger_pipeline", {}, name=name)).run_id
    run, pipeline = truth.get(keys.run(run_id)), truth.get(keys.pipeline(name))
    assert run is not None
    assert pipeline is not None
    is_present = run.record.definition == pipeline.record.definition
    need(is_present, "C-u", f"a run of {name} began with what the pipeline was before")
    await client.change("cancel_run", {}, id=run_id)
    await client.change("delete_pipeline", name=name)


async def _hook(client: _Client) -> None:
    first, second = ({"on": "x:*", "webhook": {"url": f"https://{host}.com"}} for host in "ab")
    await _rewritten(client, "hook", first, second)
    await client.change("delete_hook", name=client.name)


async def _webhook(client: _Client) -> None:
    source = {"path": client.name, "auth": {"scheme": "none"}}
    first, second = ({"webhook": source, "emit": f"x:{kind}"} for kind in "ab")
    await _rewritten(client, "trigger", first, second)
    await client.change("receive_webhook", {}, path=client.name)
    await client.change("delete_trigger", name=client.name)


async def _token(client: _Client) -> None:
    minted = await client.change("create_token", {"name": client.name, "scopes": ["admin"]})
    await client.change("put_value", 1, token=minted.token, namespace="n", key=client.name)
    await client.change("revoke_token", id=minted.id)


async def _node(client: _Client) -> None:
    await client.change("cordon_node", id="a")
    await client.change("uncordon_node", id="a")


_STORIES: Final[tuple[Callable[[_Client], Awaitable[None]], ...]] = (
    _job,
    _value,
    _schedule,
    _pipeline,
    _hook,
    _webhook,
    _token,
    _node,
)


class Doors(Simulation):
    """A client for each story. `asked` counts answers by operation, `wrong` those that were so."""

    def __init__(self, seed: int, size: int = 3, order: type[SharedOrder] = TempoOrder) -> None:
        super().__init__(seed, size, faults=LOSSY if seed % 2 else None, order=order)
        self.asked: Counter[str] = Counter()
        self.wrong: Counter[str] = Counter()
        self.broken: list[ViolationError] = []
        self._loop = SimLoop(self.host)
        self._living = 0
        self.boot()
        assert self.run_until(lambda: self.is_ready, 10)

    async def ask(self, node: str, *request: Any) -> Any:
        """Return the answer of a node's door, or the error."""
        process = self.machines[node].process
        assert process is not None
        answer = asyncio.get_running_loop().create_future()
        process.door.loop.start(process.door.answer(*request), answer.set_result)
        answered = await answer
        if isinstance(answered, Exception) and not isinstance(answered, JobdError):
            raise answered
        return answered

    async def _live(self, story: Callable[[_Client], Awaitable[None]]) -> None:
        for number in range(_ROUNDS):
            client = _Client(self, f"{story.__name__[1:]}-{number}")
            try:
                await story(client)
            except ViolationError as error:
                self.wrong[client.step] += 1
                self.broken.append(error)
            except _NoAnswerError:
                self.asked["no answer"] += 1

    def _ended(self, outcome: Any) -> None:
        assert outcome is None, outcome
        self._living -= 1

    def run(self) -> None:
        """Have all clients live, while one node stands still for a moment."""
        self._living = len(_STORIES)
        for story in _STORIES:
            self._loop.start(self._live(story), self._ended)
        self.run_for(self.rng.uniform(0, 0.1))
        self.host.pause(self.rng.choice(self.names), self.rng.choice(_FROZEN_S))
        assert self.run_until(lambda: not self._living, 60), "a client waits forever"
        if self.broken:
            raise self.broken[0]


def run_next_door(seed: int, size: int, order: type[SharedOrder]) -> Outcome:
    """Run a seed to its end; the outcome has the first wrong answer, and counts them all."""
    cluster = Doors(seed, size, order)
    letter, text = broken_by(cluster.run)
    told = {f"{name} asked": count for name, count in cluster.asked.items()}
    told |= {f"{name} wrong": count for name, count in cluster.wrong.items()}
    trace = cluster.host.trace_hash
    return Outcome(seed, letter, text, trace, cluster.steps, 0, cluster.asked["submit_job"], told)
