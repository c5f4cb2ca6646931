"""Define a method once for both clients: it returns an operation, which the client then runs.

    @verb
    def get_job(self, job: JobLike) -> Operation[JobDetail]: ...

`Client().get_job(job)` returns the `JobDetail`, and `AsyncClient().get_job(job)` is a coroutine
that returns it. Type checkers and editors see these signatures, with the method's own parameters
and docstring. The method can't call other methods through `self`, because it doesn't know whether
to await them, so put shared logic in a function.

A method whose return type depends on an argument, such as `submit`, has to be written in each
client. Pyright treats a decorated method as a variable, and reports a subclass that overrides it
with a plain `def`.
"""

from __future__ import annotations

from collections.abc import AsyncGenerator, Callable, Coroutine, Generator
from functools import wraps
from types import MethodType
from typing import Any, Concatenate, Final, Generic, ParamSpec, Self, TypeVar, overload

from actors.model.ids import is_short_id
from jobd.client.flow import Flow, Items
from jobd.client.operation import Operation
from jobd.client.short_ids import id_with_end

P = ParamSpec("P")
T = TypeVar("T")
C = TypeVar("C")
_NOUNS: Final = ("job", "run", "broadcast", "node")


class Blocking:
    """Tells type checkers that a client's methods return their results."""


class Awaited:
    """Tells type checkers that a client's methods return coroutines or async generators."""


class Planned:
    """Tells type checkers that a client's methods return flows, for another method to continue."""


class Verbs(Generic[C]):
    """A client or one of its sections. C is `Blocking` or `Awaited`."""

    _is_awaited = False  # whether that client is asyncio's


class Section(Verbs[C]):
    """The verbs of a client that share a noun, as in `client.kv`.

    It is recreated whenever it is asked for. One that the client kept would refer back to it: a
    client that nobody closed would then live on, with its connections, until the garbage collector
    runs.
    """

    def __init__(self, client: Any = None) -> None:
        self._client = client

    def __get__(self, client: object, owner: type) -> Self:
        return type(self)(owner if client is None else client)


def _with_short_ids(asks: Callable[..., Any]) -> Callable[..., Any]:
    """Let a method take short ids for its parameters and `filters` that `_NOUNS` names."""
    code = asks.__code__
    positional = code.co_varnames[: code.co_argcount]
    if {*_NOUNS, "filters"}.isdisjoint(asks.__annotations__):
        return asks

    def resolved(shorts: dict[str, str], args: list[Any], kwargs: dict[str, Any]) -> Flow[Any]:
        for noun, short in shorts.items():
            found = (yield from id_with_end(noun, short)) or short
            if noun in kwargs:
                kwargs[noun] = found
            else:
                args[positional.index(noun)] = found
        asked = asks(*args, **kwargs)
        return (yield asked) if isinstance(asked, Operation) else (yield from asked)

    def ask(*args: Any, **kwargs: Any) -> Any:
        shorts = {
            name: value
            for name, value in (*zip(positional, args, strict=False), *kwargs.items())
            if name in _NOUNS and isinstance(value, str) and is_short_id(value)
        }
        return resolved(shorts, list(args), kwargs) if shorts else asks(*args, **kwargs)

    return ask


class verb(Generic[P, T]):  # noqa: N801 - a decorator
    """A method with one answer."""

    def __init__(self, asks: Callable[Concatenate[Any, P], Operation[T] | Flow[T]]) -> None:
        returned = asks.__annotations__["return"]
        asks.__annotations__["return"] = returned.partition("[")[2][:-1]  # for help()
        ask = _with_short_ids(asks)

        @wraps(asks)
        def blocking(self: Any, *args: P.args, **kwargs: P.kwargs) -> Any:
            return self._client.run(ask(self, *args, **kwargs))

        @wraps(asks)
        async def awaited(self: Any, *args: P.args, **kwargs: P.kwargs) -> Any:
            return await self._client.run(ask(self, *args, **kwargs))

        self._blocking, self._awaited = blocking, awaited

    @overload
    def __get__(self, of: None, owner: type) -> Callable[..., Any]: ...

    @overload
    def __get__(self, of: Verbs[Blocking], owner: type) -> Callable[P, T]: ...

    @overload
    def __get__(self, of: Verbs[Awaited], owner: type) -> Callable[P, Coroutine[Any, Any, T]]: ...

    @overload
    def __get__(self, of: Verbs[Planned], owner: type) -> Callable[P, Flow[T]]: ...

    def __get__(self, of: Any, owner: Any) -> Callable[..., Any]:
        client = owner if of is None else of._client
        method = self._awaited if client._is_awaited else self._blocking
        return method if of is None else MethodType(method, of)


class listing(Generic[P, T]):  # noqa: N801 - a decorator
    """A method that yields."""

    def __init__(self, asks: Callable[Concatenate[Any, P], Items[T]]) -> None:
        ask = _with_short_ids(asks)

        @wraps(asks)
        def yields(self: Any, *args: P.args, **kwargs: P.kwargs) -> Any:
            return self._client.items(ask(self, *args, **kwargs))

        self._yields = yields

    @overload
    def __get__(self, of: None, owner: type) -> Callable[..., Any]: ...

    @overload
    def __get__(
        self, of: Verbs[Blocking], owner: type
    ) -> Callable[P, Generator[T, None, None]]: ...

    @overload
    def __get__(self, of: Verbs[Awaited], owner: type) -> Callable[P, AsyncGenerator[T, None]]: ...

    def __get__(self, of: Any, owner: type) -> Callable[..., Any]:
        return self._yields if of is None else MethodType(self._yields, of)
