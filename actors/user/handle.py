"""Handles, through which you call a user actor in any process.

ref = handle.add.remote(5)              # sends the call and returns a Ref
handle.add.options(timeout=2).remote(5) # the call fails with AskTimeout after 2 s
for line in handle.tail.remote(): ...   # a generator method returns Results

A handle is only an address and a description. It grants nothing: a call through it carries the
token of the process that makes the call.
"""

from __future__ import annotations

import sys
from collections.abc import Callable
from typing import Any, Protocol

import msgspec

from actors.user.blueprint import Description
from actors.user.method import Method, did_you_mean
from actors.user.ref import Ref
from actors.user.results import Results
from actors.user.values.packed import Packed
from actors.user.values.packing import pack_arguments


class Caller(Protocol):
    """The operations of this process that a handle uses."""

    def call(
        self, address: str, method: str, arguments: Packed, timeout_s: float | None
    ) -> Ref[Any]:
        """Call a method of an actor in any process. A timeout is the call's own deadline."""

    def stream(self, address: str, method: str, arguments: Packed) -> Results[Any]:
        """Call a method that yields items."""

    def release(self, address: str) -> None:
        """End an actor after its last call. The garbage collector may call this in any thread."""


class _Target:
    """An actor's address. If this is the only way to the actor, the actor ends with this object."""

    __slots__ = ("address", "caller", "is_only_way")

    def __init__(self, caller: Caller, address: str) -> None:
        self.caller = caller
        self.address = address
        self.is_only_way = False

    def __del__(self, is_finalizing: Callable[[], bool] = sys.is_finalizing) -> None:
        if self.is_only_way and not is_finalizing():
            self.caller.release(self.address)


class ActorHandle:
    """A handle whose attributes are an actor's methods. It stays valid when the actor restarts."""

    def __init__(self, caller: Caller, address: str, description: Description) -> None:
        self._target = _Target(caller, address)
        self._address = address
        self._description = description

    def __getattr__(self, name: str) -> RemoteMethod:
        if name.startswith("_"):
            raise AttributeError(name)
        described = self._description
        method = described.methods.get(name)
        if method is None:
            near = did_you_mean(name, described.methods)
            raise AttributeError(f"{described.class_name} has no method {name!r}{near}")
        found = self.__dict__[name] = RemoteMethod(self._target, method)
        return found

    def _handle_parts(self) -> tuple[str, bytes]:
        """Return what another process needs. JobD doesn't count the handles of other processes."""
        self._target.is_only_way = False
        return self._address, msgspec.msgpack.encode(self._description)

    def __dir__(self) -> list[str]:
        return sorted(self._description.methods)

    def __repr__(self) -> str:
        return f"<{self._description.class_name} at {self._address}>"

    def __eq__(self, other: object) -> bool:
        return isinstance(other, ActorHandle) and other._address == self._address

    def __hash__(self) -> int:
        return hash(self._address)


class RemoteMethod:
    """One method of one actor."""

    __slots__ = ("_method", "_target", "_timeout_s")

    def __init__(self, target: _Target, method: Method, timeout_s: float | None = None) -> None:
        self._target = target
        self._method = method
        self._timeout_s = timeout_s

    def remote(self, /, *args: Any, **kwargs: Any) -> Any:
        """Call the method, and return a Ref, or Results if the method is a generator.

        The actor gets the arguments as they are now, and the values of those that are refs. Raises
        TypeError or TooLarge for an argument that can't be sent.
        """
        method, target = self._method, self._target
        if len(args) > method.most or (len(args) < method.least and not kwargs):
            few, count = len(args) < method.least, len(args)
            wanted = f"at least {method.least}" if few else f"at most {method.most}"
            raise TypeError(f"{method.name} takes {wanted} arguments, but got {count}")
        arguments = pack_arguments(args, kwargs, method.name)
        if method.streams:
            return target.caller.stream(target.address, method.name, arguments)
        ref = target.caller.call(target.address, method.name, arguments, self._timeout_s)
        return ref if method.num_returns == 1 else ref._split(method.num_returns)

    def options(self, *, timeout: float | None = None, num_returns: int = 0) -> RemoteMethod:
        """Return the method with a deadline for its calls in seconds, or with several results."""
        method = self._method
        if method.streams:
            raise TypeError(f"{method.name} yields items, and a stream has no options")
        method = msgspec.structs.replace(method, num_returns=num_returns or method.num_returns)
        return RemoteMethod(self._target, method, self._timeout_s if timeout is None else timeout)

    def __call__(self, *args: Any, **kwargs: Any) -> Any:
        """Raise an error that explains that the method must be called with `.remote()`."""
        raise TypeError(
            f"an actor's method can't be called directly: use {self._method.name}.remote(…)"
        )

    def __repr__(self) -> str:
        return f"<method {self._method.name} at {self._target.address}>"
