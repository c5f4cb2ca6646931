"""The keys of a link: this process's key pair, and the allow-list of other processes' keys."""

from __future__ import annotations

from collections.abc import Callable
from typing import NamedTuple

from actors.errors import Forbidden
from actors.runtime.transport.curve import Curve

# The role of a key's owner: node, client or joiner; "" for a key that is not known.
Allow = Callable[[bytes], str]


def _nobody(key: bytes) -> str:
    return ""


class Keys(NamedTuple):
    """A key pair, and the allow-list. A process that only connects needs no list."""

    own: Curve
    allow: Allow = _nobody

    def check(self, key: bytes, *roles: str) -> str:
        """Return the role of a key's owner. Raises Forbidden unless it is one of these."""
        role = self.allow(key)
        if role not in roles:
            raise Forbidden(
                f"its key is allowed as a {role}, not as a {roles[0]}"
                if role
                else "its key is not known",
                remedy="`jobd keys allow` adds a key; `jobd keys list` shows them",
            )
        return role
