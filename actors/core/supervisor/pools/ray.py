"""The section `execution.pools.NAME.ray`."""

from __future__ import annotations

from collections.abc import Iterator

from actors.core.supervisor.pools.credential import Credential
from actors.core.supervisor.pools.section import Section


class RaySettings(Section, frozen=True, kw_only=True):
    """`address` is the URL of Ray's dashboard, and `gateway` the HOST:PORT of JobD's gateway."""

    address: str
    token: Credential | None = None
    gateway: str = ""

    def problems(self) -> Iterator[tuple[str, str]]:
        """Yield (key, remedy) for each value that can't be used."""
        if not self.address.startswith(("http://", "https://")):
            yield "address", "give the URL of Ray's dashboard, such as https://head:8265"
