"""The methods of `client.pools`."""

from __future__ import annotations

from typing import TypeVar

from jobd.api.views.pool_views import PoolDetail, PoolPage, PoolView
from jobd.client.operation import Operation, read, reads_as, reads_items
from jobd.client.verb import Section, verb

C = TypeVar("C")


class Pools(Section[C]):
    """The Ray and Kubernetes clusters in which jobs can run."""

    @verb
    def get(self, name: str) -> Operation[PoolDetail]:
        """Return a pool, and the attempts that are waiting in it. Raises NotFound."""
        return read("get_pool", reads_as(PoolDetail), params={"name": name})

    @verb
    def list(self) -> Operation[list[PoolView]]:
        """Return the pools, with their attempts and their problems."""
        return read("list_pools", reads_items(PoolPage))
