"""Start a simulated node, submit jobs to it, and read their state."""

from __future__ import annotations

from typing import Any

import msgspec

from actors.model.event import Event
from actors.model.spec import JobSpec
from tests.sim.node.simulation import Simulation

COMMAND = JobSpec(name="one", type="command", argv=("50:0",))


def with_(**changes: Any) -> JobSpec:
    return msgspec.structs.replace(COMMAND, **changes)


def started(seed: int = 0) -> Simulation:
    """A simulation whose node takes work."""
    sim = Simulation(seed)
    sim.boot()
    assert sim.run_until(lambda: sim.node.is_ready, 10.0)
    return sim


def ask(sim: Simulation, coroutine: Any) -> Any:
    """Run a coroutine of the node's door to its end; return its value, or the error it raised."""
    answers: list[Any] = []
    sim.node.loop.start(coroutine, answers.append)
    sim.run_until(lambda: bool(answers), 60.0)
    return answers[0] if answers else None


def submit(sim: Simulation, spec: JobSpec = COMMAND) -> Any:
    return ask(
        sim,
        sim.node.gateway.jobs.submit(spec, principal="me", idempotency_key=None, body_hash="b"),
    )


def state_of(sim: Simulation, key: str) -> str:
    entry = sim.node.state.get(key)
    assert entry is not None, f"{key} is not there"
    return str(entry.record.state)


def events(sim: Simulation) -> list[Event]:
    page = ask(sim, sim.node.gateway.reads.events((0, 0), 1000, (), None))
    assert not page.gap
    return list(page.events)
