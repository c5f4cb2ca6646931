"""`Hub`: the actor through which an owner and its children ask each other for services.

Its calls are packed like any others, but they run code, so not even a node may make them.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import Any

from actors.errors import Forbidden
from actors.runtime.engine.actor import Context, LoopActor, handles
from actors.runtime.messages.address import node_of
from actors.runtime.messages.effects import Effects, Fail
from actors.user.messages import Call
from actors.user.values.packing import unpack

Service = Callable[..., None]  # takes the `Context` and the arguments, and answers by itself


class Hub(LoopActor):
    """Passes each call to the service of its name."""

    mailbox_limit = sys.maxsize

    def __init__(self, services: dict[str, Service], is_family: Callable[[str], bool]) -> None:
        self._is_family = is_family
        self._services = services

    @handles(Call)
    def _serve(self, message: Call, context: Context) -> Effects:
        is_trusted = context.principal is None and self._is_family(node_of(context.sender or ""))
        if not is_trusted or message.method not in self._services:
            return [Fail(context.reply, Forbidden("only a process's own family may ask its hub"))]
        args: list[Any] = unpack(message.arguments)[0]
        self._services[message.method](context, *args)
        return None
