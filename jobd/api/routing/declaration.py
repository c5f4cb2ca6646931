"""Declare a route at its handler.

    ROUTES: Final = Routes()

    @ROUTES.add("GET", "/secrets", "admin", "List secrets", returns=SecretPage)
    async def list_secrets(call: Call[ListQuery, None]) -> Reply: ...

`add` takes the fields of `Route` that follow `handler`, and leaves the handler unchanged.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Concatenate, ParamSpec, Protocol, TypeVar

from jobd.api.routing.route import Handler, Route

Fields = ParamSpec("Fields")
H = TypeVar("H", bound=Handler)


class _Decorator(Protocol):
    def __call__(self, handler: H, /) -> H: ...


def _adding(
    create: Callable[Concatenate[Handler, Fields], Route],
) -> Callable[Concatenate[Routes, Fields], _Decorator]:
    """Return `Routes.add` with the signature of `create`, so that mypy checks each declaration."""

    def add(routes: Routes, /, *fields: Fields.args, **options: Fields.kwargs) -> _Decorator:
        def declare(handler: H, /) -> H:
            routes.append(create(handler, *fields, **options))
            return handler

        return declare

    return add


class Routes(list[Route]):
    """The routes of a module, in the order of their handlers."""

    add = _adding(Route)
