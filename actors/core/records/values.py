"""The limit on the number of keys in the key-value store."""

from __future__ import annotations

from actors import limits
from actors.core.store.view import View
from actors.errors import Busy


def check_room_for_value(view: View) -> None:
    """Raise Busy if the key-value store can't take another key."""
    if view.count("kv") >= limits.KV_KEYS:
        raise Busy(
            f"the limit of {limits.KV_KEYS} keys (KV_KEYS) has been reached",
            remedy="delete the keys that you no longer need",
        )
