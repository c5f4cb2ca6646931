"""Handlers for /broadcast: start, list, get, follow and cancel broadcasts."""

from __future__ import annotations

from functools import partial
from itertools import islice
from typing import TYPE_CHECKING, Final

from msgspec.structs import replace

from actors import limits
from actors.core.broadcast.members import status
from actors.core.spec.broadcast import broadcast_schema, parse_broadcast
from actors.model.broadcast import BROADCAST_TERMINAL, BroadcastState
from actors.model.spec_warning import SpecWarning
from jobd.api.base.problem import places_of
from jobd.api.base.reading import read_text
from jobd.api.broadcasts.broadcast_views import broadcast_detail, broadcast_view
from jobd.api.broadcasts.last_lines import LastLines
from jobd.api.jobs.jobs import YAML, CancelBody
from jobd.api.routing.call import HEARTBEAT_S, Call, Item, Items, Reply, Stream, once
from jobd.api.routing.cursor import make_cursor, read_cursor
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ChangeQuery, ListQuery, ReadQuery, Wait, wait_seconds
from jobd.api.routing.route import JSON, SSE
from jobd.api.routing.submitter import permitted, submitter_of, with_origin
from jobd.api.routing.waiter import lending
from jobd.api.views.broadcast_views import (
    BroadcastDetail,
    BroadcastPage,
    BroadcastProgress,
    NodeResult,
)

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

ROUTES: Final = Routes()


class BroadcastStart(ChangeQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`wait` is how long the answer waits for the end; with 0 it comes at once."""

    wait: Wait = f"{limits.WAIT_S}s"


class BroadcastGet(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`wait` holds the answer back until the broadcast has ended, or the time is over."""

    wait: Wait = "0"


class BroadcastList(ListQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """Which broadcasts: of these states, of this name, by the start of their ids."""

    state: list[BroadcastState] = []
    name: str | None = None
    id_prefix: str = ""


@ROUTES.add(
    "POST",
    "/broadcast",
    "run",
    "Start a broadcast",
    accepts=(JSON, *YAML),
    content=broadcast_schema,
    example={
        "name": "cores",
        "type": "command",
        "shell": 'nproc >"$JOBD_OUTPUT"',
        "reduce": {"strategy": "sum"},
    },
    returns=BroadcastDetail,
    status=202,
    repeatable=True,
    headers=("Location",),
    errors=("invalid_spec", "conflict", "not_found"),
)
async def start_broadcast(call: Call[BroadcastStart, bytes]) -> Reply:
    """Run a job on every node and combine the outputs.

    The response is 200 if the broadcast has finished, whether or not it succeeded. It is 202 if the
    broadcast is still running when `wait` expires.
    """
    gateway, wait_s = call.gateway, wait_seconds(call.query.wait)
    warnings: list[SpecWarning] = []
    parse = partial(parse_broadcast, call.body, now_ms=call.clock(), warnings=warnings)
    spec = await read_text(parse, len(call.body))
    reducer = spec.reducer and permitted(call, spec.reducer)
    spec = replace(spec, job=permitted(call, with_origin(call, spec.job)), reducer=reducer)
    written, group_id = await gateway.broadcasts.start(
        spec, request=call.request_key("broadcast"), cause=await submitter_of(call)
    )
    await gateway.broadcasts.wait(group_id, wait_s)
    detail = replace(_detail(gateway, group_id), spec_warnings=places_of(warnings))
    reply = once(written, detail, headers={"Location": f"/api/v1/broadcast/{group_id}"})
    return replace(reply, status=200 if detail.ended_at else 202, revision=None)


@ROUTES.add("GET", "/broadcast", "read", "List broadcasts", returns=BroadcastPage)
async def list_broadcasts(call: Call[BroadcastList, None]) -> Reply:
    """List broadcasts, newest first."""
    query = call.query
    wanted = (
        broadcast_view(call.gateway.view, group_id, record)
        for group_id, record in call.gateway.broadcasts.newest(read_cursor(query))
        if (not query.state or record.state in query.state)
        and query.name in (None, record.name)
        and group_id.startswith(query.id_prefix)
    )
    items = list(islice(wanted, query.limit))
    cursor = make_cursor(items[-1].group_id, query) if any(wanted) else None
    return Reply(BroadcastPage(items, cursor))


@ROUTES.add("GET", "/broadcast/{id}", "read", "Get a broadcast", returns=BroadcastDetail)
async def get_broadcast(call: Call[BroadcastGet, None]) -> Reply:
    """Return a broadcast with its nodes and result. With `wait`, first wait for it to finish."""
    with lending(call):
        await call.gateway.broadcasts.wait(call.path("id"), wait_seconds(call.query.wait))
    return Reply(await LastLines(call.gateway).added_to(_detail(call.gateway, call.path("id"))))


@ROUTES.add(
    "GET", "/broadcast/{id}/stream", "read", "Follow a broadcast", returns=NodeResult, produces=SSE
)
async def stream_broadcast(call: Call[ReadQuery, None]) -> Stream:
    """Stream a broadcast's progress until it finishes.

    You first receive a `node` event for every node, and then another whenever a node's state
    changes. `progress` events contain the counts and the partial result, and `end` contains the
    whole broadcast. If you reconnect, you receive all nodes again.
    """
    call.gateway.broadcasts.find(call.path("id"))
    return Stream(_follow(call.gateway, call.path("id")))


async def _follow(gateway: Gateway, group_id: str) -> Items:
    def standing() -> object:
        record = gateway.broadcasts.find(group_id)
        return record, [status(gateway.view, member) for member in record.members]

    def has_changed() -> bool:
        return standing() != seen

    sent: dict[str, object] = {}
    last_lines = LastLines(gateway)
    while True:
        seen, detail = standing(), await last_lines.added_to(_detail(gateway, group_id))
        nodes = [*detail.ok, *detail.failed, *detail.missing, *detail.pending]
        items = [Item("node", n) for n in nodes if sent.get(n.node) != (n.state, n.job)]
        sent = {n.node: (n.state, n.job) for n in nodes}
        if detail.state in BROADCAST_TERMINAL:
            yield [*items, Item("end", detail)]
            return
        fields = {name: getattr(detail, name) for name in BroadcastProgress.__struct_fields__}
        yield [*items, Item("progress", BroadcastProgress(**fields))]
        while not has_changed():
            await gateway.broadcasts.wait_until(group_id, has_changed, HEARTBEAT_S)
            if not has_changed():
                yield []


@ROUTES.add("POST", "/broadcast/{id}/cancel", "run", "Cancel a broadcast", returns=BroadcastDetail)
async def cancel_broadcast(call: Call[ChangeQuery, CancelBody]) -> Reply:
    """Cancel a broadcast and its jobs. This has no effect on a finished broadcast."""
    await call.gateway.broadcasts.cancel(call.path("id"), call.body.reason)
    return Reply(_detail(call.gateway, call.path("id")))


def _detail(gateway: Gateway, group_id: str) -> BroadcastDetail:
    return broadcast_detail(gateway.view, group_id, gateway.broadcasts.find(group_id))
