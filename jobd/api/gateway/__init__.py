"""The services through which API handlers read and change the node's state.

Records are read synchronously on the event loop, from the view of the applied state. A write is
decided from that view, and returns its revision once it is durable.

The package exports only result types. The services, and `gateway.Gateway` that bundles them, are
part of the node, so handlers import them only for type checking.
"""

from __future__ import annotations

from jobd.api.gateway.results import (
    MintedToken,
    RequestKey,
    StagedBackup,
    Submitted,
    Taken,
    Written,
)

__all__ = [
    "MintedToken",
    "RequestKey",
    "StagedBackup",
    "Submitted",
    "Taken",
    "Written",
]
