"""The form of the reasons in an explanation, and the phrases that several of them share."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Any

from actors.core.job.display.display_name import named
from actors.core.job.files.checkpoint_wait import unsaved_notice
from actors.core.store.view import View
from actors.model.job import Job, Task

Obstacles = tuple[list[dict[str, Any]], list[dict[str, Any]]]  # reasons, and what each node lacks


def new_reason(code: str, message: str, **data: Any) -> dict[str, Any]:
    """Return a reason with a code for programs, a message for people, and further facts."""
    return {"code": code, "message": message, **data}


def unsaved_reasons(record: Job | Task) -> Iterable[dict[str, Any]]:
    """Yield the warning about work that was interrupted without a save, if there is one."""
    if notice := unsaved_notice(record):
        yield new_reason("unsaved", notice.message)


def removal_advice(node: str) -> str:
    """Return the end of a message about a wait for an absent node."""
    return f"; if the node is gone for good, `jobctl cluster remove {node}` ends the wait"


def job_names(view: View, jobs: Sequence[str]) -> str:
    """Name the first three jobs, and count their namesakes and the rest."""
    names = list(dict.fromkeys(named(view, job_id) for job_id in jobs[:3]))
    if rest := len(jobs) - len(names):
        names.append(f"{rest} more")
    *first, last = names or ["none"]
    return f"{', '.join(first)} and {last}" if first else last
