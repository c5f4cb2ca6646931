"""Decide whether a job fails because JobD had to stop work that outlived its first process."""

from __future__ import annotations

from typing import Final

from actors.model.spec import JobSpec

UNFINISHED_WORK: Final = "unfinished_work"  # a reason, and its code for `ignore`
_IN_A_SCRIPT: Final = (
    "end the script with `wait`, or stop a server that it started with `&`: write `kill $!`, or "
    "`trap '' TERM; kill 0` if the server has children"
)
_IN_PYTHON: Final = "`wait()` for each process that the code starts, or `terminate()` a server"


def unfinished_work(spec: JobSpec, stopped: str) -> str:
    """Return why a job that exited with 0 has failed, or "". `stopped` names processes."""
    if not stopped or UNFINISHED_WORK in spec.ignore:
        return ""
    remedy = _IN_PYTHON if spec.type == "python" else _IN_A_SCRIPT
    return (
        f"JobD had to stop unfinished work ({stopped}); {remedy}; "
        f"to allow this, add `ignore: [{UNFINISHED_WORK}]`"
    )
