"""Send copies of a container's relative volumes, for a job that won't run on this machine.

A download writes an absolute path under its last name, in your current folder. The advice here
names only paths for which that is what you would expect.
"""

from __future__ import annotations

import os
import shlex
from collections.abc import Collection
from pathlib import Path, PurePosixPath
from typing import Any, Final

from actors.core.files.layout import CONTAINER_WORK
from actors.core.supervisor.volume import volumes_of
from jobd.cli.base.failure import INVALID_SPEC, Failure
from jobd.cli.base.output import note

_WORK: Final = PurePosixPath("/", CONTAINER_WORK)


def with_volumes_as_files(
    spec: dict[str, Any], relative: Collection[str], start: Path, *, is_resume: bool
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
    for volume in copied:
        source, target = volume["source"], volume.get("target")
        text = f"the job won't run on this machine, so it gets a copy of {source} at {target}"
        if isinstance(target, str) and not (volume.get("read_only") or spec.get("artifacts")):
            text += f"; {download_advice(start / source, target, Path.cwd())}"
        note(f"jobctl: {text}")
    return spec | {"volumes": volumes, "files": [*files, *others]}


def download_advice(source: Path, target: str, here: Path) -> str:
    """Say how to get a job's changes to its copy of `source`, if you download them `here`."""
    source, copy = Path(os.path.normpath(source)), PurePosixPath(target)
    if here.is_relative_to(source):  # the whole copy would arrive inside its own source
        example = copy.joinpath(*here.relative_to(source).parts, "model")
        return f"name the results that you want, as in {_get(example)} for ./model"
    if here / copy.name == source:
        return f"{_get(copy)} brings its changes back"
    return f"yours won't change, but {_get(copy)} downloads the copy to ./{copy.name}"


def _get(path: PurePosixPath) -> str:
    return f"`--get {shlex.quote(str(path))}`"


def _check_resumable(spec: dict[str, Any], copied: list[dict[str, Any]]) -> None:
    """Refuse now what the node would refuse only at the job's turn. Raises Failure."""
    checkpoint, cwd = spec.get("checkpoint"), PurePosixPath(str(spec.get("cwd")))
    is_resumable = isinstance(checkpoint, dict) and checkpoint.get("folder")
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
