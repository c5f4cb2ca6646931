"""The public functions of `actors` that operate on refs and handles, such as `get` and `wait`."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Iterable
from typing import Any, TypeVar, overload

from actors.errors import ActorDied, AskTimeout, InvalidInput
from actors.runtime.remote.handle import ActorHandle
from actors.runtime.remote.messages import CancelCall, Kill
from actors.runtime.remote.options import NAMESPACE
from actors.runtime.remote.process import process
from actors.runtime.remote.ref import Ref, wait_for_all, wait_for_some

T = TypeVar("T")


@overload
def get(refs: Ref[T], *, timeout: float | None = None) -> T: ...


@overload
def get(refs: Iterable[Ref[T]], *, timeout: float | None = None) -> list[T]: ...


def get(refs: Ref[T] | Iterable[Ref[T]], *, timeout: float | None = None) -> T | list[T]:
    """Wait for a ref and return its value, or for several refs and return their values in order.

    Raises the error of a failed call as soon as there is one, and AskTimeout after `timeout`
    seconds. The calls continue after a timeout. This function blocks, so in a coroutine, await the
    refs instead.
    """
    if isinstance(refs, Ref):
        return refs.get(timeout=timeout)
    several = _checked(refs)
    if not all(ref.done for ref in several):
        wait_for_all(several, timeout)
        for ref in several:
            if ref.failure() is not None:
                ref.get()
    return [ref.get() for ref in several]


def wait(
    refs: Iterable[Ref[T]], *, num_returns: int = 1, timeout: float | None = None
) -> tuple[list[Ref[T]], list[Ref[T]]]:
    """Wait until `num_returns` refs are done or `timeout` has passed, and return (done, pending).

    Both lists keep the order of the refs, and a failed ref counts as done. Raises InvalidInput
    unless `num_returns` is between 1 and the number of refs.
    """
    several = _checked(refs)
    if not 1 <= num_returns <= len(several):
        raise InvalidInput(f"num_returns must be from 1 to {len(several)}, not {num_returns}")
    with contextlib.suppress(AskTimeout):
        wait_for_some(several, num_returns, timeout)
    is_done = [ref.done for ref in several]  # once: one may be done in between
    return (
        [ref for ref, done in zip(several, is_done, strict=True) if done],
        [ref for ref, done in zip(several, is_done, strict=True) if not done],
    )


def cancel(ref: Ref[Any], *, timeout: float | None = None) -> bool:
    """Cancel a call, and return whether its ref will fail with Cancelled.

    A queued call is dropped, and a coroutine is cancelled where it awaits. The result is False if
    the call has finished, or if it is a regular method that is already running.
    """
    if ref.done or not ref.call:  # a proxy's call has no number, and can't be cancelled
        return False
    fate = process().ask(ref.address, CancelCall(ref.call)).get(timeout=timeout)
    return fate in ("dropped", "cancelling")


def kill(handle: ActorHandle, *, no_restart: bool = True, timeout: float | None = None) -> None:
    """Stop an actor now. With `no_restart=False`, stop only its current instance.

    Its calls fail with ActorDied. A regular method that is running continues until it returns, but
    its result is dropped. Killing an actor that has already stopped does nothing.
    """
    try:
        process().ask(handle._address, Kill(no_restart)).get(timeout=timeout)
    except ActorDied:
        return


def connect(
    address: str,
    *,
    token: str | None = None,
    timeout: float = 10.0,
    key_file: str | None = None,
) -> None:
    """Connect this process to a node, so that other processes can call its named actors.

    `address` is the node's address, such as "tcp://127.0.0.1:7800". If the node has keys, use
    "tcp://KEY@HOST:PORT", and pass this process's own key as `key_file`, which defaults to
    JOBD_KEY_FILE. `token` defaults to JOBD_TOKEN. A broken connection is restored automatically.

    Raises ActorUnavailable if no node responds within `timeout` seconds, Unauthenticated or
    Forbidden if the node rejects this process, ConfigError if a required key is missing, and
    Conflict if an actor's name is taken or this process is already connected.
    """
    secret = os.environ.get("JOBD_TOKEN", "") if token is None else token
    file = os.environ.get("JOBD_KEY_FILE", "") if key_file is None else key_file
    process().connect(address, secret, timeout, file)


def disconnect() -> None:
    """Disconnect from the node. This process can still use its own actors."""
    process().disconnect()


def get_actor(name: str, *, namespace: str = NAMESPACE) -> ActorHandle:
    """Return a handle to the actor with this name, on any node. Raises NotFound."""
    return process().find_named((namespace, name))


def _checked(refs: Iterable[Ref[T]]) -> list[Ref[T]]:
    several = list(refs) if isinstance(refs, Iterable) else [refs]
    for ref in several:
        if not isinstance(ref, Ref):
            raise TypeError(f"expected the Ref of a call, but got {ref!r}")
    return several
