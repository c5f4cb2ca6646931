"""The state that the HTTP server keeps for one request, from its headers to its response."""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

import msgspec
from aiohttp import web

from jobd.api.base.audit import Origin
from jobd.api.routing.principal import Principal


class Exchange(msgspec.Struct):
    """The front makes it, the guard adds who asks. `note_answer` tells the connection."""

    origin: Origin
    note_answer: Callable[[], None]
    principal: Principal | None = None
    requests_left: int | None = None  # of the caller's rate
    is_answered: bool = False


EXCHANGE: Final = web.RequestKey("exchange", Exchange)
