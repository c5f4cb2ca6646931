"""Find the handle for an address such as `pc/slot/0`, `/run/6vq73k` or `/partition/orders/0`.

The actors whose commands work while their node is down are found without asking that node.
"""

from __future__ import annotations

from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any, Final, TypeAlias, TypeVar

from actors import addresses
from actors.errors import InvalidInput, NodeUnreachable, NotFound
from actors.model.node_reference import meant_node
from actors.model.topic import partition_id
from jobd.api.views.topic_views import TopicPage, TopicSettings
from jobd.client.actor_kinds import (
    GpusHandle,
    PartitionHandle,
    ReplicaHandle,
    RunHandle,
    SchedulerHandle,
    SlotHandle,
)
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow
from jobd.client.node_actor import PLANS, NodeActor, Site
from jobd.client.verb import Verbs, verb

C = TypeVar("C")
_Maker: TypeAlias = Callable[[Site | None], NodeActor[Any]]

RUNS: Final = addresses.pipeline_run("")
PARTITIONS: Final = addresses.partition("")
_SLOTS: Final = addresses.slot(0).removesuffix("0")
EVERY_NODE_HAS: Final[dict[str, type[NodeActor[Any]]]] = {
    addresses.GPUS: GpusHandle,
    addresses.REPLICA: ReplicaHandle,
    addresses.SCHEDULER: SchedulerHandle,
}


class ActorVerbs(Verbs[C]):
    """Get handles to the actors inside the nodes."""

    @verb
    def actor(self, address: str) -> Flow[Any]:
        """Return the handle of an actor inside a node. Raises NotFound.

        The address may begin with a node's name or id, as in `pc/slot/0`. Otherwise `/run/ID` and
        `/partition/TOPIC/N` mean the owner's actor, and any other address means the connected
        node's. The result is a `SchedulerHandle`, `SlotHandle`, `RunHandle`, `PartitionHandle`,
        `ReplicaHandle` or `GpusHandle`, or else a plain `NodeActor`.
        """
        node, path = _parts(address)
        make = yield from _maker(self._client, path)  # type: ignore[attr-defined]
        if not node and path.startswith((RUNS, PARTITIONS)):
            return make(None)
        handle = make((yield from _site(node)))
        if not path.startswith((RUNS, PARTITIONS)) and path not in EVERY_NODE_HAS:
            yield from handle._view()
        return handle


def everywhere(client: Any, address: str) -> Flow[list[NodeActor[Any]]]:
    """Return a handle for each node that is up and has an actor, sorted by the nodes' names."""
    named, path = _parts(address)
    if named:
        raise InvalidInput(f"{address!r} names one node", remedy=f"Use {path!r}.")
    make = yield from _maker(client, path)
    here, nodes = (yield from PLANS.status()).node, (yield from PLANS.list_nodes())
    handles = []
    for node in sorted((each for each in nodes if each.state == "up"), key=lambda each: each.name):
        handle = make(Site(node.id, node.name, is_other=node.id != here))
        try:
            if path not in EVERY_NODE_HAS:
                with suppress(NodeUnreachable):  # it may have the actor, so its calls say why not
                    yield from handle._view()
        except NotFound:
            continue
        handles.append(handle)
    return handles


def _parts(address: str) -> tuple[str, str]:
    """Return an address's node, which may be empty, and its path."""
    node, _, path = address.partition("/")
    if not path or path.endswith("/"):
        raise NotFound(
            f"there is no actor at {address!r}",
            remedy="Use an address such as /scheduler or NODE/slot/0, or get_actor(NAME) for an "
            "actor of your own.",
        )
    return node, f"/{path}"


def _site(reference: str) -> Flow[Site]:
    here = yield from PLANS.status()
    if not reference:
        return Site(here.node, here.name)
    nodes = yield from PLANS.list_nodes()
    meant = meant_node(reference, ((node.id, node.name, node.state) for node in nodes))
    for node in nodes:
        if node.id == meant:
            return Site(node.id, node.name, is_other=node.id != here.node)
    names = ", ".join(sorted({node.name for node in nodes}))
    raise NotFound(
        f"there is no node {reference!r}",
        remedy=f"Begin the address with a slash, or with one of the nodes: {names}.",
    )


def _maker(client: Any, path: str) -> Flow[_Maker]:
    """Return a function that makes a path's handle for a node. Raises NotFound."""
    if path.startswith(RUNS):
        run = yield from PLANS.runs.get(path.removeprefix(RUNS))
        return partial(RunHandle, client, run.id)
    if path.startswith(PARTITIONS):
        topic, number = yield from _partition(path.removeprefix(PARTITIONS))
        return partial(PartitionHandle, client, topic, number)
    kind = SlotHandle if path.startswith(_SLOTS) else EVERY_NODE_HAS.get(path, NodeActor)
    return partial(kind, client, path)


def _partition(wanted: str) -> Flow[tuple[TopicSettings, int]]:
    """`wanted` is TOPIC/N, or the partition's id."""
    name, slash, _ = wanted.partition("/")
    topics, cursor = Ops.list_topics(prefix=name if slash else "").into(TopicPage), None
    while True:
        page: TopicPage = yield topics.with_query(cursor=cursor)
        for topic in page.items:
            for number in range(topic.partition_count):
                if wanted in (f"{topic.name}/{number}", partition_id(topic.id, number)):
                    return topic, number
        if (cursor := page.next_cursor) is None:
            raise NotFound(
                f"there is no partition {wanted!r}",
                remedy="Use /partition/TOPIC/NUMBER; `jobctl stream list` lists the topics.",
            )
