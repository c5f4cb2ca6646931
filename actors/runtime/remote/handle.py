"""Handles, through which you call a user actor in any process.

ref = handle.add.remote(5)              # sends the call and returns a Ref
handle.add.options(timeout=2).remote(5) # the call fails with AskTimeout after 2 s
for line in handle.tail.remote(): ...   # a generator method returns Results
"""

from __future__ import annotations

from typing import Any, Protocol

from actors.runtime.remote.method import Method, did_you_mean
from actors.runtime.remote.ref import Ref
from actors.runtime.remote.results import Results


class Caller(Protocol):
    """The operations of this process that a handle uses."""

    def call(
        self,
        address: str,
        method: str,
        args: tuple[Any, ...],
        kwargs: dict[str, Any],
        timeout_s: float | None,
    ) -> Ref[Any]:
        """Call a method of an actor in any process. A timeout is the call's own deadline."""

    def stream(
        self, address: str, method: str, args: tuple[Any, ...], kwargs: dict[str, Any]
    ) -> Results[Any]:
        """Call a method that yields items."""


class ActorHandle:
    """A handle whose attributes are an actor's methods. It stays valid when the actor restarts."""

    def __init__(
        self, caller: Caller, address: str, class_name: str, methods: dict[str, Method]
    ) -> None:
        self._caller = caller
        self._address = address
        self._class_name = class_name
        self._methods = methods

    def __getattr__(self, name: str) -> RemoteMethod:
        if name.startswith("_"):
            raise AttributeError(name)
        method = self._methods.get(name)
        if method is None:
            near = did_you_mean(name, self._methods)
            raise AttributeError(f"{self._class_name} has no method {name!r}{near}")
        found = self.__dict__[name] = RemoteMethod(self._caller, self._address, method)
        return found

    def __dir__(self) -> list[str]:
        return sorted(self._methods)

    def __repr__(self) -> str:
        return f"<{self._class_name} at {self._address}>"

    def __eq__(self, other: object) -> bool:
        return isinstance(other, ActorHandle) and other._address == self._address

    def __hash__(self) -> int:
        return hash(self._address)


class RemoteMethod:
    """One method of one actor."""

    __slots__ = ("_address", "_caller", "_method", "_timeout_s")

    def __init__(
        self, caller: Caller, address: str, method: Method, timeout_s: float | None = None
    ) -> None:
        self._caller = caller
        self._address = address
        self._method = method
        self._timeout_s = timeout_s

    def remote(self, *args: Any, **kwargs: Any) -> Any:
        """Call the method, and return a Ref, or Results if the method is a generator.

        For an actor in another process, the arguments must be None, booleans, numbers, strings,
        bytes, handles, or lists and dicts of these. A Ref is first replaced by its value.
        """
        method = self._method
        if method.streams:
            return self._stream(args, kwargs)
        return self._caller.call(self._address, method.name, args, kwargs, self._timeout_s)

    def options(self, *, timeout: float) -> RemoteMethod:
        """Return the method with a deadline for its calls, in seconds."""
        if self._method.streams:
            raise TypeError(f"{self._method.name} yields items, and a stream can't have a timeout")
        return RemoteMethod(self._caller, self._address, self._method, timeout)

    def _stream(self, args: tuple[Any, ...], kwargs: dict[str, Any]) -> Results[Any]:
        for value in (*args, *kwargs.values()):
            if isinstance(value, Ref):
                raise TypeError(
                    f"{self._method.name} yields items, so its arguments must be values, not refs"
                )
        return self._caller.stream(self._address, self._method.name, args, kwargs)

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        """Raise an error that explains that the method must be called with `.remote()`."""
        raise TypeError(
            f"an actor's method can't be called directly: use {self._method.name}.remote(…)"
        )

    def __repr__(self) -> str:
        return f"<method {self._method.name} at {self._address}>"
