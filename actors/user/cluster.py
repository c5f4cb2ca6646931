"""What actors need of a cluster. `jobd` supplies it through an entry point, or with a client."""

from __future__ import annotations

from collections.abc import Callable
from contextlib import AbstractAsyncContextManager
from typing import Any, ClassVar, Final, Protocol

from actors.errors import ConfigError
from actors.user.blueprint import Description
from actors.user.options import Options
from actors.user.resumable import Pipe
from actors.user.values.packed import Packed

_GROUP: Final = "jobd.actors"


class Cluster(Protocol):
    """The methods that aren't coroutines block. All of them raise JobdError."""

    def connect(self) -> None:
        """Link this process to a node, so that other processes can call its child actors."""

    def submit_actor(
        self, description: Description, options: Options, blueprint: Packed, owner: str
    ) -> tuple[str, Description | None]:
        """Return the id of an actor's job, and its description if the actor existed already."""

    def find_actor(self, namespace: str, name: str) -> tuple[str, Description] | None:
        """Return the job of a named actor, if any. A reader's description has no methods."""

    async def running_actor(self, job_id: str, on_wait: Callable[[], None]) -> None:
        """Wait until an actor's job runs, after `on_wait`. Raises ActorDied if it has ended."""

    def tunnel(self, job_id: str) -> AbstractAsyncContextManager[Pipe]:
        """Give a connection to an actor's job, for which a node vouches."""

    def echo(self, job_id: str) -> None:
        """Begin to print a job's log."""

    def cancel(self, job_id: str, reason: str, *, wait: bool) -> bool:
        """Cancel a job, and return whether it hadn't finished."""

    def submit_function(self, name: str, keys: dict[str, Any], blueprint: Packed) -> str:
        """Return the id of a job that calls a remote function."""

    async def function_result(self, job_id: str) -> Packed:
        """Wait for the result of that job. Raises TaskError or Cancelled."""


class Choice:
    """The cluster of this process: a client, an address with a token, or None for jobctl's."""

    chosen: ClassVar[object] = None


def installed_cluster() -> Cluster:
    """Return the cluster of the `Choice`. Raises ConfigError."""
    from importlib.metadata import entry_points

    for entry in entry_points(group=_GROUP, name="cluster"):
        cluster: Cluster = entry.load()(Choice.chosen)
        return cluster
    raise ConfigError(
        "a job needs JobD's client, which isn't installed in this environment",
        remedy="Install jobd-client or jobd-cluster, instead of adding its folder to the path.",
    )
