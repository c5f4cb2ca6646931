"""Start the actor that takes the leases of pools. The pools' links must have been started."""

from __future__ import annotations

from collections.abc import Mapping

from actors import addresses
from actors.core.cluster.pool_lease import Standing
from actors.core.store.view import View
from actors.core.supervisor.pools.settings import PoolSettings
from actors.execution.pool_leases import PoolLeases
from actors.execution.pool_link import PoolLink
from jobd.node.wiring.actors import PinnedActors


def start_pool_leases(
    actors: PinnedActors, view: View, node: str, pools: Mapping[str, PoolSettings]
) -> None:
    """Spawn it even without `pools`: the node may hold a pool that it has no longer configured."""

    def standing(name: str) -> Standing:
        if name not in pools:
            return Standing(node, None)
        link = actors.get(addresses.pool(name), PoolLink)
        return Standing(node, pools[name].place, bool(link.problem), link.is_handing_over)

    actors.spawn(addresses.POOL_LEASES, lambda: PoolLeases(view, pools, standing))
