"""The node is killed, or loses its power, while a pipeline runs: no step twice, no run stuck.

`python -m tests.sim.node.pipeline_boundaries` does so at each boundary.
"""

from __future__ import annotations

from functools import partial
from typing import Any

import pytest

from actors import addresses
from actors.core.define.request import DefineRequest
from actors.core.pipeline_spec import pipeline_from_mapping
from jobd.api.gateway import RequestKey
from tests.sim.node.pipeline_boundaries import Life, broken_at, live

_EVERY = 23


def test_a_power_loss_halfway_starts_no_step_twice() -> None:
    assert not broken_at(live(None).rested_at // 2, power=True)


@pytest.mark.slow
@pytest.mark.parametrize("power", [False, True], ids=["kill", "power"])
def test_whatever_the_moment_each_step_is_started_once(power: bool) -> None:
    calm = live(None)
    assert calm.crashes == 0
    boundaries = range(11 if power else 1, calm.rested_at, _EVERY)
    broken = [broken_at(at, power=power) for at in boundaries]
    assert not {at: text for at, text in zip(boundaries, broken, strict=True) if text}


def test_of_runs_that_come_at_once_the_newest_is_left() -> None:
    """Each ends the one before it, also one that had not begun yet when it came."""
    life = Life(None)
    life.sim.boot()
    limit = {"max": 1, "on_limit": "cancel_running"}
    jobs = {"a": {"type": "command", "cmd": "60000:0"}}
    read = pipeline_from_mapping({"name": "p", "concurrency": limit, "jobs": jobs}, now_ms=0)
    life.ask(lambda gateway: gateway.definitions.put(DefineRequest(read.spec.name, read, "me")))
    for n in range(3):
        request = RequestKey("me", f"{n}", "hash")
        begin = partial(_begin, request=request)
        life.run_id = life.ask(begin)[1]
    running = lambda: life.run is not None and life.run.state == "running"  # noqa: E731
    assert life.sim.run_until(running, 5.0)
    assert life.sim.node.actor(addresses.RUNS).repairs == 0


def _begin(gateway: Any, *, request: RequestKey) -> Any:
    return gateway.pipelines.trigger("p", {}, principal="me", request=request)
