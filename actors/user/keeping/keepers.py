"""A process's keepers: one for each child actor that it owns, and each job that it calls."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from typing import cast

from actors.errors import ActorDied
from actors.runtime.link.inbound import Forward
from actors.user.blueprint import Description
from actors.user.keeping.children import ChildPlace, Children
from actors.user.keeping.job_place import JobPlace, job_at
from actors.user.keeping.jobs import Jobs
from actors.user.keeping.keeper import Keeper
from actors.user.loop import ActorLoop
from actors.user.values.packed import Packed


class Keepers:
    """For any thread. `forward` takes the children's calls, and `on_end` each ended address."""

    def __init__(
        self, loop: ActorLoop, jobs: Jobs, forward: Forward, on_end: Callable[[str], None]
    ) -> None:
        self.creators: dict[str, str] = {}  # by address: the child with which the actor ends
        self._loop = loop
        self._jobs = jobs
        self._forward = forward
        self._on_end = on_end
        self._children: Children | None = None

    def keep_child(
        self, address: str, description: Description, blueprint: Packed, *, begins: bool = True
    ) -> None:
        """Create a child actor. Without `begins`, its first instance waits for `begin`."""

        def keeper() -> Keeper:
            if self._children is None:
                self._children = Children(self._loop, self._forward, self._child_exited)
            place = ChildPlace(self._children, blueprint)
            return Keeper(self._loop, description, place, self._bury, begins=begins)

        self._loop.on_loop(partial(self._loop.spawn, keeper, address, restart="temporary"))

    def keep_job(self, address: str, description: Description) -> None:
        """Begin to follow an actor's job. Raises ConfigError."""
        jobs, job_id = self._jobs, job_at(address)
        place = JobPlace(self._loop, jobs.cluster, job_id, partial(jobs.abandon, job_id))
        keeper = partial(Keeper, self._loop, description, place, self._bury)
        self._loop.on_loop(partial(self._loop.spawn, keeper, address, restart="temporary"))

    def begin(self, address: str) -> None:
        """Start the first instance of an actor that was created without."""
        self._loop.on_loop(lambda: cast("Keeper", self._loop.cells[address].actor).begin())

    def stop(self, address: str) -> None:
        """End an actor."""
        self._loop.on_loop(partial(self._loop.stop, address))

    def has_child(self, process: str) -> bool:
        """Return whether a process is a child of this one."""
        return self._children is not None and process in self._children

    def _bury(self, address: str, death: ActorDied) -> None:
        self._loop.graveyard.bury(address, death)
        self.creators.pop(address, None)
        self._jobs.owned.pop(job_at(address), None)
        self._on_end(address)

    def _child_exited(self, child: str) -> None:
        for address in [each for each, creator in self.creators.copy().items() if creator == child]:
            self._loop.stop(address)
