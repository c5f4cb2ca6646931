"""Bound the downloads that need no token: their rate, their number and their duration."""

from __future__ import annotations

import asyncio
import time

from aiohttp import web
from aiohttp.typedefs import Handler

from actors import limits
from actors.errors import Busy
from jobd.node.http.exchange import EXCHANGE
from jobd.node.http.rates import Rates
from jobd.tls.pinned import abort


class Downloads:
    """Stands before a handler that sends its whole response before it returns."""

    def __init__(self, handler: Handler) -> None:
        self._handler = handler
        self._rates = Rates("install", limits.INSTALLS_PER_S, limits.INSTALLS_BURST, time.monotonic)
        self._running: list[str] = []  # the address of each download

    async def serve(self, request: web.Request) -> web.StreamResponse:
        """Run the handler if there is room, and cut a slow reader off. Raises Busy."""
        remote = request[EXCHANGE].origin.remote
        self._admit(remote)
        self._running.append(remote)
        try:
            async with asyncio.timeout(limits.INSTALL_DOWNLOAD_S):
                return await self._handler(request)
        except TimeoutError:
            if request.transport is not None:
                abort(request.transport)
            raise ConnectionResetError from None
        finally:
            self._running.remove(remote)

    def _admit(self, remote: str) -> None:
        if self._rates.take(remote) is None:
            raise _busy("this address requests the release too often (INSTALLS_PER_S)")
        if self._running.count(remote) >= limits.INSTALLS_PER_ADDRESS:
            raise _busy("this address has too many downloads of the release (INSTALLS_PER_ADDRESS)")
        if len(self._running) >= limits.INSTALLS:
            raise _busy("too many machines are downloading the release (INSTALLS)")


def _busy(cause: str) -> Busy:
    return Busy(cause, remedy="Try again in a minute.")
