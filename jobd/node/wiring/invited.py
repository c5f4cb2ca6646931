"""Join a cluster with an invite, which adds keys, addresses and a time limit to a join token."""

from __future__ import annotations

import time
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from actors import limits
from actors.core.security.invite_text import NodeInvite
from actors.errors import JobdError, Unauthenticated, Unavailable
from actors.runtime.link.mesh import LinkRow
from actors.runtime.transport.monitor import UNKNOWN_KEY
from jobd.discovery import is_loopback
from jobd.node.config.cluster import ClusterSection
from jobd.node.data.link_keys import LinkKeys

_LAG_S: Final = 3.0  # a node that lags may not know a new invite for this long


def make_keys(data: Path, invite: NodeInvite) -> None:
    """Create the node's keys if the cluster needs them. Raises ConfigError."""
    files = LinkKeys(data)
    if invite.is_encrypted and files.own() is None:
        files.make()


def is_out_of_reach(settings: ClusterSection, bound: str, others: Iterable[str]) -> bool:
    """Return whether a node listens only on loopback while others are on other machines."""
    is_elsewhere = (not is_loopback(address.rpartition(":")[0]) for address in others)
    return not settings.advertise and is_loopback(bound.rpartition(":")[0]) and any(is_elsewhere)


def why_give_up(
    invite: NodeInvite, rows: list[LinkRow], waited_s: float, *, has_asked: bool
) -> JobdError | None:
    """Return the error of a node that none of the invite's nodes has let in, if it is time.

    A node that `has_asked` to join may have used up the invite itself, so its own key gets time.
    """
    is_rejected = [row.error == UNKNOWN_KEY for row in rows]
    is_late = waited_s >= limits.INVITE_JOIN_S
    is_hopeless = all(is_rejected) and waited_s >= _LAG_S and not has_asked
    if any(is_rejected) and (is_late or is_hopeless):
        expiry = time.strftime("%Y-%m-%d %H:%M UTC", time.gmtime(invite.expires_ms // 1000))
        return Unauthenticated(
            "the cluster rejects this invite: it has been used or withdrawn, or it has expired "
            f"(it was valid until {expiry})",
            remedy="create a new invite with `jobctl invite --node`",
        )
    if not is_late:
        return None
    reasons = "; ".join(f"{row.address}: {row.error or 'no response'}" for row in rows)
    return Unavailable(
        f"none of the nodes in the invite can be reached ({reasons})",
        remedy="check that the node is running and that its firewall or router lets that port "
        "through, then use the same invite again",
    )
