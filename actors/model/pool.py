"""`pool/<name>`: the lease that says which node holds a pool."""

from __future__ import annotations

from typing import Literal

import msgspec

# Why a lease left its previous holder. The first holder has no reason.
LeaseReason = Literal["", "lost", "left", "cordoned", "unreachable", "reconfigured"]


class PoolLease(msgspec.Struct, frozen=True, array_like=True):
    """Written only when the pool changes hands, so its revision is the holder's epoch.

    `node` is empty after a holder has given the pool up without a successor. `place` is where the
    holder's settings say that the pool is.
    """

    node: str
    place: str
    since_ms: int
    reason: LeaseReason = ""
