"""Check the name that you give to something."""

from __future__ import annotations

from typing import Final

from actors.errors import InvalidInput
from actors.model.ids import NAME_CHARS, NAME_RE, similar_name

_SHOWN_CHARS: Final = 80


def valid_name(name: str, kind: str) -> str:
    """Return a name if it is valid. Otherwise, raise InvalidInput with a similar name that is."""
    if NAME_RE.fullmatch(name):
        return name
    similar = similar_name(name[:_SHOWN_CHARS])
    raise InvalidInput(
        f"{name[:_SHOWN_CHARS]!r} is not a valid name for a {kind}; try {similar}",
        remedy=f"Use up to {NAME_CHARS} lowercase letters, digits, dots, hyphens and underscores, "
        "and begin with a letter or a digit.",
    )
