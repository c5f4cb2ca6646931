"""Optimistic writes for the API: decide from the view, submit, and decide again on a conflict.

The view may be stale. So a decision that fails or writes nothing counts only after the node has
caught up with the writes acknowledged elsewhere (see `jobd.api.base.catch_up`).
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable
from contextlib import suppress
from typing import Final, TypeVar

from actors import addresses, errors, limits
from actors.core.cluster.node_state import is_alone
from actors.core.spec.long_check import LongCheckError, in_short
from actors.core.store.level import is_about_to_rise, not_yet
from actors.core.store.txn import (
    ABSENT,
    EXISTS,
    Committed,
    Conflict,
    Result,
    Stale,
    Txn,
    at,
    exists,
    with_checks,
)
from actors.core.store.view import Entry, View
from actors.errors import (
    ActorUnavailable,
    AskTimeout,
    Busy,
    InFlight,
    JobdError,
    NotFound,
    OutcomeUnknown,
    PreconditionFailed,
    Unauthenticated,
)
from actors.model.keys import Key
from actors.runtime import LoopFuture, LoopHost
from actors.runtime.messages.trace import CURRENT
from actors.store.replica_messages import Barrier, ChangeEpoch, ExtendTxn, SubmitTxn
from jobd.api.base.catch_up import CatchUp, catch_up_of_request
from jobd.api.base.reading import beside_loop
from jobd.api.gateway.contact import Contact

T = TypeVar("T")
_Record = TypeVar("_Record")
_BARRIER_S: Final = 10.0
_PAUSE_S: Final = 0.05
_LOOK: Final = "check whether it was committed before you send it again"


class Writer:
    """Submits the API's transactions and waits until they are durable."""

    def __init__(self, host: LoopHost, view: View, contact: Contact) -> None:
        self._host = host
        self._view = view
        self._contact = contact
        self._under_way: set[tuple[str, str]] = set()  # (owner, idempotency key)

    async def write(
        self,
        decide: Callable[[], Txn | ChangeEpoch | T],
        *,
        owner: str = "",
        key: str = "",
        job_id: str = "",
        frees: bool = False,
        may_start: bool = False,
    ) -> int | T:
        """Submit the transaction that `decide` returns, and return its revision.

        After a conflict, `decide` runs again. It returns a Txn or a ChangeEpoch, or else a value
        that is returned unchanged. A number means that there is nothing to do at that revision, and
        is confirmed after catching up. Any other value, such as the result of an earlier request,
        must stay true whatever was committed later.

        `key` is the request's idempotency key, and `owner` the token that it belongs to. `frees`
        marks a write that frees space, which is allowed on a nearly full disk. `may_start` marks a
        write that creates a job, which the scheduler of a single node may claim in the same
        transaction.

        Raises InFlight if an earlier request with the key is in progress, Busy after RULES_RETRIES
        conflicts, and ReadOnly if the disk is full. Raises NoQuorum if the node was already cut
        off, and nothing was submitted. Raises OutcomeUnknown, with `key` and `job_id`, if the write
        times out or the node is cut off while it waits.
        """
        if not key:
            return await self._write(decide, key, job_id, frees, may_start)
        if (owner, key) in self._under_way:
            raise InFlight(f"the first request with the key {key} is still in progress")
        self._under_way.add((owner, key))
        try:
            return await self._write(decide, key, job_id, frees, may_start)
        finally:
            self._under_way.discard((owner, key))

    async def _write(
        self,
        decide: Callable[[], Txn | ChangeEpoch | T],
        key: str,
        job_id: str,
        frees: bool,
        may_start: bool,
    ) -> int | T:
        catch_up = catch_up_of_request()
        for _ in range(limits.RULES_RETRIES):
            txn = await self._decided(decide, catch_up)
            if not isinstance(txn, Txn | ChangeEpoch):
                return txn
            if (needed := catch_up.credentials()) and isinstance(txn, Txn):
                txn = with_checks(txn, tuple(map(exists, needed)))
            if catch_up.script and isinstance(txn, Txn):
                txn = catch_up.script.guarded(txn)
            self._contact.check("the write was not submitted")
            is_early = isinstance(txn, Txn) and is_about_to_rise(self._view, txn)
            try:
                result = await self._contact.answer(self._submit(txn, frees, may_start))
            except (AskTimeout, ActorUnavailable) as error:
                again = f"send it again with the idempotency key {key}" if key else _LOOK
                raise OutcomeUnknown(
                    "the write timed out; it may still be committed",
                    idempotency_key=key,
                    job_id=job_id,
                    remedy=f"{again}, here or to another node",
                ) from error
            except errors.Conflict:
                if is_early and isinstance(txn, Txn) and await self._level_rises(txn):
                    continue
                raise
            catch_up.is_done = True  # it was judged here, behind all that was acknowledged before
            if isinstance(result, Committed):
                return result.revision
            if isinstance(result, Conflict):
                _check_caller(catch_up, result)
            if isinstance(result, Stale):
                await asyncio.sleep(_PAUSE_S)  # the node is opening a new session
        raise Busy(
            f"the write conflicted with other writes {limits.RULES_RETRIES} times in a row",
            remedy="try again in a moment",
        )

    def _submit(self, txn: Txn | ChangeEpoch, frees: bool, may_start: bool) -> LoopFuture[Result]:
        ask, trace = self._host.ask, CURRENT.get()
        if isinstance(txn, ChangeEpoch):
            return ask(addresses.REPLICA, txn, trace=trace)
        if may_start and is_alone(self._view):
            return ask(addresses.SCHEDULER, ExtendTxn(txn, grows=not frees), trace=trace)
        return ask(addresses.REPLICA, SubmitTxn(txn, grows=not frees), trace=trace)

    async def _level_rises(self, txn: Txn) -> bool:
        """Wait for an imminent rise of the schema version. Return whether it now allows `txn`."""
        for _ in range(round(limits.LEVEL_WAIT_S / _PAUSE_S)):
            if not is_about_to_rise(self._view, txn):
                break
            await asyncio.sleep(_PAUSE_S)
        return not_yet(self._view, txn) is None

    async def _decided(self, decide: Callable[[], T], catch_up: CatchUp) -> T:
        """Run `decide`. If it fails or writes nothing, catch up and run it again."""
        if not catch_up.is_done:
            with suppress(JobdError):
                wanted = await _in_short(decide)
                if not isinstance(wanted, int):
                    return wanted
            await catch_up.by(self.barrier)
        return await _in_short(decide)

    async def catch_up(self) -> None:
        """Apply every write that any node had acknowledged when the request arrived.

        Use this for conditions that a transaction can't check, such as where "from now on" begins.
        """
        await catch_up_of_request().by(self.barrier)

    async def barrier(self) -> None:
        """Return once everything that was acknowledged before the call is applied here.

        Raises NoQuorum, AskTimeout.
        """
        unknown = "it may be missing writes that other nodes have acknowledged"
        self._contact.check(unknown)
        try:
            asked = self._host.ask(addresses.REPLICA, Barrier(), timeout_s=_BARRIER_S)
            await self._contact.answer(asked)
        except AskTimeout:
            self._contact.check(unknown)
            raise


def _check_caller(catch_up: CatchUp, conflict: Conflict) -> None:
    """Raise Unauthenticated or InFlight for a conflict that no new decision can resolve."""
    if any((each, ABSENT) in conflict.keys for each in catch_up.credentials()):
        raise Unauthenticated("the token of this request has just been revoked")
    if catch_up.script and catch_up.script.is_overtaken(conflict):
        raise InFlight("this call was already made by an earlier try, or its attempt has finished")


async def _in_short(decide: Callable[[], T]) -> T:
    """Run `decide`, moving any long schema check off the event loop."""
    while True:
        try:
            return in_short(decide)
        except LongCheckError as long:
            await beside_loop(long.make)


def check_match(revision: int, if_match: int | None) -> None:
    """Raise PreconditionFailed unless an object is at the revision that the caller named.

    A `revision` of 0 means that the object doesn't exist. An `if_match` of EXISTS matches any
    existing object.
    """
    if if_match is None or revision == if_match or (if_match == EXISTS and revision):
        return
    now = f"revision {revision}" if revision else "no such object"
    wanted = "an existing object" if if_match == EXISTS else f"revision {if_match}"
    if if_match < EXISTS:
        wanted = "an ETag that JobD never issues"
    raise PreconditionFailed(
        f"revision mismatch: expected {wanted}, found {now}",
        revision=revision,
        remedy="read the current version, then try again",
    )


def check_place(
    view: View, key: Key[_Record], if_match: int | None, if_none_match: bool = False
) -> Entry[_Record] | None:
    """Check the preconditions for changing a key, and return its entry or None.

    Raises PreconditionFailed as `check_match` does, or if the key exists and `if_none_match` is
    set.
    """
    entry = view.get(key)
    revision = entry.revision if entry is not None else 0
    check_match(revision, if_match)
    if if_none_match:
        check_absent(view, key)
    return entry


def check_absent(view: View, key: str) -> None:
    """Raise PreconditionFailed if a key exists."""
    if (entry := view.get(key)) is not None:
        raise PreconditionFailed(
            f"{key} already exists", revision=entry.revision, remedy="to update it, send If-Match"
        )


def deletion(view: View, key: str, shown: str, if_match: int | None, now_ms: int) -> Txn:
    """Return the transaction that deletes a key. Raises NotFound, PreconditionFailed.

    `shown` names the object in the error message.
    """
    entry = view.get(key)
    if entry is None:
        raise NotFound(f"there is no {shown}")
    check_match(entry.revision, if_match)
    return Txn((at(key, entry.revision),), ((key, None),), now_ms=now_ms)
