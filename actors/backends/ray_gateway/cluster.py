"""What the gateway needs of a Ray cluster, and how it describes a request that has to wait."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from typing import Protocol

from actors.backends.ray_gateway.wire import Launch, Message

Resources = Mapping[str, float]  # by Ray's names: CPU, GPU and memory


class Cluster(Protocol):
    """Runs tasks on workers."""

    @property
    def version(self) -> str:
        """The version of Ray."""

    async def run(self, key: str, ticket: str, demand: Resources, folder: str) -> Message:
        """Run one task that claims an attempt. Cancelling the call withdraws the task.

        Returns the attempt's end in case its keeper hasn't reported one.
        """

    async def nodes(self) -> Sequence[Resources]:
        """Return the total resources of each living node."""


def demand_of(launch: Launch) -> Resources:
    """Return what an attempt's task asks for. Ray takes fractions only of a single CPU."""
    cpus = launch["cpus"] or 1
    wanted = {
        "CPU": cpus if cpus < 1 else math.ceil(cpus),
        "GPU": launch["gpus"],
        "memory": launch["memory_bytes"],
    }
    return {name: amount for name, amount in wanted.items() if amount}


def why_waiting(demand: Resources, nodes: Sequence[Resources]) -> str:
    """Return what a task with this demand waits for."""
    *others, last = (_amount(name, amount) for name, amount in demand.items())
    wanted = f"{', '.join(others)} and {last}" if others else last
    if any(all(node.get(name, 0) >= demand[name] for name in demand) for node in nodes):
        return f"waiting for a Ray worker with {wanted} free"
    return f"no Ray node has {wanted}; waiting for one to join, or for Ray's autoscaler to add one"


def _amount(name: str, amount: float) -> str:
    if name == "memory":
        unit, size = ("GiB", 2**30) if amount >= 2**30 else ("MiB", 2**20)
        return f"{round(amount / size, 1):g} {unit} of memory"
    return f"{amount:g} {name}{'' if amount == 1 else 's'}"
