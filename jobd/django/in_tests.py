"""Keep the tasks of a project's tests in their process, because workers use the live database."""

from __future__ import annotations

import sys
import uuid
from collections.abc import Callable
from typing import Any, Final

from actors.core.python.inlined import inlined
from jobd.django.task_call import ready_result
from jobd.django.transactions import after_commits, uncommitted
from jobd.functions.function import JobFunction

test_results: Final[dict[str, Any]] = {}


def is_testing() -> bool:
    """Return whether an `inline` block, Django's test environment or `testserver` is active."""
    # The public sign, `mail.outbox`, also appears when a live site keeps its mail in memory.
    state = getattr(sys.modules.get("django.test.utils"), "_TestState", None)
    has_test_database = hasattr(state, "saved_data") or sys.argv[1:2] == ["testserver"]
    return inlined.cluster is not None or has_test_database


def run_in_test(
    function: JobFunction[..., Any, Any],
    task: Any,
    call: dict[str, Any],
    announce: Callable[[Any], None],
) -> Any:
    """Return a task's result. A task for later, which may enqueue itself, runs only in `inline`."""
    from jobd.django.results import take_inline_result
    from jobd.testing.inline_cluster import InlineCluster

    result, cluster = ready_result(task, call, uuid.uuid4().hex), inlined.cluster
    test_results[result.id] = result

    def run() -> None:
        if cluster is not None or "trigger" not in function._keys:
            named = call | {"id": result.id}
            take_inline_result(result, (cluster or InlineCluster()).submit(function, (), named))
        announce(result)

    after_commits(uncommitted(), run)
    return result
