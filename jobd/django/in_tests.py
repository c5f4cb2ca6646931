"""Keep the tasks of a project's tests in their process, because workers use the live database."""

from __future__ import annotations

import sys
import uuid
from typing import Any, Final

from actors.core.python.inlined import inlined
from jobd.django.task_call import ready_result
from jobd.functions.function import JobFunction

test_results: Final[dict[str, Any]] = {}


def is_testing() -> bool:
    """Return whether an `inline` block or Django's test environment is active."""
    # The public sign, `mail.outbox`, also appears when a live site keeps its mail in memory.
    state = getattr(sys.modules.get("django.test.utils"), "_TestState", None)
    return inlined.cluster is not None or hasattr(state, "saved_data")


def run_in_test(function: JobFunction[..., Any, Any], task: Any, call: dict[str, Any]) -> Any:
    """Return a task's result. A task for later, which may enqueue itself, runs only in `inline`."""
    from jobd.django.results import inline_result
    from jobd.testing.inline_cluster import InlineCluster

    if inlined.cluster is None and "trigger" in function._keys:
        result = ready_result(task, call, uuid.uuid4().hex)
    else:
        result = inline_result((inlined.cluster or InlineCluster()).submit(function, (), call))
    test_results[result.id] = result
    return result
