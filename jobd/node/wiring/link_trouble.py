"""Log the reasons why other nodes can't be reached."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable
from typing import Final

from actors.core.text.starting_over import CLEAR_DATA
from actors.runtime import LoopHost
from actors.runtime.link.mesh import LinkRow
from actors.runtime.transport.monitor import UNKNOWN_KEY

_log: Final = logging.getLogger(__name__)
TELL_EVERY_S: Final = 10.0
NOT_OF_IT: Final = "is not of this cluster"  # what a node without keys is told that is unknown


def warn_of_foreign_invite(addresses: Iterable[str]) -> None:
    """Log that the node doesn't dial the addresses of an invite."""
    _log.warning(
        "the invite for %s is ignored, because this node knows none of its keys: it is from "
        "another cluster, or the nodes have been replaced; to join as a new node, stop it and %s",
        ", ".join(addresses),
        CLEAR_DATA,
    )


class LinkTrouble:
    """Looks at `rows()` now and then, and says each reason once.

    `if_unknown` is what to do when the others don't know this node.
    """

    def __init__(
        self, host: LoopHost, rows: Callable[[], Iterable[LinkRow]], *, if_unknown: str
    ) -> None:
        self._host = host
        self._rows = rows
        self._if_unknown = if_unknown
        self._told: set[tuple[str, str]] = set()
        self._timer = host.call_later(TELL_EVERY_S, self._tell)

    def cancel(self) -> None:
        """Look no more."""
        self._timer.cancel()

    def _tell(self) -> None:
        down = (row for row in self._rows() if row.state == "down" and row.error)
        told = {(row.node or row.address, row.error) for row in down}
        for node, error in sorted(told - self._told):
            is_unknown = error == UNKNOWN_KEY or error.endswith(NOT_OF_IT)
            remedy = f"; {self._if_unknown}" if is_unknown else ""
            _log.warning("node %s can't be reached: %s%s", node, error, remedy)
        self._told = told
        self._timer = self._host.call_later(TELL_EVERY_S, self._tell)
