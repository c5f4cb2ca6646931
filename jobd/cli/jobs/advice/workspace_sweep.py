"""Refuse a sweep in a workspace, with the line that runs it in fresh folders."""

from __future__ import annotations

from pathlib import Path
from typing import Final

from jobd.cli.base.ending import jobctl_line
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.jobs.advice.typed_line import TypedLine
from jobd.files.local_workspace import LocalWorkspace

_PREPARED: Final = "prepared"  # the job whose artifacts are the data


def sweep_refusal(typed: TypedLine, folder: str, *, is_in_file: bool) -> Failure:
    """Return the error. Only the user can tell the workspace's data from its checkpoints."""
    flags = ["--resumable", "--project", folder]
    if is_in_file:
        flags += ["--set", "workspace=null"]
    fresh = typed.without("--workspace").without("--project")
    remedy = f"To give each job a fresh folder, run `{fresh.with_flags(*flags)}`."
    if LocalWorkspace(Path(folder).expanduser()).mark():
        keep_data = ("--name", _PREPARED, "--set", "artifacts=[DATA]", "--", "true")
        collecting = jobctl_line("run", "--workspace", folder, *keep_data)
        sweeping = fresh.with_flags(*flags, "--from-job", _PREPARED)
        remedy += (
            " If the jobs need data that you have prepared in the workspace, replace DATA with its "
            f"path in `{collecting} && {sweeping}`."
        )
    return Failure(
        "the jobs of a sweep can't share a workspace, because they would resume from each other's "
        "checkpoints",
        remedy=remedy,
        exit_code=USAGE,
    )
