"""Find the client's IP address, using `X-Forwarded-For` behind a trusted proxy."""

from __future__ import annotations

import ipaddress

from aiohttp import web

from actors.core.security.url_policy import Networks


def remote_of(request: web.Request, trusted: Networks) -> str:
    """Return the caller's address, "" where there is none.

    `X-Forwarded-For` is believed as far as trusted proxies wrote it.
    """
    remote = request.remote or ""
    if not trusted:
        return remote
    forwarded = ",".join(request.headers.getall("X-Forwarded-For", []))
    return _caller(remote, forwarded.split(","), trusted)


def _caller(remote: str, forwarded: list[str], trusted: Networks) -> str:
    """Go back from the connection's own end: each proxy has added whom it heard."""
    for named in reversed(forwarded):
        if not _is_trusted(remote, trusted):
            break
        try:
            remote = str(ipaddress.ip_address(_without_port(named.strip())))
        except ValueError:
            break
    return remote


def _without_port(named: str) -> str:
    """Return the address of `ADDRESS`, `IPV4:PORT` or `[IPV6]:PORT`."""
    if named.startswith("["):
        return named[1:].partition("]")[0]
    return named.partition(":")[0] if named.count(":") == 1 else named


def _is_trusted(remote: str, trusted: Networks) -> bool:
    try:
        address = ipaddress.ip_address(remote)
    except ValueError:
        return False
    plain = getattr(address, "ipv4_mapped", None) or address
    return any(plain in network for network in trusted)
