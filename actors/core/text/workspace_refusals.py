"""Say which jobs can't have a `workspace`. Clients ask too, as nodes do."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

FRESH_FOLDER: Final = "to give each job a fresh folder, use `project` (--project) instead"
_FRESH_CONTAINER: Final = "to give each job a fresh folder, use `files` (--send) or `build` alone"
OTHER_TYPE: Final = "only a command or a container can use a workspace"
NOT_IN_DEFINITIONS: Final = (
    "only a job that you submit yourself can use a workspace, and no schedule, trigger, saved job, "
    "hook, pipeline or broadcast"
)


def workspace_refusal(job: Mapping[str, Any]) -> str:
    """Return why a job, as it is written, can't run in a workspace, or ""."""
    trigger, checkpoint = job.get("trigger"), _mapping(job, "checkpoint")
    is_once = all(key.startswith(("at", "delay")) for key in _mapping(job, "trigger"))
    if job.get("type") not in ("command", "container"):
        return OTHER_TYPE
    if trigger and not (isinstance(trigger, Mapping) and is_once):
        return NOT_IN_DEFINITIONS
    if job.get("tasks") not in (None, 1):
        return "tasks run at the same time, so they can't share a workspace"
    if job.get("cache"):
        return "a job in a workspace can't have `cache`, because it may read any file there"
    if any(key.startswith("copy_every") for key in checkpoint):
        return "a workspace has no copies, so its jobs can't have `copy_every`"
    if _works_elsewhere(job) or checkpoint.get("folder") is False:
        return "a job in a workspace always works there, so it can't have another folder"
    return ""


def workspace_remedy(job: Mapping[str, Any]) -> str:
    """Return what you can do about a job whose workspace is refused."""
    job_type = job.get("type")
    if job_type not in ("command", "container", "python"):
        return "remove `workspace`"
    return "leave out cwd" if _works_elsewhere(job) else fresh_folder_remedy(job)


def fresh_folder_remedy(job: Mapping[str, Any]) -> str:
    """Return how a job gets its files without a workspace."""
    return _FRESH_CONTAINER if job.get("type") == "container" else FRESH_FOLDER


def _works_elsewhere(job: Mapping[str, Any]) -> bool:
    """A container gets its workspace at its `cwd`."""
    return bool(job.get("cwd")) and job.get("type") != "container"


def _mapping(job: Mapping[str, Any], key: str) -> dict[str, Any]:
    given = job.get(key)
    items = given.items() if isinstance(given, Mapping) else ()
    return {str(name): value for name, value in items if value is not None}
