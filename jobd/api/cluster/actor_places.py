"""Find the node and the address of the actor that a request means.

A message to a run or a partition starts its actor, even for an id that doesn't exist. So only this
module decides which addresses may be asked for a report, from the store.
"""

from __future__ import annotations

from typing import Final, NamedTuple

from actors import addresses
from actors.core.cluster.node_names import name_of
from actors.core.store.view import View
from actors.errors import NotFound
from actors.model import keys
from actors.model.ids import is_short_id
from actors.model.run import RUN_TERMINAL
from jobd.api.gateway.gateway import Gateway

_RUNS: Final = addresses.pipeline_run("")
_PARTITIONS: Final = addresses.partition("")
_SLOTS: Final = addresses.slot(0).removesuffix("0")
_SINGLE: Final = (addresses.GPUS, addresses.REPLICA, addresses.SCHEDULER)


class Place(NamedTuple):
    """Where an actor is, and whether it can be asked for a report."""

    node: str
    address: str
    reports: bool


def place_of(gateway: Gateway, address: str, wanted: str | None) -> Place:
    """Return an actor's place on the `wanted` node, or else on its owner or on this node."""
    node = None if wanted is None else gateway.cluster.find_node(wanted).id
    if address.startswith(_RUNS):
        return _run(gateway, address.removeprefix(_RUNS), node)
    if address.startswith(_PARTITIONS):
        return _partition(gateway.view, address.removeprefix(_PARTITIONS), node)
    is_slot = address.startswith(_SLOTS) and address.removeprefix(_SLOTS).isdecimal()
    return Place(node or gateway.node().id, address, is_slot or address in _SINGLE)


def _run(gateway: Gateway, wanted: str, node: str | None) -> Place:
    run_id = _open_run(gateway.view, wanted)
    if node is not None and node not in gateway.cluster.voters:
        raise NotFound(
            f"only voters have the actors of runs, and {name_of(gateway.view, node)} is a worker",
            remedy="Name no node, to ask the run's owner.",
        )
    owner = gateway.cluster.home_of(keys.run(run_id))
    return Place(node or owner, addresses.pipeline_run(run_id), reports=True)


def _open_run(view: View, wanted: str) -> str:
    ids = [wanted]
    if is_short_id(wanted):
        ids = [keys.last(key) for key, _ in view.scan(keys.RUNS) if key.endswith(wanted)]
    for run_id in ids:
        entry = view.get(keys.run(run_id))
        if entry is not None and entry.record.state not in RUN_TERMINAL:
            return run_id
    raise NotFound(
        f"there is no unfinished run {wanted!r}, and only those have an actor",
        remedy="`jobctl runs list` lists the runs.",
    )


def _partition(view: View, wanted: str, node: str | None) -> Place:
    """`wanted` is a partition's id, or TOPIC/NUMBER."""
    name, _, number = wanted.rpartition("/")
    topic = view.get(keys.topic(name)) if number.isdecimal() and len(number) < 10 else None
    partition = wanted if topic is None else topic.record.partition_id(int(number))
    if (entry := view.get(keys.partition(partition))) is None:
        raise NotFound(
            f"there is no partition {wanted!r}",
            remedy="Use /partition/TOPIC/NUMBER; `jobctl stream list` lists the topics.",
        )
    if node is not None and node not in entry.record.nodes:
        raise NotFound(
            f"{name_of(view, node)} has no replica of the partition {wanted}",
            remedy="Name no node, to ask the partition's owner.",
        )
    return Place(node or entry.record.owner, addresses.partition(partition), reports=True)
