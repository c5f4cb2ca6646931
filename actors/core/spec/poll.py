"""The spec key `poll`."""

from __future__ import annotations

from typing import Any, Final

from actors.core.spec.kinds import durations, record
from actors.core.spec.problems import Problems
from actors.limits import POLL_CHECKS
from actors.model.spec import Poll, Trigger

POLL: Final = record(
    {
        **durations("every", "every_ms", "the pause between checks", least_ms=100, default="30s"),
        **durations(
            "timeout", "timeout_ms", "the job fails this long after its first check", default="1h"
        ),
    },
    Poll,
)


def check_poll(values: dict[str, Any], problems: Problems) -> None:
    """Reject too many checks, and jobs whose attempts can't be checks."""
    poll, trigger = values["poll"], values.get("trigger", Trigger())
    if trigger.serve or trigger.stream or values.get("durable") or values.get("interactive"):
        problems.add(("poll",), "poll can't be combined with serve, stream, durable or interactive")
    elif problems.clean("poll") and poll.timeout_ms > POLL_CHECKS * poll.every_ms:
        problems.add(
            ("poll",),
            f"this is more than {POLL_CHECKS} checks (POLL_CHECKS); raise every or lower timeout",
        )
