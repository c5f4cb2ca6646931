"""Send copies of a container's relative volumes, for a job that won't run on this machine.

The files that the job writes in a writable copy are artifacts. Each is named by the path that it
would have had on this machine, so that a download into your current folder puts it there.
"""

from __future__ import annotations

import os
import shlex
from collections.abc import Collection
from pathlib import Path, PurePosixPath
from typing import Any, Final

from actors.core.files.layout import CONTAINER_WORK
from actors.core.supervisor.volume import volumes_of
from actors.model.job_files import CHANGES_SCHEMA
from jobd.cli.base.failure import INVALID_SPEC, Failure
from jobd.cli.base.output import note

_WORK: Final = PurePosixPath("/", CONTAINER_WORK)


def with_volumes_as_files(
    spec: dict[str, Any],
    relative: Collection[str],
    start: Path,
    *,
    is_resume: bool,
    level: int | None,
) -> dict[str, Any]:
    """Return a spec in which the volumes at these JSON paths are `files`. Raises Failure."""
    volumes: list[dict[str, Any]] = []
    copied: list[dict[str, Any]] = []
    for i, volume in enumerate(volumes_of(spec)):
        (copied if f"$.volumes[{i}].source" in relative else volumes).append(volume)
    files = [{"source": each["source"], "target": each.get("target")} for each in copied]
    others = [each for each in spec.get("files") or () if not _is_earlier_copy(each, files)]
    if not (others or is_resume):  # or else its folder has files, and the node only warns
        _check_resumable(spec, copied)
    spec = spec | {"volumes": volumes, "files": [*files, *others]}
    writable = [each for each in copied if not each.get("read_only") and each.get("target")]
    if not writable:
        return spec
    if level and level < CHANGES_SCHEMA:
        sources = ", ".join(each["source"] for each in writable)
        note(
            f"jobctl: changes to {sources} won't come back until all nodes are upgraded; "
            "name results with --get"
        )
        return spec
    homes: dict[str, str] = {}
    for volume in writable:
        homes |= homes_of(start / volume["source"], _WORK / _target(volume), Path.cwd())
    return spec | {"artifacts": _with_changes(spec.get("artifacts"), homes)}


def homes_of(source: Path, target: PurePosixPath, here: Path) -> dict[str, str]:
    """Return where a download into `here` puts the changes to a copy, by paths in the container."""
    source = Path(os.path.normpath(source))
    if source.is_relative_to(here):
        return {str(target): source.relative_to(here).as_posix()}
    homes = {str(target): f"{source.name}.from-job"}  # a download never leaves its folder
    if here.is_relative_to(source):
        homes[str(target.joinpath(*here.relative_to(source).parts))] = "."
    return homes


def _with_changes(artifacts: Any, homes: dict[str, str]) -> Any:
    """Return `artifacts` with these changes, which replace those that a resume has inherited."""
    if not isinstance(artifacts, dict):
        artifacts = {"paths": artifacts or []}
    earlier = artifacts.get("changes") or []
    if not isinstance(earlier, list):
        return artifacts  # for the node to refuse
    kept = [each for each in earlier if not (isinstance(each, dict) and each.get("path") in homes)]
    return artifacts | {"changes": kept + [{"path": path, "to": to} for path, to in homes.items()]}


def _check_resumable(spec: dict[str, Any], copied: list[dict[str, Any]]) -> None:
    """Refuse now what the node would refuse only at the job's turn. Raises Failure."""
    checkpoint, cwd = spec.get("checkpoint"), PurePosixPath(str(spec.get("cwd")))
    is_resumable = spec.get("workspace") or (
        isinstance(checkpoint, dict) and checkpoint.get("folder")
    )
    if not is_resumable or (spec.get("placement") or {}).get("pool") or _WORK.is_relative_to(cwd):
        return
    if any(_target(each).is_relative_to(_WORK) for each in copied):
        return
    if any(_target(each) in cwd.parents for each in volumes_of(spec) if each not in copied):
        return
    if source := next((each["source"] for each in copied if _target(each) == cwd), None):
        raise Failure(
            f"a resumable job can't start in a copy of {source} at {cwd}, because each attempt "
            "would replace those files",
            remedy=f"Use {_WORK} instead of {cwd}, as in "
            f"`-v {shlex.quote(f'{source}:{_WORK}')} -w {_WORK}`.",
            exit_code=INVALID_SPEC,
        )


def _target(volume: dict[str, Any]) -> PurePosixPath:
    return PurePosixPath(str(volume.get("target")))


def _is_earlier_copy(entry: Any, files: list[dict[str, Any]]) -> bool:
    """Return whether a resume has inherited an entry that one of these files replaces."""
    return isinstance(entry, dict) and {k: v for k, v in entry.items() if k != "set"} in files
