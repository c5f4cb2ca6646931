"""Connect the runner of a durable function with the client library in the same process."""

from __future__ import annotations

from collections.abc import Callable, Hashable
from typing import Final, NoReturn, Protocol

from actors.limits import DURABLE_CALLS

RECORDED_CALLS: Final = "JOBD_RECORDED_CALLS"  # how many calls the earlier attempts have made
TIMEOUT_IS_FINAL: Final = "JOBD_TIMEOUT_IS_FINAL"  # set if a timeout would end the job
TIMED_OUT: Final = "timed-out"  # a file beside $JOBD_OUTPUT that appears before such a timeout
REPLAY: Final = "replay"  # the reason of an attempt that didn't repeat those calls
WARNING: Final = "warning: "  # begins a note in the log of a job


def suspension(number: int) -> str:
    """Return the reason for exiting to await a call. In a detail, digits may be masked."""
    return f"awaits_{number}"


SUSPENSIONS: Final = {suspension(number): number for number in range(1, DURABLE_CALLS + 1)}


class DurableAttempt(Hashable, Protocol):
    """An attempt of a durable function, which has `made` some calls so far."""

    job_id: str
    n: int
    recorded: int
    made: int
    repeated: list[str]  # the steps and methods that it has called directly
    await_children: Callable[[], None]  # the client library sets it at the first call

    def check_caller(self) -> None:
        """Raise TypeError in any thread or process but the function's own."""

    def warn_of_repeat(self, name: str, remedy: str) -> None:
        """Report once that a call isn't recorded."""

    def masked(self, text: str) -> str:
        """Return a text without the job's secrets."""

    def suspend(self, number: int) -> NoReturn:
        """End the process, so that the function runs again once a call is over."""

    def fail(self, detail: str) -> NoReturn:
        """Fail the attempt in a way that the function can't catch."""

    def diverge(self, difference: str) -> NoReturn:
        """Fail the job, because the function hasn't repeated its calls."""


class _Running:
    attempt: DurableAttempt | None = None  # while this process runs a durable function


running: Final = _Running()


def refuse(feature: str, remedy: str) -> NoReturn:
    """Raise TypeError for a feature whose outcome could differ on a replay."""
    raise TypeError(f"a durable function can't use {feature}, which depends on timing; {remedy}")


def repeat_warning(names: list[str]) -> str:
    """Return the warning for a job whose function has called some steps directly."""
    calls = ", ".join(f"{name}()" for name in names)
    return f"{WARNING}these direct calls run again on every replay: {calls}; use children or steps"
