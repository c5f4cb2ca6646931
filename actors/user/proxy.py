"""Give an object with blocking methods Pykka's own `ActorProxy`, whose calls return refs.

The calls of one proxy run in order, in its own thread, which finishes them before the process
exits. A method that only waits for something starts in its turn, but doesn't hold up later calls.
"""

from __future__ import annotations

import logging
from collections.abc import Callable, Collection, Mapping
from concurrent.futures import ThreadPoolExecutor
from contextvars import copy_context
from functools import partial
from threading import Event
from typing import Any, NoReturn

import pykka
from pykka.messages import ProxyCall, ProxyGetAttr, ProxySetAttr

from actors.user.ref import Ref

_log = logging.getLogger("pykka")  # where Pykka reports the failure of a deferred call


class _Actor:
    """The object that Pykka takes for the actor. The proxy reaches only its `members`."""

    def __init__(self, name: str, members: Mapping[str, Any]) -> None:
        vars(self).update(members)
        self._names = list(members)
        self.actor_urn = name
        self.actor_inbox = None  # the calls go to a thread
        self.actor_stopped = Event()  # only a call can tell whether the real actor still exists

    def __dir__(self) -> list[str]:
        return self._names


class _ProxyRef(pykka.ActorRef[Any]):
    """Turns each message of a proxy into a call."""

    def __init__(self, name: str, members: Mapping[str, Any], waiting: Collection[str]) -> None:
        self._actor = _Actor(name, members)  # Pykka refers to it only weakly
        super().__init__(self._actor)
        self._waiting = waiting
        self._thread = ThreadPoolExecutor(1, "actor proxy")

    def __str__(self) -> str:
        return self.actor_urn

    def ask(self, message: Any, *, block: bool = True, timeout: float | None = None) -> Any:
        """Queue a call, and return its result, or its `Ref` without `block`."""
        if isinstance(message, ProxySetAttr):
            raise AttributeError(f"can't set {message.attr_path[0]!r}: {self} has only commands")
        if not isinstance(message, ProxyCall | ProxyGetAttr):
            raise TypeError(f"{self} takes only the calls of its proxy, not {message!r}")
        name, ref = message.attr_path[0], Ref[Any](self.actor_urn, 0)
        member = vars(self._actor)[name]
        if isinstance(message, ProxyGetAttr):
            ref.set(member)
        else:
            call: Callable[[], Any] = partial(member, *message.args, **message.kwargs)
            run = ref._compute if name in self._waiting else ref._settle_with
            self._thread.submit(run, partial(copy_context().run, call))
        return ref.get(timeout=timeout) if block else ref

    def tell(self, message: Any) -> None:
        """Queue a call whose result nobody gets, and log its error."""
        ref: Ref[Any] = self.ask(message, block=False)

        def log_failure() -> None:
            if (error := ref.failure()) is not None:
                _log.error("the deferred %s() of %s failed: %s", message.attr_path[0], self, error)

        ref.add_done_callback(log_failure)

    def stop(self, *, block: bool = True, timeout: float | None = None) -> NoReturn:
        """Raise TypeError."""
        raise TypeError(f"{self} can't be stopped: its node starts and stops it")


def proxy_of(
    name: str, members: Mapping[str, Any], waiting: Collection[str] = ()
) -> pykka.ActorProxy[Any]:
    """Return a proxy with these methods and values. `waiting` names the methods that only wait."""
    return _ProxyRef(name, members, waiting).proxy()
