"""The key `volumes` of commands and Python jobs."""

from __future__ import annotations

from pathlib import PurePosixPath
from typing import Any, Final

from actors.core.spec.job_types.job_type import Values
from actors.core.spec.kinds import Field, Kind, either, list_of, record, text
from actors.core.spec.problems import Path, Problems
from actors.core.supervisor.volume import volume_of
from actors.limits import FILE_SOURCES

_NAME: Final = text(
    r"[A-Za-z0-9][A-Za-z0-9_.-]*",
    "a volume's name (only a container can mount a path; a command can use its node's absolute "
    "paths directly)",
    most=128,
)
_TARGET: Final = text(
    r"(?!(.*/)?\.\.(/|$))(?![./]*$)[^/].*",
    "a folder inside the working directory, such as data (only a container has other targets)",
    most=256,
)
_FIELDS: Final = {
    "source": Field("source", _NAME, "the volume's name"),
    "target": Field("target", _TARGET, "its path in the working directory"),
}
_MAPPING: Final = record(_FIELDS, dict, ("source", "target"))
_TEXT: Final = text(r"[^:]+:[^:]+", "NAME:FOLDER without options, such as cifar:data")


def _read_text(value: Any, path: Path, problems: Problems) -> Any:
    if _TEXT.read(value, path, problems) is None:
        return None
    return _MAPPING.read(volume_of(value), path, problems)


_VOLUME: Final = either(
    "{source, target}, or text such as cifar:data",
    {dict: _MAPPING, str: Kind(_TEXT.schema, _read_text)},
)
VOLUMES: Final = Field(
    "volumes",
    list_of(_VOLUME, most=FILE_SOURCES),
    "folders that last on the job's node: {source, target}, or `NAME:FOLDER`",
    "[]",
)


def take_volumes(values: Values, problems: Problems) -> None:
    """Normalize the targets of volumes, and refuse a target that the job uses otherwise."""
    volumes = values["backend"].pop("volumes", None)
    if not volumes or not problems.clean("volumes", "files", "artifacts"):
        return
    if values.get("cwd"):
        problems.add(("volumes",), "volumes can't be combined with cwd, which lasts anyway")
    targets = [PurePosixPath(volume["target"]) for volume in volumes]
    for index, target in enumerate(targets):
        volumes[index]["target"] = str(target)
        if problem := _conflict(target, targets[:index], values):
            problems.add(("volumes", index), problem)
    values["backend"]["volumes"] = volumes


def _conflict(target: PurePosixPath, earlier: list[PurePosixPath], values: Values) -> str:
    sources = values.get("files", ())
    datasets = [PurePosixPath(source.folder) for source in sources if source.dataset]
    secrets = [PurePosixPath(source.secret_path) for source in sources if source.secret]
    for other in (*earlier, *datasets, *secrets):
        if other.is_relative_to(target) or target.is_relative_to(other):
            return f"{target} overlaps with the volume, dataset or secret at {other}; move either"
    artifacts = values.get("artifacts")
    for pattern in artifacts.paths if artifacts else ():
        if PurePosixPath(pattern).is_relative_to(target):
            return f"the artifact {pattern} can't be collected from a volume; write it elsewhere"
    return ""
