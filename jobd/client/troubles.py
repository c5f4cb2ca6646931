"""Tell the user about trouble with the connection, once for all of a client's threads."""

from __future__ import annotations

from collections.abc import Sequence

from actors.errors import JobdError
from actors.model.notice import Notice
from jobd.notices import log_notice


def waiting_for_cluster(text: str) -> Notice:
    """Say that a client keeps trying to reach its cluster."""
    return Notice("cluster_unavailable", text, "if this lasts, check it with `jobctl status`")


class Troubles:
    """Logs notices. `jobctl` has a subclass that prints them."""

    def __init__(self) -> None:
        self._told: dict[str, object] = {}

    def once(self, topic: str, notice: Notice) -> None:
        """Tell the user, unless that has happened since the topic was last closed."""
        if self._open(topic):
            self.show(notice)

    def close(self, topic: str) -> bool:
        """Note that some trouble is over, and return whether the user had been told of it."""
        return self._told.pop(topic, None) is not None

    def show(self, notice: Notice) -> None:
        """Show a notice."""
        log_notice(notice)

    def outlasting(self, error: JobdError, waited_s: float, advice: Sequence[str]) -> None:
        """Note that a call is waiting for the cluster beyond the client's timeout."""
        text = f"JobD is still waiting for the cluster: {error.message}"
        self.once("outage", waiting_for_cluster(text))

    def retrying(self, error: JobdError, waited_s: float) -> None:
        """Note that a call is being repeated within the client's timeout."""

    def served(self) -> None:
        """Note that a node has served a request."""
        self.close("outage")

    def _open(self, topic: str) -> bool:
        """Return True to the one thread that is the first to meet some trouble."""
        return self._told.setdefault(topic, mine := object()) is mine
