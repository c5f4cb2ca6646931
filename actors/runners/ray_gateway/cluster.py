"""What the gateway needs of a Ray cluster, and what it asks for."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from typing import Protocol

from actors.runners.ray_gateway.wire import Launch, Message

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
