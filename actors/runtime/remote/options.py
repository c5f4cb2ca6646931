"""The options of a user actor, such as its name and its restart limit."""

from __future__ import annotations

from typing import Any

import msgspec

from actors import limits
from actors.errors import InvalidInput
from actors.model.ids import NAME_RE
from actors.runtime.remote.method import did_you_mean

NAMESPACE = "default"


class Options(msgspec.Struct, frozen=True):
    """The options of an actor.

    `get_actor` finds the actor by its `name` and `namespace`, and the name "" means that it has
    none. With `get_if_exists`, an existing actor of that name is returned instead of a new one.

    `max_concurrency` calls can run at once, and `max_pending` calls can wait before further calls
    get MailboxFull. `max_restarts` is how often the actor is recreated after a crash, and
    `max_task_retries` is how often an interrupted call is run again. For both, -1 means no limit.
    """

    name: str = ""
    namespace: str = NAMESPACE
    get_if_exists: bool = False
    max_concurrency: int = 1
    max_restarts: int = 0
    max_task_retries: int = 0
    max_pending: int = limits.MAILBOX_MESSAGES

    def with_changes(self, changes: dict[str, Any]) -> Options:
        """Return changed options. Raises TypeError if one is unknown, or InvalidInput."""
        for key, value in changes.items():
            if key not in self.__struct_fields__:
                near = did_you_mean(key, self.__struct_fields__)
                raise TypeError(f"unknown actor option {key!r}{near}")
            if type(value) is not type(getattr(self, key)):
                wanted = type(getattr(self, key)).__name__
                raise TypeError(
                    f"option {key} must be of type {wanted}, not {type(value).__name__}"
                )
        changed = msgspec.structs.replace(self, **changes)
        changed._check()
        return changed

    def _check(self) -> None:
        for key in ("name", "namespace"):
            text = getattr(self, key)
            if text and not NAME_RE.fullmatch(text):
                raise InvalidInput(
                    f"{key} {text[:80]!r} is not a valid name",
                    remedy="A name has 1 to 63 characters from a-z, 0-9, '.', '_' and '-'.",
                )
        if not self.namespace:
            raise InvalidInput("namespace is empty")
        if self.get_if_exists and not self.name:
            raise InvalidInput("get_if_exists needs a name")
        for key, least in (
            ("max_concurrency", 1),
            ("max_restarts", -1),
            ("max_task_retries", -1),
            ("max_pending", 1),
        ):
            if getattr(self, key) < least:
                raise InvalidInput(f"{key} must be at least {least}, not {getattr(self, key)}")
