"""Wait until a draining node runs no attempts."""

from __future__ import annotations

import math
import time
from typing import Any, Final

from jobd.cli.base.session import Session
from jobd.client.endpoints import Ops

_LOOK_S: Final = 0.5


def is_draining(node: dict[str, Any]) -> bool:
    """Return whether a node's drain is still waiting for attempts."""
    return bool(node["drain"] and node["drain"]["running"])


def await_drain(session: Session, node: dict[str, Any], most_s: float = math.inf) -> dict[str, Any]:
    """Return the node once its drain is complete or lifted, or after `most_s`."""
    deadline_s = time.monotonic() + most_s
    while is_draining(node) and time.monotonic() < deadline_s:
        time.sleep(_LOOK_S)
        node = session.client.persist(Ops.get_node(node["id"]))
    return node
