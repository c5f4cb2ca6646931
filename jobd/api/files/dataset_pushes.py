"""Handlers for /datasets/{name}/push: send a dataset to one node, through any node."""

from __future__ import annotations

from typing import Annotated, Any, Final, Literal

import msgspec

from actors.core.cluster.lacked_sets import is_member
from actors.core.cluster.node_names import name_of
from actors.core.files.datasets import check_unchanged
from actors.core.files.packs import check_dataset_size
from actors.errors import InvalidInput, NotFound
from actors.files.pushes import BeginPush, OfferChunks, PushChunks
from actors.model import keys
from jobd.api.files.datasets import Digest, Digests, name_in_path
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery

_Count = Annotated[int, msgspec.Meta(ge=0)]
_ERRORS: Final = ("conflict", "node_unreachable", "too_large")

ROUTES: Final = Routes()


class PushBody(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The size of a dataset, and the name or id of the node that is to hold it.

    By default, this is the node that received the dataset last, or the cluster's only node.
    """

    files: _Count = 0
    size_bytes: _Count = 0
    node: str = ""


class PushBegun(msgspec.Struct, frozen=True):
    """The id and the name of the receiving node, and the dataset's present contents, if any."""

    node: str
    node_name: str
    replaces: str


class ChunkOffer(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The digests of the next chunks of a dataset."""

    digests: Digests


class MissingChunks(msgspec.Struct, frozen=True):
    """The offered chunks that the node lacks."""

    missing: list[str]


class PushEnd(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The digest of the pushed set, and the value of `replaces` from the start of the push."""

    set: Digest
    replaces: str = ""


class PushState(msgspec.Struct, frozen=True):
    """Ask again while the node is `checking`. If the set is `incomplete`, offer it again."""

    state: Literal["checking", "incomplete", "stored"]


def _node(call: Call[Any, Any], wanted: str) -> str:
    """Return the id of the node with this name or id. Raises NotFound, InvalidInput."""
    view = call.gateway.view
    if is_member(view, wanted):
        return wanted
    meant = wanted and call.gateway.cluster.node_id(wanted)
    known = (keys.last(key) for key, _ in view.scan(keys.SESSIONS))
    names = {node: name_of(view, node) for node in known if is_member(view, node)}
    found = [node for node in names if meant in ("", node)]
    remedy = f"Choose a node by its name or id: {', '.join(sorted(names.values()))}."
    if not found:
        raise NotFound(f"there is no node {wanted[:80]!r}", remedy=remedy)
    if len(found) > 1:
        raise InvalidInput("several nodes could hold the dataset (--node)", remedy=remedy)
    return found[0]


@ROUTES.add(
    "POST",
    "/datasets/{name}/push",
    "run",
    "Begin or resume the push of a dataset",
    returns=PushBegun,
    errors=_ERRORS,
)
async def begin_push(call: Call[ChangeQuery, PushBody]) -> Reply:
    """Check that a node is awake, and has room for a dataset.

    Then offer all chunks of the dataset's file set, send the missing ones, and finish the push.
    `jobctl` and the client library do this for you.
    """
    gateway, name, body = call.gateway, name_in_path(call), call.body
    check_dataset_size(body.files, body.size_bytes)
    await gateway.barrier()
    old = gateway.view.get(keys.dataset(name))
    last = old.record.node if old is not None and is_member(gateway.view, old.record.node) else ""
    node = _node(call, body.node or last)
    replaces = await gateway.datasets.begin(node, BeginPush(name, body.files, body.size_bytes))
    return Reply(PushBegun(node, name_of(gateway.view, node), replaces))


@ROUTES.add(
    "POST",
    "/datasets/{name}/push/{node}/offer",
    "run",
    "Ask which chunks of a dataset a node lacks",
    returns=MissingChunks,
    counted=True,
    errors=_ERRORS,
)
async def offer_chunks(call: Call[ChangeQuery, ChunkOffer]) -> Reply:
    """Ask which chunks a node lacks. It keeps the chunks of an unfinished push for a week."""
    offer = OfferChunks(name_in_path(call), tuple(call.body.digests))
    missing = await call.gateway.datasets.ask(_node(call, call.path("node")), offer)
    return Reply(MissingChunks(list(missing)))


@ROUTES.add(
    "POST",
    "/datasets/{name}/push/{node}/chunks",
    "run",
    "Send chunks of a dataset to a node",
    accepts=("application/octet-stream",),
    status=204,
    counted=True,
    errors=_ERRORS,
)
async def push_chunks(call: Call[ChangeQuery, bytes]) -> Reply:
    """Send a bundle of chunks, in the format of `POST /filesets/{digest}/chunks`."""
    chunks = PushChunks(name_in_path(call), call.body)
    await call.gateway.datasets.ask(_node(call, call.path("node")), chunks)
    return Reply()


@ROUTES.add(
    "POST",
    "/datasets/{name}/push/{node}/finish",
    "run",
    "Finish the push of a dataset",
    returns=PushState,
    errors=_ERRORS,
)
async def finish_push(call: Call[ChangeQuery, PushEnd]) -> Reply:
    """Make the pushed set the dataset's contents, unless the dataset has changed meanwhile."""
    name, node = name_in_path(call), _node(call, call.path("node"))
    found = await call.gateway.datasets.finish(node, name, call.body.set, call.body.replaces)
    if found.is_checking:
        return Reply(PushState("checking"))
    if found.is_held:
        return Reply(PushState("stored"))
    await call.gateway.barrier()  # a push that has finished first releases these chunks too
    check_unchanged(call.gateway.view, name, (call.body.replaces, call.body.set))
    return Reply(PushState("incomplete"))
