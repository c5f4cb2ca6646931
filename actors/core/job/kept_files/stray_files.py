"""Name the stray files that a job has written to the path of an earlier run's folder."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from actors.core.job.kept_files.artifacts import has_own_folder, runs_apart
from actors.core.text.named_paths import named_paths
from actors.model import keys
from actors.model.notice import Notice
from actors.model.spec import JobSpec


def may_leave_strays(spec: JobSpec) -> bool:
    """Return whether a job works with sent files, and may write to its node's other folders."""
    is_confined = spec.is_isolated or spec.user is not None or runs_apart(spec)
    return bool(spec.files) and has_own_folder(spec) and not is_confined


def place_of(attempt: str) -> str:
    """Return the directory that gets an attempt's stray files, in its working directory."""
    job_id, _, n = keys.attempt_parts(attempt)
    return f"stray-{job_id}-{n}"


def stray_notice(attempt: str, spec: JobSpec, strays: Mapping[str, Sequence[str]]) -> Notice:
    """Return the notice about stray files, given their paths by the name of the earlier folder."""
    job_id, index, _ = keys.attempt_parts(attempt)
    earlier_id = keys.attempt_parts(min(strays))[0]
    task = f" --task {index}" if spec.fanned_out else ""
    cure = "reset the path that a program has stored"
    if spec.workspace is None:
        cure += ", and use --workspace, which keeps one path"
    return Notice(
        "written_to_old_path",
        f"the job wrote {named_paths([path for paths in strays.values() for path in paths])} to "
        f"the former path of job {earlier_id}, so its artifacts lack these files",
        f"{cure}; to get the files, run "
        f"`jobctl job download {job_id}{task} --folder {place_of(attempt)}`",
    )
