"""Let a job that is stopped while it waits or polls take along all the calls that it still holds.

A node sees only the call that a job is waiting for at the moment. Only the job's own process knows
which others it would wait for next, and which it has merely handed out.
"""

from __future__ import annotations

import os
import signal
import threading
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from typing import Any, Final
from weakref import WeakKeyDictionary

from actors.core.python.poll import Poll
from actors.core.python.stop import stop
from actors.core.text.taken_calls import why_taken_along
from actors.errors import Conflict, JobdError, NotFound
from actors.model.job import OWNER
from jobd.client import Client
from jobd.client.endpoints import Ops

kept: Final = stop.kept_calls
_waits: Final[list[None]] = []  # an entry for each wait; those of asyncio end in any order
_polls: Final[WeakKeyDictionary[object, Poll]] = WeakKeyDictionary()  # by kept call
_TIMEOUT_S: Final = 5.0
_MOMENT_S: Final = 0.001


def own_job_label(*, of_attempt: bool) -> dict[str, str]:
    """Return the label that ties a job to the job that runs this process, or to its attempt."""
    names = ("JOBD_JOB_ID", "JOBD_TASK_INDEX", "JOBD_ATTEMPT")[: 3 if of_attempt else 1]
    parts = [os.environ.get(name, "") for name in names]
    return {OWNER: "/".join(parts)} if all(parts) else {}


def claim(detached: bool | None) -> dict[str, str]:
    """Return the header with which the attempt that runs this process claims a call as its own."""
    number = os.environ.get("JOBD_ATTEMPT", "")
    return {"JobD-Attempt": number} if number.isdecimal() and not detached else {}


@contextmanager
def cancelling_kept_calls() -> Iterator[None]:
    """Handle SIGTERM during a wait, unless the job has a handler of its own."""
    is_main = threading.current_thread() is threading.main_thread()
    if not (
        kept
        and is_main
        and signal.getsignal(signal.SIGTERM) in (signal.SIG_DFL, _usual(), _cancel_and_stop)
    ):
        yield
        return
    signal.signal(signal.SIGTERM, _cancel_and_stop)
    _waits.append(None)
    try:
        yield
    finally:
        _waits.pop()
        if not _waits:
            signal.signal(signal.SIGTERM, _usual())


def _usual() -> Any:
    return stop.handler or signal.SIG_DFL


def _cancel_and_stop(number: int, _frame: object) -> None:
    signal.signal(number, signal.SIG_DFL)
    try:
        _take_kept_calls_along()
    finally:
        signal.signal(number, _usual())
        signal.raise_signal(number)


def note_poll(job_id: str, *, has_finished: bool) -> None:
    """Let a loop that asks for the state of a kept call count as a wait, as the node does."""
    if (call := kept.get(job_id)) is None:
        return
    now_s, stop.before_unwinding = time.monotonic(), _end_polling
    if has_finished:
        _polls.pop(call, None)
    elif (poll := _polls.get(call)) is None:
        _polls[call] = Poll(now_s, now_s)
    else:
        poll.repeat(now_s, now_s, may_give_up=False)


def _end_polling() -> None:
    now_s = time.monotonic()
    polls = (poll for call in list(kept.values()) if (poll := _polls.get(call)))
    if any(poll.longest_gap_s and now_s < poll.asked_s + poll.lasts_s for poll in polls):
        _take_kept_calls_along()


def _take_kept_calls_along() -> None:
    _polls.clear()
    try:
        job_id = os.environ["JOBD_JOB_ID"]
        with Client(timeout_s=_TIMEOUT_S) as client:  # the interrupted client may hold a lock
            job = client.get_job(job_id)
            for call_id in reversed(list(kept)):  # queued calls first, or they would start
                with suppress(Conflict, NotFound):
                    # The wait shows the call to the node, which can tell a timeout from a drain,
                    # and names the call in the job's ending.
                    if job.cancel_requested or not job.held:
                        client.run(Ops.get_job(call_id, output=True).waiting(_MOMENT_S))
                    if job.cancel_requested:
                        client.cancel(call_id, why_taken_along(job_id))
    except JobdError as error:
        os.write(2, f"JobD can't cancel this job's calls: {error.message}\n".encode())
