"""List the tokens and sign-in rules that have the scope `host` only because of an upgrade."""

from __future__ import annotations

from collections import Counter
from typing import Final

from actors.core.attention.item import Item
from actors.core.store.level import has_new_defaults
from actors.core.store.view import View
from actors.core.text.amounts import first_few
from actors.model import keys
from actors.model.scopes import inherits_host

_NAMED: Final = 20


def inherited_host_items(view: View, now_ms: int) -> list[Item]:
    """Return the one item about them. It stays until an admin has chosen for each."""
    if not has_new_defaults(view):
        return []
    sentences = []
    if tokens := _tokens(view, now_ms):
        sentences.append(
            f"To isolate the jobs of the tokens {first_few(tokens[:_NAMED], _NAMED, len(tokens))}, "
            f"run `jobctl token update {' '.join(tokens[:_NAMED])} --no-host`, or give --host to "
            "keep the scope"
        )
    if providers := _providers(view):
        sentences.append(
            f"To choose for the sign-in rules of {', '.join(providers)}, run `jobctl sso put` "
            "again, with or without host in their scopes"
        )
    if not sentences:
        return []
    detail = ". ".join(("their jobs run as a node's user, and can make them admins", *sentences))
    return [Item("token/host", "tokens", "got the scope host", detail, level="warning")]


def _tokens(view: View, now_ms: int) -> list[str]:
    """Return their names, or the id of a token that shares its name."""
    tokens = {keys.last(key): entry.record for key, entry in view.scan(keys.token(""))}
    uses = Counter(token.name for token in tokens.values())
    return sorted(
        token.name if uses[token.name] == 1 else token_id
        for token_id, token in tokens.items()
        if inherits_host(token.scopes) and not (token.identity or token.has_expired(now_ms))
    )


def _providers(view: View) -> list[str]:
    return [
        keys.last(key)
        for key, entry in view.scan(keys.PROVIDERS)
        if any(inherits_host(rule.scopes) for rule in entry.record.rules)
    ]
