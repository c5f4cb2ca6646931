"""The actor that wakes API requests that wait for a job, a job's log, a run or any commit.

A waiter is woken whenever its subject may have changed, and then checks for itself, so a spurious
wake-up costs only one check. No wake-up is lost, because a waiter registers before it checks.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import ClassVar

import msgspec

from actors import addresses
from actors.core.job.work import parent_of
from actors.core.store.view import Change, View
from actors.model import keys
from actors.runtime import Context, Effects, Tell, handles
from actors.store.replica_messages import Subscribe
from actors.store.store_actor import StoreActor

ANYTHING = ""


class Watch(msgspec.Struct, frozen=True):
    """Call `wake` on the loop whenever this job or run may have changed.

    With the id ANYTHING, it is called after every commit.
    """

    job_id: str
    wake: Callable[[], None]


class Unwatch(msgspec.Struct, frozen=True):
    """Stop calling `wake` for this job or run."""

    job_id: str
    wake: Callable[[], None]


class Grown(msgspec.Struct, frozen=True):
    """The job log of this attempt has grown."""

    attempt: str


class Wakeups(StoreActor):
    """Wakes waiting requests. It follows all commits only while a request waits for ANYTHING."""

    mailbox_limit = 100_000
    follows: ClassVar = (
        "job",
        "task",
        "attempt",
        "output",
        "run",
        "step",
        "broadcast",
        "pool",
        "trigger",
    )

    def __init__(self, view: View) -> None:
        super().__init__(view)
        self._waiters: dict[str, dict[Callable[[], None], None]] = {}  # each in order of arrival

    @handles(Watch)
    def watch(self, message: Watch, context: Context) -> Effects:
        """Register a waiter, and wake it once in case it checked before it was registered."""
        self._waiters.setdefault(message.job_id, {})[message.wake] = None
        message.wake()
        return self._follow(message.job_id)

    @handles(Unwatch)
    def unwatch(self, message: Unwatch, context: Context) -> Effects:
        """Forget a waiter."""
        waiters = self._waiters.get(message.job_id)
        if waiters is not None:
            waiters.pop(message.wake, None)
            if not waiters:
                del self._waiters[message.job_id]
        return self._follow(message.job_id)

    def _follow(self, subject: str) -> Effects:
        if subject != ANYTHING:
            return None
        kinds = () if ANYTHING in self._waiters else self.follows
        return [Tell(addresses.REPLICA, Subscribe(kinds))]

    @handles(Grown)
    def grown(self, message: Grown, context: Context) -> Effects:
        """Wake the requests that follow the log of this attempt's job."""
        self._wake(message.attempt.split("/")[1])
        return None

    def rescan(self) -> None:
        """Wake all waiters, because anything may have changed during a gap in the feed."""
        for subject in list(self._waiters):
            self._wake(subject)

    def changed(self, change: Change) -> Effects:
        """Wake the requests that wait for the job, run, broadcast or trigger of this key."""
        if not self._waiters:
            return None
        kind, _, rest = change.key.partition("/")
        if kind == "pool":  # the logs of its attempts are at another node now
            self.rescan()
        elif kind in self.follows:
            self._wake(rest.partition("/")[0])
        if parent := parent_of(self.view, change.key):
            self._wake(keys.last(parent))
        return None

    def decide(self) -> Effects:
        """Wake the requests that wait for any commit. This actor makes no decisions."""
        self._wake(ANYTHING)
        return None

    def _wake(self, subject: str) -> None:
        for wake in self._waiters.get(subject, ()):
            wake()
