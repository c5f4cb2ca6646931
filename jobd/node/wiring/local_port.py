"""Serve the API with TLS to the machines in this node's private subnets (`http.local`)."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any, Final

from actors import limits
from actors.errors import ConfigError, Unavailable
from actors.runtime.hosts.clock import SystemClock
from jobd.node.http.app import serve_tls
from jobd.node.http.guard import IS_LOCAL_LISTENER
from jobd.node.http.local_guard import LocalGuard
from jobd.node.serving.token_trust import TokenTrust
from jobd.node.wiring.node import Node
from jobd.system.subnets import is_neighbor, own_interfaces

_LOOK_S: Final = 1.0
_EVERYWHERE: Final = "0.0.0.0"  # noqa: S104 - only compared


class LocalPort:
    """The local listener. It keeps reporting its addresses, which DHCP may change."""

    def __init__(self, node: Node, data: Path) -> None:
        self._node = node
        self._trust = TokenTrust(data / "tls" / "last-contact", node.peers, SystemClock())
        self._interfaces = own_interfaces()
        self._guard = LocalGuard(node.state, node.peers.node, lambda: self._trust.holds)

    async def open(self, app: Any, host: str, port: int) -> None:
        """Begin to listen. Raises ConfigError, Unavailable."""
        app[IS_LOCAL_LISTENER] = True
        app.middlewares.append(self._guard.middleware)
        context = self._node.tls.contexts.current
        try:
            self._runner, port = await serve_tls(app, host, port, context, self._is_neighbor)
        except (ConfigError, Unavailable) as error:
            error.remedy = "choose another address for http.local"
            raise
        self._node.addresses["local"] = f"{host}:{port}"
        self._report(host, port)
        self._watching = asyncio.create_task(self._watch(host, port))

    async def cleanup(self) -> None:
        """Stop listening, and close the connections."""
        self._watching.cancel()
        await self._runner.cleanup()

    def _is_neighbor(self, peer: str) -> bool:
        return is_neighbor(peer, self._interfaces)

    async def _watch(self, host: str, port: int) -> None:
        while True:
            await asyncio.sleep(_LOOK_S)
            await self._trust.renew(self._node.state.revision)
            self._guard.end_untrusted()
            self._interfaces = await asyncio.to_thread(own_interfaces)
            self._report(host, port)

    def _report(self, host: str, port: int) -> None:
        own = [str(each.ip) for each in self._interfaces if not each.is_loopback]
        hosts = own[: limits.LOCAL_ADDRESSES] if host == _EVERYWHERE else [host]
        self._node.tls.report_local(tuple(f"{each}:{port}" for each in hosts))
