"""The local listener's own checks, which follow those of `jobd.node.http.guard`."""

from __future__ import annotations

import asyncio
from collections.abc import Callable

from aiohttp import web
from aiohttp.typedefs import Handler

from actors import limits
from actors.core.cluster.node_names import name_of
from actors.core.store.view import View
from actors.errors import NodeUnreachable, Unavailable
from jobd.api.base.local_listeners import NO_RELAY_HEADER
from jobd.api.base.local_network import nodes_with_subject
from jobd.node.http.exchange import EXCHANGE
from jobd.tls.pinned import abort


class LocalGuard:
    """Accepts tokens only while the node `trusts` them, and spares clients a detour."""

    def __init__(self, view: View, node: str, trusts: Callable[[], bool]) -> None:
        self._view = view
        self._node = node
        self._trusts = trusts
        self._in_use: set[asyncio.Transport] = set()  # by requests with a token

    def end_untrusted(self) -> None:
        """Break the open tunnels and transfers if the trust has run out."""
        while self._in_use and not self._trusts():
            abort(self._in_use.pop())

    @web.middleware
    async def middleware(self, request: web.Request, handler: Handler) -> web.StreamResponse:
        """Check a request that the guard has admitted."""
        principal, transport = request[EXCHANGE].principal, request.transport
        if principal is None or not (principal.credentials(self._view) or principal.attempt):
            return await handler(request)
        view, here = self._view, self._node
        if not self._trusts():
            raise Unavailable(
                f"node {name_of(view, here)} accepts no tokens from its local network, because no "
                f"voter has confirmed them in {limits.LOCAL_TRUST_HOURS} hours (LOCAL_TRUST_HOURS)",
                remedy="Restore its connection to the voters, or use jobctl on that machine.",
            )
        if NO_RELAY_HEADER in request.headers:
            nodes = nodes_with_subject(view, request.path, request.match_info)
            if nodes and here not in nodes:
                raise NodeUnreachable("the request belongs at another node", remedy="Ask a voter.")
        if transport is not None:
            self._in_use.add(transport)
        try:
            return await handler(request)
        finally:
            self._in_use -= {transport}
