"""The section `execution.pools.NAME.ray`."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final
from urllib.parse import urlsplit

from actors.core.supervisor.pools.section import Section
from actors.model.ids import NAME_RE

_GATEWAY_PORT: Final = 7810


class Credential(Section, frozen=True):
    """`{secret: NAME}`. The node decrypts the secret and sends its value in `Configure`."""

    secret: str

    def problems(self) -> Iterator[tuple[str, str]]:
        """Yield (key, remedy) for each value that can't be used."""
        if not NAME_RE.fullmatch(self.secret):
            yield "secret", "give the name of a secret, and store it with `jobctl secret put NAME`"


class RaySettings(Section, frozen=True, kw_only=True):
    """`address` is the URL of Ray's dashboard, and `gateway` the HOST:PORT of JobD's gateway."""

    address: str
    token: Credential | None = None
    gateway: str = ""

    @property
    def gateway_address(self) -> tuple[str, int]:
        """The gateway's host and port. By default, the host is that of the dashboard."""
        given = urlsplit(f"//{self.gateway}")
        return given.hostname or urlsplit(self.address).hostname or "", given.port or _GATEWAY_PORT

    def problems(self) -> Iterator[tuple[str, str]]:
        """Yield (key, remedy) for each value that can't be used."""
        if not self.address.startswith(("http://", "https://")) or not _is_plain(self.address):
            yield "address", "give the URL of Ray's dashboard, such as http://head:8265"
        if self.gateway and ("/" in self.gateway or not _is_plain(f"//{self.gateway}")):
            yield "gateway", f"give the head's host and a free port, such as head:{_GATEWAY_PORT}"


def _is_plain(url: str) -> bool:
    """Return whether a URL has a host and a valid port, and neither a user nor a query."""
    try:
        parts = urlsplit(url)
        is_valid = bool((parts.hostname or "").encode("idna")) and parts.port != 0
    except ValueError:
        return False
    return is_valid and url.isprintable() and not set(url) & set(" @?#")
