"""Identify the function that a job calls, whatever the job's name and however it was submitted."""

from __future__ import annotations

from typing import Final

from actors.core.python.app_name import APP
from actors.core.python.variables import REMOTE_MODULE
from actors.model.spec import JobSpec

DJANGO_ENTRY: Final = "run_django_task"


def function_of(spec: JobSpec) -> str:
    """Return a name that all calls of a function share, or "" if the job is no call on a node."""
    if spec.type != "python" or spec.server is not None or spec.placement.pool is not None:
        return ""
    if spec.app_call is not None:
        return f"{spec.app_call.app}:{spec.app_call.function}"
    function = spec.backend.get("function")
    if function == DJANGO_ENTRY or spec.backend.get("module") == REMOTE_MODULE:
        function = spec.name  # these entries run any code, and each job is named after its code
    return f"{spec.labels.get(APP) or spec.backend.get('module')}:{function}"


def caller_of(spec: JobSpec) -> str:
    """Return the name under which a job leaves room for the calls that it awaits, or "".

    A script has slots of its own, so it can only be in their way if it reserves something.
    """
    if spec.type == "js" and (spec.concurrency or spec.resources.kinds):
        return f"js/{spec.backend.get('module') or spec.name}:{spec.backend.get('function') or ''}"
    return function_of(spec)
