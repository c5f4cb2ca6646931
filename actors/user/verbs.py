"""The public functions of `actors` that operate on refs and handles, such as `get` and `wait`."""

from __future__ import annotations

import contextlib
import os
from collections.abc import Awaitable, Iterable
from itertools import islice
from typing import Any, TypeVar, overload

from actors.errors import ActorDied, AskTimeout, InvalidInput
from actors.user.cluster import Choice
from actors.user.handle import ActorHandle
from actors.user.keeping.jobs import JobRef
from actors.user.messages import CancelCall, Kill
from actors.user.options import NAMESPACE
from actors.user.process import process
from actors.user.ref import Ref, awaited, wait_for_all, wait_for_some
from actors.user.values.packed import Packed, StoredBlob, data_of, read_only
from actors.user.values.packing import pack

T = TypeVar("T")
R = TypeVar("R", bound=Awaitable[Any])  # a ref, or a job's call


@overload
def get(refs: Awaitable[T], *, timeout: float | None = None) -> T: ...


@overload
def get(refs: Iterable[Awaitable[T]], *, timeout: float | None = None) -> list[T]: ...


def get(refs: Any, *, timeout: float | None = None) -> Any:
    """Wait for a ref or a job's call and return its value, or for several and return a list.

    Raises the error of a failed call as soon as there is one, and AskTimeout after `timeout`
    seconds. The calls continue after a timeout. This function blocks, so in a coroutine, await the
    refs instead.
    """
    if hasattr(refs.__class__, "_as_ref"):
        return refs._as_ref().get(timeout=timeout)
    is_several = isinstance(refs, Iterable) and not isinstance(refs, str | bytes | dict)
    several = _as_refs(list(refs) if is_several else [refs])
    if not all(ref.done for ref in several):
        wait_for_all(several, timeout)
        for ref in several:
            if ref.failure() is not None:
                ref.get()
    return [ref.get() for ref in several]


def wait(
    refs: Iterable[R], *, num_returns: int = 1, timeout: float | None = None
) -> tuple[list[R], list[R]]:
    """Wait until `num_returns` refs are done or `timeout` has passed, and return (done, others).

    The first list has at most `num_returns` refs, and the second has all others. Both keep the
    order of the refs, and a failed ref counts as done. Raises InvalidInput unless `num_returns` is
    between 1 and the number of refs.
    """
    if hasattr(refs.__class__, "_as_ref") or not isinstance(refs, Iterable):
        raise TypeError(f"wait takes a list of refs, not {refs!r}")
    given = list(refs)
    if not given:
        return [], []
    several = _as_refs(given)
    if not 1 <= num_returns <= len(several):
        raise InvalidInput(f"num_returns must be from 1 to {len(several)}, not {num_returns}")
    with contextlib.suppress(AskTimeout):
        wait_for_some(several, num_returns, timeout)
    places = list(islice((at for at, ref in enumerate(several) if ref.done), num_returns))
    done = [given.pop(at) for at in reversed(places)]
    return done[::-1], given


def put(value: T) -> Ref[T]:
    """Fix a value, and return a ref to it. Each actor receives it only once for all its calls.

    Raises TypeError or TooLarge for a value that can't be sent.
    """
    packed = awaited(pack(value, "the value"))
    ref: Ref[T] = Ref("a value", 0)
    blobs = tuple(StoredBlob(read_only(data_of(blob))) for blob in packed.blobs)
    ref.settle(Packed(packed.body, blobs), None)
    return ref


def cancel(ref: Ref[Any], *, timeout: float | None = None) -> bool:
    """Cancel a call, and return whether its ref will fail with Cancelled.

    A queued call is dropped, a coroutine is cancelled where it awaits, and a function's job is
    cancelled. The result is False if the call has finished, or if it is a regular method that is
    already running.
    """
    if isinstance(ref, JobRef) and not ref.done:
        return ref.cancel()
    if ref.done or not ref.call:  # a proxy's call has no number, and can't be cancelled
        return False
    fate = process().calls.ask(ref.address, CancelCall(ref.call)).get(timeout=timeout)
    return fate in ("dropped", "cancelling")


def kill(handle: ActorHandle, *, no_restart: bool = True, timeout: float | None = None) -> None:
    """Stop an actor now. With `no_restart=False`, stop only its current instance.

    Its calls fail with ActorDied. This returns once its own process is gone, and its GPU is free.
    Killing an actor that has already stopped does nothing.
    """
    try:
        process().calls.ask(handle._address, Kill(no_restart)).get(timeout=timeout)
    except ActorDied:
        return


def connect(
    address: str,
    *,
    token: str | None = None,
    timeout: float = 10.0,
    key_file: str | None = None,
) -> None:
    """Connect this process to a node, which gets its jobs and shares its named actors.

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
    Choice.chosen = address.removeprefix("tcp://"), secret


def disconnect() -> None:
    """Disconnect from the node. This process can still use its own actors."""
    process().disconnect()


def get_actor(name: str, *, namespace: str = NAMESPACE) -> ActorHandle:
    """Return a handle to the actor with this name, on any node. Raises NotFound."""
    return process().find_named((namespace, name))


def _as_refs(given: list[Any]) -> list[Ref[Any]]:
    if {*map(type, given)} <= {Ref}:
        return given[:]
    for each in given:
        if not hasattr(each.__class__, "_as_ref"):
            raise TypeError(
                f"expected the Ref of a call, but got {each!r}; a method that yields gives you its "
                "values, which need no `get`"
            )
    return [each._as_ref() for each in given]
