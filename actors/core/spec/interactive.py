"""Check the rest of an interactive job's spec. Its command runs once, for one client."""

from __future__ import annotations

from actors.core.spec.job_types.job_type import Values
from actors.core.spec.problems import Problems


def check_interactive(written: Values, values: Values, problems: Problems) -> None:
    """Add a problem for each setting that a job with `interactive: true` can't have."""
    if not values.get("interactive"):
        return

    def refuse(what: str, why: str, *path: str) -> None:
        problems.add(path, f"an interactive job does not support {what}: {why}")

    if (trigger := values.get("trigger")) is not None and trigger.defines:
        refuse("this trigger", "nobody would be connected to its jobs", "trigger")
    if (retry := values.get("retry")) is not None and retry.max_attempts > 1:
        refuse("retries", "its input can't be read twice", "retry", "max_attempts")
    if (values.get("tasks") or 1) > 1:
        refuse("tasks", "your input can go to only one task", "tasks")
    if values.get("stdin") == "input":
        refuse("`stdin: input`", "read the file $JOBD_INPUT instead", "stdin")
    if values.get("idle_timeout_ms"):
        key = next(key for key in written if key.startswith("idle_timeout"))
        refuse(key, "its output bypasses the log; use timeout", key)
