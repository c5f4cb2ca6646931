"""A function with `@actors.remote`. Each call is a job in a reused worker."""

from __future__ import annotations

import asyncio
import inspect
from collections.abc import Callable
from functools import partial
from typing import Any, Generic, TypeVar, cast

from actors.core.python.inlined import inlined
from actors.core.python.loading import loading
from actors.user.blueprint import Definition, packed_blueprint
from actors.user.options import function_keys
from actors.user.process import process
from actors.user.ref import Ref, awaited
from actors.user.task_error import task_error
from actors.user.values.packed import Packed
from actors.user.values.packing import pack, pack_arguments, unpack_arguments

T = TypeVar("T")


class RemoteFunction(Generic[T]):
    """A function that runs as a job. `wrapped` is the undecorated function, for use in tests."""

    is_remote_definition = True

    def __init__(self, wrapped: Callable[..., T], given: dict[str, Any]) -> None:
        if inspect.isgeneratorfunction(wrapped) or inspect.isasyncgenfunction(wrapped):
            raise TypeError(
                f"{wrapped.__name__} yields items, but a job has one result; return a list, or "
                "make it a method of an actor"
            )
        self.wrapped = wrapped
        self.given = given
        self._keys = function_keys(given)
        self._num_returns: int = self._keys.pop("num_returns", 1)
        self._signature = inspect.signature(wrapped)
        self.__doc__ = wrapped.__doc__
        self.__name__ = wrapped.__name__

    def options(self, **changes: Any) -> RemoteFunction[T]:
        """Return the function with changed options. Raises TypeError for an unknown option."""
        return RemoteFunction(self.wrapped, self.given | changes)

    def remote(self, /, *args: Any, **kwargs: Any) -> Ref[T]:
        """Submit a job that calls the function, once the refs among its arguments are done.

        Raises TypeError if the function doesn't accept the arguments or something can't be sent,
        and the errors of `Client.submit`.
        """
        loading.stop()
        self._signature.bind(*args, **kwargs)
        arguments = pack_arguments(args, kwargs, self.__name__)
        blueprint = packed_blueprint(Definition.of(self.wrapped), arguments)
        if inlined.cluster is None:
            ref = process().call_function(self.__name__, self._keys, blueprint)
        else:
            ref = Ref[Any].of_call(partial(_call_here, self.wrapped, arguments))
        return ref if self._num_returns == 1 else cast("Ref[T]", ref._split(self._num_returns))

    def __call__(self, *args: Any, **kwargs: Any) -> T:
        """Raise an error that explains that the function must be called with `.remote()`."""
        raise TypeError(f"call a remote function with {self.__name__}.remote(…)")

    def __repr__(self) -> str:
        return f"<remote function {self.__name__}>"


def call_with(function: Callable[..., Any], arguments: Packed) -> Packed:
    """Call a remote function in this thread, and return its result without pending refs."""
    args, kwargs = unpack_arguments(arguments)
    value = function(*args, **kwargs)
    value = asyncio.run(value) if inspect.iscoroutine(value) else value
    return awaited(pack(value, f"the result of {function.__name__}"))


def _call_here(function: Callable[..., Any], arguments: Packed) -> Packed:
    try:
        return call_with(function, awaited(arguments))
    except Exception as error:
        raise task_error(error, function.__name__) from None
