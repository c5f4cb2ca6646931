"""Refuse a sweep in a workspace, with the line that runs it in fresh folders."""

from __future__ import annotations

from typing import Any

from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.jobs.advice.typed_line import TypedLine


def sweep_refusal(
    typed: TypedLine, job: dict[str, Any], folder: str, *, is_in_file: bool
) -> Failure:
    """Return the error. Only the user can tell the workspace's data from its checkpoints."""
    flags = []
    if not job.get("build"):
        flags += ["--send" if job.get("type") == "container" else "--project", folder]
    if is_in_file:
        flags += ["--set", "workspace=null"]
    fresh = typed.without("--workspace", "--project")
    return Failure(
        "the jobs of a sweep can't share a workspace, because they would resume from each other's "
        "checkpoints",
        remedy=f"To give each job a fresh folder, run `{fresh.with_flags(*flags)}`. For data from "
        "the workspace, add --from-job with a run that has this data among its artifacts.",
        exit_code=USAGE,
    )
