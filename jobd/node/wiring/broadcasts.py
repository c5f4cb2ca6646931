"""Start the actor that controls broadcasts. Their queries run in the history process."""

from __future__ import annotations

from actors import addresses
from actors.controllers.broadcasts import BroadcastHome, QueryAnswer
from actors.core.broadcast import Queried
from actors.core.cluster.peers import Peers
from actors.core.history.history_port import ReduceQuery
from actors.core.store.view import View
from actors.errors import InvalidInput, TooLarge
from actors.execution.scheduler import Scheduler
from actors.history.store import QUERIES
from actors.runtime import LoopHost
from jobd.node.processes.history_process import HistoryProcess
from jobd.node.wiring.actors import PinnedActors


def start_broadcasts(
    actors: PinnedActors, host: LoopHost, view: View, peers: Peers, history: HistoryProcess
) -> None:
    """Spawn the home of broadcasts, after the scheduler."""

    def query(key: str, message: ReduceQuery) -> None:
        def tell(queried: Queried | None) -> None:
            host.tell(addresses.BROADCASTS, QueryAnswer(key, queried))

        def failed(error: BaseException) -> None:
            tell(
                Queried(error=error.message) if isinstance(error, InvalidInput | TooLarge) else None
            )

        history.call(QUERIES, message, lambda rows: tell(Queried(rows)), failed)

    actors.spawn(
        addresses.BROADCASTS,
        lambda: BroadcastHome(
            view, peers, rooms=lambda: actors.get(addresses.SCHEDULER, Scheduler).rooms, query=query
        ),
    )
