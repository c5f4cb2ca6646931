"""Open a tunnel to a job or a server, as a WebSocket to any node that can be reached."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from contextlib import AsyncExitStack, asynccontextmanager
from functools import partial
from typing import Any

from actors.errors import JobdError
from jobd.api.base.exchange import ClientRequest
from jobd.api.base.failure import error_of
from jobd.client.failover import Nodes
from jobd.client.operation import Operation
from jobd.client.retry import HURRY_S, Patience, Retry, without_waiting
from jobd.files.transfer import in_thread
from jobd.system.client_extras import require_package
from jobd.tls.pinned import pinned_context
from jobd.transport.failures import not_connected
from jobd.transport.http_connection import check_path, credential_of
from jobd.tunnel.ends import End
from jobd.tunnel.legs import Leg, opened
from jobd.tunnel.turns import Turns


@asynccontextmanager
async def open_tunnel(
    nodes: Nodes, tunnel: Operation[Any], turns: Turns | None = None
) -> AsyncIterator[End]:
    """Give an end that is connected to the far end of a route. Raises JobdError, also later on."""
    dialling = _leg(nodes, tunnel)
    async with turns.enter(dialling) if turns else dialling as leg, opened(leg) as end:
        yield end


@asynccontextmanager
async def _leg(nodes: Nodes, tunnel: Operation[Any]) -> AsyncIterator[Leg]:
    with without_waiting():
        retry = Retry(tunnel, nodes, Patience(0))
    async with AsyncExitStack() as stack:
        while True:
            routed, url = await retry.route_async(tunnel)
            try:
                leg = await _dial(stack, nodes, url, routed.request)
                break
            except JobdError as error:
                retry.after(error, url)
        yield leg


async def _dial(stack: AsyncExitStack, nodes: Nodes, url: str, request: ClientRequest) -> Leg:
    require_package("aiohttp")
    from jobd.tunnel.websocket import Address, RejectedError, dial

    url = await asyncio.wrap_future(in_thread(nodes.root_of, url, HURRY_S))
    ca = nodes.ca_for(url) if url.startswith("https://") else ""
    dialling = dial(
        Address(url, pinned_context(ca) if ca else None),
        request.target,
        credential_of(nodes.token) | request.headers,
        who=f"the node at {url}",
        timeout_s=HURRY_S,
        connect_s=nodes.local.connect_s(url, HURRY_S),
        on_connected=partial(check_path, url, nodes.token, warn=nodes.warn_of_http),
    )
    try:
        return await stack.enter_async_context(dialling)
    except OSError as error:
        raise not_connected(url, error, ca) from None
    except RejectedError as rejected:
        raise error_of(rejected.status, rejected.body) from None
