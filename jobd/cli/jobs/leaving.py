"""Stay with a job through a bad network, and say how to get back to it if jobctl leaves anyway."""

from __future__ import annotations

import os
import signal
import sys
import threading
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from contextvars import copy_context
from typing import Final

from actors.errors import JobdError
from actors.model.end_cause import CTRL_C_TEXT
from jobd.cli.base.client import Client
from jobd.cli.base.ending import shown_id
from jobd.cli.base.failure import NOT_FOUND, USAGE, of_error
from jobd.cli.base.output import note
from jobd.cli.base.status_line import ERASE, is_drawn
from jobd.cli.base.suggestions import with_options
from jobd.client.endpoints import Ops
from jobd.client.retry import outlasting

_FOLLOW: Final = {"broadcast": "broadcast get -w", "job": "job logs -f", "run": "runs graph -w"}


@contextmanager
def staying_with(id_: str, noun: str = "job", *, has_artifacts: bool = False) -> Iterator[None]:
    """Wait out outages while following a job, a run or a broadcast."""
    fate = f"{noun} {id_} continues in the background"
    ways_back = [
        f"  Run `jobctl {_FOLLOW[noun]} {id_}` to follow it again.",
        *([_how_to_fetch(id_)] if has_artifacts else []),
    ]
    advice = [f"jobctl: {fate}", *ways_back]
    try:
        with outlasting([f"  If you leave, {fate}.", *ways_back]), advising_on_signal(advice):
            yield
    except JobdError as refusal:
        if refusal.status and of_error(refusal) not in (NOT_FOUND, USAGE):
            note(*advice)
        raise


@contextmanager
def staying_for_artifacts(job_id: str) -> Iterator[None]:
    """Wait out outages while downloading the artifacts of a job."""
    advice = [
        f"jobctl: job {job_id} has finished, but its download is incomplete",
        _how_to_fetch(job_id),
    ]
    with outlasting(advice), advising_on_signal(advice):
        yield


def _how_to_fetch(job_id: str) -> str:
    return f"  Run `jobctl job download {job_id}` in this folder to fetch its artifacts."


def _note_from_handler(*lines: str) -> None:
    """Bypass `sys.stderr`, because a signal may have interrupted it in the middle of a write."""
    text = "".join(f"{with_options(line)}\n" for line in lines)
    if is_drawn():
        text = ERASE + text
    with suppress(OSError):
        os.write(sys.stderr.fileno(), text.encode())


@contextmanager
def cancelling_on_interrupt(client: Client, job_id: str) -> Iterator[None]:
    """Let the first Ctrl-C cancel the job, and the second one exit.

    The handler does not raise the first time, so a record that is being read is not torn.
    """
    delivered = threading.Event()

    def cancel() -> None:
        try:
            client.persist(Ops.cancel_job(job_id, body={"reason": CTRL_C_TEXT}))
            delivered.set()
        except JobdError as e:
            note(f"jobctl: the job could not be cancelled: {e.message}")

    def interrupted(signum: int, frame: object) -> None:
        signal.signal(signal.SIGINT, signal.default_int_handler)
        threading.Thread(target=copy_context().run, args=(cancel,), daemon=True).start()
        _note_from_handler(
            f"jobctl: cancelling job {shown_id(job_id)}; press Ctrl-C again to exit without waiting"
        )

    before = signal.signal(signal.SIGINT, interrupted)
    try:
        yield
    except KeyboardInterrupt:
        if not delivered.is_set():
            note(
                "jobctl: no node has confirmed the cancellation",
                f"  Run `jobctl job cancel {job_id}` to stop the job.",
            )
        raise
    finally:
        signal.signal(signal.SIGINT, before)


@contextmanager
def advising_on_signal(advice: Sequence[str]) -> Iterator[None]:
    """Print these lines if Ctrl-C, a hangup or a program such as `timeout` ends jobctl."""

    def killed(signum: int, frame: object) -> None:
        _note_from_handler(*advice)
        signal.signal(signum, signal.SIG_DFL)
        os.kill(os.getpid(), signum)

    deadly = (signal.SIGTERM,) if sys.platform == "win32" else (signal.SIGTERM, signal.SIGHUP)
    ours = [each for each in deadly if signal.getsignal(each) == signal.SIG_DFL]  # not nohup's
    if threading.current_thread() is not threading.main_thread():
        ours = []
    for each in ours:
        signal.signal(each, killed)
    try:
        yield
    except KeyboardInterrupt:
        note(*advice)
        raise
    finally:
        for each in ours:
            signal.signal(each, signal.SIG_DFL)
