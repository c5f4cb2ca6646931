"""The `retry` and `timeout` of a step that runs a pipeline. They are read as those of a job.

Each attempt is a sub-run of its own, which begins at its first step and times itself out.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from actors.core.spec.form import COMMON

POLICY_KEYS: Final = frozenset(
    key for key, field in COMMON.items() if field.target in ("retry", "timeout_ms")
)


def policy_as_job(step: Mapping[str, Any]) -> dict[str, Any]:
    """Return a job that has only a step's `retry` and `timeout`, in whichever spelling."""
    policy = {key: item for key, item in step.items() if key in POLICY_KEYS}
    return {"name": "step", "type": "command", "cmd": "true", **policy}
