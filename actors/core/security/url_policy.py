"""Restrict outgoing requests, so that a user's URL can't reach the node's own network (SSRF).

Rules of this file:
- A URL must be http or https and have a host, but no user or fragment. A numeric host must have
  four decimal parts.
- A name is resolved first, and is rejected if *any* of its addresses is. The caller connects to a
  checked address and never resolves the name again, which prevents DNS rebinding.
- Only public unicast addresses are allowed. That excludes loopback, private, link-local (including
  cloud metadata), shared, multicast, reserved and unspecified addresses. An IPv4 address embedded
  in an IPv6 address (mapped, compatible, 6to4, Teredo, NAT64) is checked too.
- The node's configuration can allow a network. That covers only the network's own addresses, not
  IPv6 addresses that embed them.
- The target of a redirect is checked like the original URL.
"""

from __future__ import annotations

import ipaddress
import re
from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple
from urllib.parse import SplitResult, urlsplit

from actors.core.security.request_target import located
from actors.errors import InvalidInput

Address = ipaddress.IPv4Address | ipaddress.IPv6Address
Networks = tuple[ipaddress.IPv4Network | ipaddress.IPv6Network, ...]

_URL_CHARS: Final = 2048
_VISIBLE: Final = re.compile(r"[!-~]+")
_NUMBER: Final = re.compile(r"(0x[0-9a-f]*|[0-9]+)(\.(0x[0-9a-f]*|[0-9]*))*\.?", re.IGNORECASE)
_DOTTED: Final = re.compile(r"(0|[1-9][0-9]{0,2})(\.(0|[1-9][0-9]{0,2})){3}")
_NAME: Final = re.compile(
    r"(?=.{1,253}\.?$)[a-z0-9_][a-z0-9_-]{0,62}(\.[a-z0-9_][a-z0-9_-]{0,62})*\.?"
)
_PORTS: Final = {"http": 80, "https": 443}
_NAT64: Final = ipaddress.IPv6Network("64:ff9b::/96")
_LOCAL_NAT64: Final = ipaddress.IPv6Network("64:ff9b:1::/48")
_SHARED: Final = ipaddress.IPv4Network("100.64.0.0/10")
# What Python's tables take for public, or did once.
_SPECIAL: Final = tuple(
    ipaddress.ip_network(text)
    for text in ("192.0.0.0/24", "192.88.99.0/24", "100::/64", "2001:20::/28", "5f00::/16")
)
_REDIRECTS: Final = frozenset((301, 302, 307, 308))


class Url(NamedTuple):
    """A URL that may be asked for, if its addresses may. `is_address`: the host needs no lookup."""

    text: str
    scheme: str
    host: str
    port: int
    is_address: bool

    @property
    def origin(self) -> tuple[str, str, int]:
        """Whom what is secret was meant for."""
        return self.scheme, self.host, self.port


def parse_networks(texts: Iterable[str]) -> Networks:
    """Read networks such as `10.0.0.0/8`. Raises InvalidInput."""
    try:
        return tuple(ipaddress.ip_network(text) for text in texts)
    except ValueError as error:
        raise InvalidInput(f"{error}", remedy="Networks look like 10.1.0.0/16.") from None


def parse_url(text: str) -> Url:
    """Judge a URL by its text. Raises InvalidInput."""
    if len(text) > _URL_CHARS or not _VISIBLE.fullmatch(text) or "\\" in text:
        raise InvalidInput(f"a URL must consist of at most {_URL_CHARS} visible ASCII characters")
    try:
        parts = urlsplit(text)
        port = parts.port
    except ValueError as error:
        raise InvalidInput(f"{text} is not a URL: {error}") from None
    scheme = parts.scheme.lower()
    if scheme not in _PORTS:
        raise InvalidInput(f"{text}: only http and https are allowed")
    if "@" in parts.netloc:
        raise InvalidInput(
            "a URL must not contain a user name", remedy="Put credentials into headers."
        )
    if parts.fragment:
        raise InvalidInput(f"{text}: a URL fragment is never sent; remove it")
    if port == 0:
        raise InvalidInput(f"{text}: 0 is not a port")
    host, is_address = _host(text, parts)
    return Url(text, scheme, host, port or _PORTS[scheme], is_address)


def _host(text: str, parts: SplitResult) -> tuple[str, bool]:
    host = (parts.hostname or "").lower()
    if parts.netloc.startswith("["):
        try:
            if "%" in host:  # a zone names an interface of the node
                raise ValueError
            return str(ipaddress.IPv6Address(host)), True
        except ValueError:
            raise InvalidInput(f"{text}: {host} is not an address") from None
    if _NUMBER.fullmatch(host):
        try:
            # Parsers disagree about the other forms: one number, octal, hex and short.
            if not _DOTTED.fullmatch(host):
                raise ValueError
            return str(ipaddress.IPv4Address(host)), True
        except ValueError:
            raise InvalidInput(
                f"{text}: {host} is not an address", remedy="Write it as four decimal numbers."
            ) from None
    if not _NAME.fullmatch(host):
        raise InvalidInput(f"{text}: {host or 'nothing'} is not a host name")
    return host.removesuffix("."), False


def check_addresses(
    host: str, addresses: Sequence[str], allowed: Networks, key: str = "hooks.allowed_networks"
) -> None:
    """Judge all addresses of a host. Raises InvalidInput for the first that is refused.

    The caller must connect to one of these addresses, because a second lookup may give others.
    `key` is the setting that allows networks.
    """
    if not addresses:
        raise InvalidInput(f"{host} has no address")
    for text in addresses:
        why = _why_refused(text, allowed)
        if why:
            shown = text if text == host else f"{host} ({text})"
            raise InvalidInput(
                f"{shown} is {why}, so requests to it are blocked",
                remedy=(
                    f"to allow a network, add it to {key} in the node's configuration, or start "
                    f"the node with JOBD_CFG_{key.upper().replace('.', '__')}={text}"
                ),
            )


def redirected(url: Url, status: int, location: str | None) -> Url | None:
    """Return where an answer sends on with the same body, None when it does not.

    Raises InvalidInput for a place that nothing may be sent to.
    """
    if status not in _REDIRECTS or not location:
        return None
    return parse_url(located(url.text, location))


def _why_refused(text: str, allowed: Networks) -> str:
    try:
        address = ipaddress.ip_address(text.partition("%")[0])
    except ValueError:
        return "no address"
    if any(address in net for net in allowed):
        return ""
    # An IPv6 address that embeds an IPv4 address leads there, so both must be public.
    for each in (address, *_within(address)):
        why = _not_public(each)
        if why:
            return why
    return ""


def _within(address: Address) -> Iterable[ipaddress.IPv4Address]:
    """Yield the addresses of version 4 that one of version 6 leads to."""
    if not isinstance(address, ipaddress.IPv6Address):
        return
    if address.ipv4_mapped is not None:
        yield address.ipv4_mapped
    if address.sixtofour is not None:
        yield address.sixtofour
    if address.teredo is not None:
        yield from address.teredo
    if address in _NAT64 or int(address) >> 32 == 0:  # NAT64, or compatible
        yield ipaddress.IPv4Address(int(address) & 0xFFFF_FFFF)


def _not_public(address: Address) -> str:
    if address.is_loopback:
        return "a loopback address"
    if address.is_link_local:
        return "a link-local address"
    if address.is_multicast:
        return "a multicast address"
    if address.is_unspecified:
        return "an unspecified address"
    if isinstance(address, ipaddress.IPv6Address):
        if address.is_site_local or address in _LOCAL_NAT64:
            return "a private address"
        if address.ipv4_mapped is not None or address in _NAT64:
            return ""  # judged by what is within
    elif address in _SHARED:
        return "a shared address"
    if address.is_private:
        return "a private address"
    special = any(address in net for net in _SPECIAL)
    reserved = special or address.is_reserved or not address.is_global
    return "a reserved address" if reserved else ""
