"""A credential in a pool's settings: the name of the secret that holds it."""

from __future__ import annotations

from collections.abc import Iterator

from actors.core.supervisor.pools.section import Section
from actors.model.ids import NAME_RE


class Credential(Section, frozen=True):
    """`{secret: NAME}`. The node decrypts the secret and sends its value in `Configure`."""

    secret: str

    def problems(self) -> Iterator[tuple[str, str]]:
        """Yield (key, remedy) for each value that can't be used."""
        if not NAME_RE.fullmatch(self.secret):
            yield "secret", "give the name of a secret, and store it with `jobctl secret put NAME`"
