"""Start the actors that control pipeline runs."""

from __future__ import annotations

from typing import Final

from actors import addresses
from actors.controllers.pipeline_run import PipelineRun
from actors.controllers.runs import RunHome
from actors.core.cluster.peers import Peers
from actors.core.ownership.homes import Homes
from actors.core.store.state import State
from actors.model import keys
from actors.runtime import LoopHost
from jobd.node.wiring.actors import PinnedActors

_IDLE_S: Final = 60.0


def start_pipelines(
    actors: PinnedActors, host: LoopHost, state: State, peers: Peers, homes: Homes
) -> None:
    """Spawn the home of runs, and have an entity for each of them."""
    host.entities(
        addresses.pipeline_run(""),
        lambda address: PipelineRun(state, keys.last(address), homes),
        idle_s=_IDLE_S,
    )
    actors.spawn(addresses.RUNS, lambda: RunHome(state, peers))
