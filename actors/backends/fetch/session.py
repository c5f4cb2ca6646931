"""An HTTP session that connects only to addresses that the URL policy has allowed."""

from __future__ import annotations

import asyncio
import os
import socket
from typing import Final, NamedTuple

import aiohttp
from aiohttp.abc import AbstractResolver, ResolveResult
from yarl import URL

from actors.core.security.url_policy import Networks, Url, check_addresses
from actors.errors import InvalidInput

_RESOLVE_S: Final = 5.0


class Allowed(NamedTuple):
    """Networks that are not public and may be sent to, and the key of the configuration for it."""

    networks: Networks
    key: str


class ExchangeFailed(InvalidInput):
    """A request failed because of the network or the server, so it may work later."""


async def allowed_addresses(
    host: str, port: int, allowed: Allowed, family: socket.AddressFamily = socket.AF_UNSPEC
) -> list[str]:
    """Resolve a name, all of whose addresses must be allowed. Raises InvalidInput, OSError."""
    async with asyncio.timeout(_RESOLVE_S):
        found = await asyncio.get_running_loop().getaddrinfo(
            host, port, type=socket.SOCK_STREAM, family=family
        )
    addresses = list(dict.fromkeys(str(place[0]) for *_, place in found))
    check_addresses(host, addresses, *allowed)
    return addresses


class _Judged(AbstractResolver):
    """Resolves names and refuses those of which one address is refused."""

    def __init__(self, allowed: Allowed) -> None:
        self._allowed = allowed

    async def resolve(
        self, host: str, port: int = 0, family: socket.AddressFamily = socket.AF_UNSPEC
    ) -> list[ResolveResult]:
        """Return the addresses that are connected to. Raises InvalidInput, OSError."""
        addresses = await allowed_addresses(host, port, self._allowed, family)
        return [
            ResolveResult(
                hostname=host,
                host=address,
                port=port,
                family=socket.AF_INET6 if ":" in address else socket.AF_INET,
                proto=0,
                flags=socket.AI_NUMERICHOST | socket.AI_NUMERICSERV,
            )
            for address in addresses
        ]

    async def close(self) -> None:
        """Hold nothing."""


def open_session(url: Url, allowed: Allowed) -> aiohttp.ClientSession:
    """Return a session for one request to a URL. Raises InvalidInput for a refused address."""
    if url.is_address:  # the connector would not ask the resolver
        check_addresses(url.host, [url.host], *allowed)
    connector = aiohttp.TCPConnector(
        resolver=_Judged(allowed), force_close=True, use_dns_cache=False, limit=1
    )
    return aiohttp.ClientSession(
        connector=connector,
        cookie_jar=aiohttp.DummyCookieJar(),
        trust_env=False,
        auto_decompress=False,
        skip_auto_headers=("Accept-Encoding",),
        timeout=aiohttp.ClientTimeout(),  # none: the caller has its own deadline
        middlewares=(_send_once,),
    )


async def _send_once(
    request: aiohttp.ClientRequest, send: aiohttp.ClientHandlerType
) -> aiohttp.ClientResponse:
    """Keep aiohttp from repeating a GET, PUT or DELETE whose connection broke."""
    try:
        return await send(request)
    except (aiohttp.ClientOSError, aiohttp.ServerDisconnectedError) as error:
        raise cause(error) from None


def exact_url(url: Url, target: str) -> URL:
    """Return a URL for which aiohttp sends exactly this path and query. It rewrites a string."""
    origin = URL(url.text).origin()
    return URL.build(scheme=url.scheme, authority=origin.raw_authority, path=target, encoded=True)


def cause(error: Exception) -> InvalidInput:
    """Return what went wrong, without the type's noise; a refusal within is what counts."""
    inner: BaseException | None = error
    while inner is not None:
        if isinstance(inner, InvalidInput):
            return inner
        inner = inner.__cause__ or inner.__context__
    if type(error) is aiohttp.ClientConnectorError and error.errno:
        why = os.strerror(error.errno).lower()
        return ExchangeFailed(f"cannot connect to {error.host}:{error.port}: {why}")
    return ExchangeFailed(f"{type(error).__name__}: {error}")
