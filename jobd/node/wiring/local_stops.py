"""Start the actor that keeps the stops made without a quorum, in `<data>/stops.json`."""

from __future__ import annotations

import logging
from pathlib import Path
from typing import Final

import msgspec

from actors import addresses
from actors.core.job.outages.local_stops import LocalStops
from actors.core.store.view import View
from actors.execution.agent import NodeAgent
from actors.execution.local_stop_keeper import LocalStopKeeper
from actors.execution.supervisor_link import SupervisorLink
from actors.model import keys
from jobd.node.wiring.actors import PinnedActors
from jobd.system.atomic_file import write_atomically

_log: Final = logging.getLogger(__name__)


def start_local_stops(actors: PinnedActors, view: View, node: str, data: Path) -> None:
    """Spawn the actor, before those that read its decisions."""
    file = data / "stops.json"
    actors.spawn(
        addresses.LOCAL_STOPS,
        lambda: LocalStopKeeper(
            view,
            node,
            read_stops(file),
            save=lambda stops: write_atomically(file, msgspec.json.encode(stops), sync=True),
            is_ready=lambda: _is_ready(actors),
        ),
    )


def read_stops(file: Path) -> LocalStops:
    """Return the saved decisions. A damaged file doesn't keep the node from starting."""
    try:
        return msgspec.json.decode(file.read_bytes(), type=LocalStops)
    except FileNotFoundError:
        pass
    except (OSError, ValueError, msgspec.DecodeError) as error:
        _log.warning(
            "%s can't be read (%s); delete it, and repeat any `jobctl gpu pause` or "
            "`jobctl job cancel` that you ran while this node was cut off",
            file,
            error,
        )
    return LocalStops()


def local_stops(actors: PinnedActors) -> LocalStops:
    """Return the node's unrecorded decisions."""
    return actors.get(addresses.LOCAL_STOPS, LocalStopKeeper).stops


def has_ended_unrecorded(actors: PinnedActors, view: View, attempt: str) -> bool:
    """Return whether an attempt has ended while the node can't record that."""
    spec = view.get(keys.spec(keys.attempt_parts(attempt)[0]))
    if spec is None or spec.record.placement.pool or _is_ready(actors):
        return False
    return actors.get(addresses.supervisor(spec.record.executor), SupervisorLink).has_ended(attempt)


def _is_ready(actors: PinnedActors) -> bool:
    return not actors.get(addresses.AGENT, NodeAgent).waits_for
