"""The settings of one pool: `execution.pools.NAME` in a node's configuration."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Literal

from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.core.supervisor.pools.ray import RaySettings
from actors.core.supervisor.pools.section import Section
from actors.limits import POOL_SLOTS

PoolKind = Literal["ray", "kubernetes"]


class Largest(Section, frozen=True, kw_only=True):
    """The most that one attempt may ask of the pool. None: any amount."""

    cpu: float | None = None
    memory: str | None = None
    gpu: int | None = None

    def problems(self) -> Iterator[tuple[str, str]]:
        """Yield (key, remedy) for each value that can't be used."""
        if self.cpu is not None and not 0.001 <= self.cpu <= 1e6:
            yield "cpu", "give a number of cores, such as 64"
        if self.gpu is not None and not 0 <= self.gpu <= 1024:
            yield "gpu", "give a number of GPUs, or 0 if the pool has none"


class PoolSettings(Section, frozen=True, kw_only=True):
    """A pool has exactly one of `ray` and `kubernetes`.

    At most `slots` attempts are handed over to it, of which at most `ahead` have not started yet.
    """

    ray: RaySettings | None = None
    kubernetes: KubernetesSettings | None = None
    slots: int = 1000
    ahead: int = 100
    largest: Largest = Largest()

    @property
    def kind(self) -> PoolKind:
        """The engine of the pool."""
        return "ray" if self.ray is not None else "kubernetes"

    @property
    def place(self) -> str:
        """Where the pool is. Only nodes that agree on this adopt each other's attempts."""
        if self.ray is not None:
            return f"ray {self.ray.address.rstrip('/')}"
        assert self.kubernetes is not None, "a pool has an engine"
        return f"kubernetes {self.kubernetes.context}/{self.kubernetes.namespace}"

    @property
    def secrets(self) -> tuple[str, ...]:
        """The names of the secrets that hold its credentials."""
        return (self.ray.token.secret,) if self.ray and self.ray.token else ()

    def problems(self) -> Iterator[tuple[str, str]]:
        """Yield (key, remedy) for each value that can't be used."""
        if (self.ray is None) == (self.kubernetes is None):
            yield "", "give exactly one of the keys ray and kubernetes"
        for key in ("slots", "ahead"):
            if not 1 <= getattr(self, key) <= POOL_SLOTS:
                yield key, f"give a whole number from 1 to {POOL_SLOTS}"
