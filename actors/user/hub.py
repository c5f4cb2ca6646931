"""`Hub`: the actor through which an owner and its children ask each other for services.

Its calls are packed like any others, but only a process that is trusted may make them.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import Any

from actors.errors import Forbidden
from actors.runtime.engine.actor import Context, LoopActor, handles
from actors.runtime.messages.effects import Effects, Fail
from actors.user.messages import Call
from actors.user.values.packing import unpack

Service = Callable[..., None]  # takes the `Context` and the arguments, and answers by itself


class Hub(LoopActor):
    """Passes each call to the service of its name."""

    mailbox_limit = sys.maxsize

    def __init__(self, services: dict[str, Service]) -> None:
        self._services = services

    @handles(Call)
    def _serve(self, message: Call, context: Context) -> Effects:
        if context.principal is not None or message.method not in self._services:
            return [Fail(context.reply, Forbidden("only a process's own family may ask its hub"))]
        args: list[Any] = unpack(message.arguments)[0]
        self._services[message.method](context, *args)
        return None
