"""Start the actors that manage consumer groups."""

from __future__ import annotations

from actors import addresses
from actors.controllers.group_lags import GroupLags
from actors.controllers.groups import GroupHome
from actors.controllers.leases import Leases
from actors.core.cluster.peers import Peers
from actors.core.store.view import View
from jobd.node.wiring.actors import PinnedActors


def start_groups(actors: PinnedActors, view: View, peers: Peers) -> None:
    """Spawn the home of groups, the leases of their members, and what measures their lag."""
    actors.spawn(addresses.GROUPS, lambda: GroupHome(view, peers))
    actors.spawn(addresses.LEASES, lambda: Leases(view, peers))
    actors.spawn(addresses.GROUP_LAGS, lambda: GroupLags(view, peers))
