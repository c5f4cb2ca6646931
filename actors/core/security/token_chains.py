"""Tell whether a credential comes from a token, even after that token has been deleted.

A credential lists its creators, the oldest first. A token that rotates itself makes this chain
endless, so a full chain replaces its last entry instead of growing. Every token that can be
replaced in this way has an id with a mark of the chain's last permanent entry. The tokens with one
mark count as each other's creators: a revocation may reach too many of them, but never too few.
"""

from __future__ import annotations

from collections.abc import Sequence

from actors import limits


def extended(chain: Sequence[str], creator: str) -> tuple[str, ...]:
    """Return the chain of a new credential, given its creator's chain and id."""
    return (*chain[: limits.TOKEN_CREATORS - 1], creator)


def marked(token_id: str, chain: Sequence[str]) -> str:
    """Return the id for a token with this chain. A mark replaces half of its random part."""
    if len(chain) < limits.TOKEN_CREATORS - 1:
        return token_id
    return token_id[:10] + chain[limits.TOKEN_CREATORS - 2][-8:] + token_id[18:]


def comes_from(chain: Sequence[str], token_id: str) -> bool:
    """Return whether a token is in a chain, or may have been replaced in it."""
    is_full = len(chain) >= limits.TOKEN_CREATORS
    return token_id in chain or (is_full and marked(token_id, chain) == token_id)
