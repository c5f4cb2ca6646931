"""Wait until a draining node runs no attempts."""

from __future__ import annotations

import math
import time
from typing import TYPE_CHECKING, Final

from jobd.cli.base.session import Session
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import NodeJson


_LOOK_S: Final = 0.5


def is_draining(node: NodeJson) -> bool:
    """Return whether a node's drain is still waiting for attempts."""
    return bool(node["drain"] and node["drain"]["running"])


def await_drain(session: Session, node: NodeJson, most_s: float = math.inf) -> NodeJson:
    """Return the node once its drain is complete or lifted, or after `most_s`."""
    deadline_s = time.monotonic() + most_s
    while is_draining(node) and time.monotonic() < deadline_s:
        time.sleep(_LOOK_S)
        node = session.client.persist(Ops.get_node(node["id"]))
    return node
