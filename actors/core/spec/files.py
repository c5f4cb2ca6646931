"""The spec keys `files` and `artifacts`.

The parser accepts paths of the client's machine and names of steps, so that a spec can be validated
as its author wrote it. A node refuses both (`actors/core/job/files/file_sets.py`).
"""

from __future__ import annotations

from pathlib import PurePosixPath
from typing import Any, Final

from actors.core.python.variables import ARGUMENT_FILES, OWN_PACKAGE
from actors.core.security.git_url import parse_git_url
from actors.core.security.url_policy import parse_url
from actors.core.spec.job_types import JobType
from actors.core.spec.kinds import (
    BOOLEAN,
    DIGEST,
    LINE,
    Field,
    Kind,
    durations,
    either,
    integer,
    list_of,
    record,
    text,
)
from actors.core.spec.problems import Path, Problems
from actors.core.spec.upload_folders import upload_of
from actors.core.text.artifact_paths import as_collected, first_collision
from actors.core.text.object_url import ObjectUrl, is_object_url
from actors.core.text.script_files import WAYS_TO_A_FILE
from actors.errors import InvalidInput
from actors.limits import ARTIFACT_PATTERNS, FILE_SOURCES, TASKS
from actors.model.ids import ID_RE, NAME_RE
from actors.model.job_files import KEEP_MS, Artifacts, Changes, FileSource, Upload

_PATH_CHARS: Final = 256
_NO_PARENT: Final = r"(?!(.*/)?\.\.(/|$))"
_RELATIVE: Final = text(
    rf"{_NO_PARENT}[^/].*", "a path inside the working directory, without `..`", most=_PATH_CHARS
)
_ANY_PATH: Final = text(rf"{_NO_PARENT}.+", "a path without `..`", most=_PATH_CHARS)
_SOURCE: Final = {
    "source": Field("source", LINE, "a file or folder on your machine, which the client sends"),
    "set": Field("set", DIGEST, "the digest of a file set that was uploaded"),
    "step": Field("step", LINE, "in a pipeline, a step whose artifacts to use; implies `needs`"),
    "job": Field("job", text(ID_RE.pattern, "a job's id"), "a job whose artifacts to use"),
    "task": Field("task", integer(0, TASKS - 1), "the task of that job or step", "every task"),
    "artifact": Field(
        "artifact", _RELATIVE, "the file or folder to take from those artifacts", "all"
    ),
    "url": Field(
        "url", LINE, "an HTTP or HTTPS URL of a file, or an s3:// URL of a file or folder"
    ),
    "sha256": Field("sha256", DIGEST, "the digest that the downloaded file must have"),
    "dataset": Field(
        "dataset",
        text(NAME_RE.pattern, "the name of a dataset"),
        "a dataset, which the job can only read; its default target is its name",
    ),
    "copy": Field(
        "copy", BOOLEAN, "give the job a copy of the dataset that it may change", "false"
    ),
    "git": Field("git", LINE, "the HTTP, HTTPS or SSH URL of a Git repository"),
    "ref": Field(
        "ref",
        text(r"[^-+\s:*?^~][^\s:*?^~]*", "a branch, a tag or a commit", most=_PATH_CHARS),
        "a branch, a tag or a full commit hash, which is resolved once for each job or run",
        "the default branch",
    ),
    "secret": Field(
        "secret",
        text(NAME_RE.pattern, "the name of a secret"),
        "a secret, as a file that is deleted when the attempt ends; its default target is its name",
    ),
    "target": Field(
        "target",
        _ANY_PATH,
        "where to put the files in the working directory; in a container, also an absolute path",
        "their own path",
    ),
}
# The keys that say where files come from, each with the other keys that it can have.
_ORIGINS: Final = {
    "set": ("source",),
    "source": (),
    "step": ("task", "artifact"),
    "job": ("task", "artifact"),
    "url": ("sha256",),
    "dataset": ("copy",),
    "git": ("ref",),
    "secret": (),
}


def _source() -> Kind:
    mapping = record(_SOURCE, FileSource)

    def read_path(value: Any, path: Path, problems: Problems) -> FileSource | None:
        given = LINE.read(value, path, problems)
        return None if given is None else FileSource(source=given)

    def read_mapping(value: Any, path: Path, problems: Problems) -> Any:
        source = mapping.read(value, path, problems)
        given = [key for key in _SOURCE if value.get(key) is not None]
        _check_origin(given, path, problems)
        if source.url:
            _check_url(source.url, "sha256" in given, path, problems)
        if source.git:
            _check_git(source.git, path, problems)
        return source

    return either(
        "a path or a mapping",
        {str: Kind(LINE.schema, read_path), dict: Kind(mapping.schema, read_mapping)},
    )


def _check_origin(given: list[str], path: Path, problems: Problems) -> None:
    origin = next((key for key in _ORIGINS if key in given), None)
    if origin is None:
        problems.add(
            path,
            "say where the files come from, with source, set, step, job, url, dataset, git "
            "or secret",
        )
        return
    for key in given:
        if key not in (origin, "target", *_ORIGINS[origin]):
            problems.add((*path, key), f"{key} can't be combined with {origin}")


def _check_url(url: str, has_sha256: bool, path: Path, problems: Problems) -> None:
    try:
        if not is_object_url(url):
            if not has_sha256:
                problems.add((*path, "sha256"), "sha256 is missing; `sha256sum FILE` prints it")
            parse_url(url)
        elif ObjectUrl.parse(url).is_folder and has_sha256:
            problems.add((*path, "sha256"), "sha256 is for one file, but this URL names a folder")
    except InvalidInput as error:
        problems.add((*path, "url"), error.message)


def _check_git(url: str, path: Path, problems: Problems) -> None:
    try:
        parse_git_url(url)
    except InvalidInput as error:
        problems.add((*path, "git"), error.message)


def _read_destination(value: Any, path: Path, problems: Problems) -> str | None:
    url: str | None = LINE.read(value, path, problems)
    try:
        if url is not None and not ObjectUrl.parse(url).is_folder:
            problems.add(path, f"to names a folder, so it must end with a slash: {url}/")
    except InvalidInput as error:
        problems.add(path, error.message)
    return url


_UPLOAD: Final = {
    "path": Field("path", _ANY_PATH, "a file, folder or glob pattern, as in `artifacts`"),
    "to": Field(
        "to",
        Kind(LINE.schema, _read_destination),
        "an s3:// folder that also gets these files if the attempt succeeds; it may contain "
        "`$JOBD_DATE` and `$JOBD_JOB_ID`",
    ),
}
_PATTERN: Final = either(
    "a path, or {path, to}", {str: _ANY_PATH, dict: record(_UPLOAD, upload_of, ("path", "to"))}
)
_PATTERNS: Final = list_of(_PATTERN, 1, ARTIFACT_PATTERNS)
_CHANGES: Final = {
    "path": Field(
        "path",
        text(rf"{_NO_PARENT}/.*[^/.].*", "an absolute path without `..`", most=_PATH_CHARS),
        "a file or folder in the container",
    ),
    "to": Field("to", _RELATIVE, "its path in a download"),
}
_ARTIFACTS: Final = {
    "paths": Field(
        "paths",
        list_of(_PATTERN, most=ARTIFACT_PATTERNS),
        "files, folders or glob patterns in the working directory; in a container, also absolute",
    ),
    "changes": Field(
        "changes",
        list_of(record(_CHANGES, Changes, ("path", "to")), most=FILE_SOURCES),
        "the paths in a container whose new and changed files are artifacts too; `jobctl` adds "
        "one for each writable relative volume",
        "[]",
    ),
    **durations(
        "keep",
        "keep_ms",
        "how long the artifacts are kept; unless you set it, they then stay while there is room",
        default="7d",
    ),
}


def _artifacts(
    paths: tuple[str | Upload | None, ...],
    keep_ms: int | None = None,
    changes: tuple[Changes, ...] = (),
) -> Artifacts:
    """Return the normal form, which has each pattern once, and the uploads in the same order."""
    patterns = dict.fromkeys(each.path if isinstance(each, Upload) else each for each in paths)
    uploads = [each for each in dict.fromkeys(paths) if isinstance(each, Upload)]
    ordered = (upload for pattern in patterns for upload in uploads if upload.path == pattern)
    return Artifacts(
        tuple(filter(None, patterns)),
        KEEP_MS if keep_ms is None else keep_ms,
        tuple(ordered),
        keeps_a_week=keep_ms == KEEP_MS,
        changes=changes,
    )


_MAPPING: Final = record(_ARTIFACTS, _artifacts, ("paths",))


def _read_mapping(value: Any, path: Path, problems: Problems) -> Any:
    if value.get("paths") == [] and not value.get("changes"):
        return _read_patterns([], (*path, "paths"), problems)  # which refuses that
    return _MAPPING.read(value, path, problems)


def _read_patterns(value: Any, path: Path, problems: Problems) -> Artifacts | None:
    paths = _PATTERNS.read(value, path, problems)
    return None if paths is None else _artifacts(paths)


FILES: Final[dict[str, Field]] = {
    "files": Field(
        "files",
        list_of(_source(), most=FILE_SOURCES),
        "files to put into the working directory before the job starts",
        "[]",
    ),
    "artifacts": Field(
        "artifacts",
        either(
            "a list of paths, or {paths, keep}",
            {
                list: Kind(_PATTERNS.schema, _read_patterns),
                dict: Kind(_MAPPING.schema, _read_mapping),
            },
        ),
        "files to keep from the working directory when an attempt ends, even if it failed",
        "none",
    ),
}


def takes_files(job_type: JobType[Any, Any], cwd: object) -> bool:
    """Return whether a job gets a working directory of its own, in which JobD may put files."""
    return job_type.files == "container" or (job_type.files == "directory" and cwd is None)


def check_files(values: dict[str, Any], job_type: JobType[Any, Any], problems: Problems) -> None:
    """Refuse `files` and `artifacts` where the job has no place for them."""
    if values.get("files"):
        values["files"] = tuple(
            each for each in values["files"] if not _is_dispensable(each, values.get("cwd"))
        )
    if job_type.files in ("", "modules"):
        refused = {"artifacts"} if job_type.files else FILES.keys()
        for key in refused & values.keys():
            problem = f"a job of type {job_type.name} has no working directory, so no {key}"
            if job_type.files == "modules":
                problem += f"; {WAYS_TO_A_FILE}"
            problems.add((key,), problem)
    elif any(map(_needs_folder, values.get("files", ()))) and not takes_files(
        job_type, values.get("cwd")
    ):
        problems.add(
            ("files",),
            "files can't be combined with cwd, because JobD never writes into an existing "
            "directory; leave out cwd",
        )
    for i, source in enumerate(values.get("files", ())):
        if source is not None and source.target[:1] == "/" and job_type.files != "container":
            problems.add(
                ("files", i, "target"),
                "only a container can have an absolute target; give a path inside the working "
                "directory",
            )
    _check_datasets_and_secrets(values, job_type, problems)
    if values.get("artifacts") and (problem := _absolute_artifact_problem(values, job_type)):
        problems.add(("artifacts",), problem)


def _absolute_artifact_problem(values: dict[str, Any], job_type: JobType[Any, Any]) -> str:
    artifacts: Artifacts = values["artifacts"]
    if not artifacts.has_absolute_paths and not artifacts.changes:
        return ""
    if job_type.files != "container":
        return (
            "only a container can have an absolute artifact; give a path inside the working "
            "directory"
        )
    if not all(map(as_collected, artifacts.paths)):
        return "an artifact can't be the whole container; name a folder, such as /app/model"
    if collision := first_collision(artifacts.paths):
        first, second = collision
        return (
            f"{first} and {second} would arrive as {as_collected(first)} and "
            f"{as_collected(second)}, which may collide; leave one out, or name a folder above it"
        )
    return ""


def _needs_folder(source: FileSource | None) -> bool:
    return source is None or source.target != ARGUMENT_FILES


def _is_dispensable(source: FileSource | None, cwd: str | None) -> bool:
    """Return whether this is a function's own package, which nobody asked for, and can't arrive."""
    if source is None or not source.source or not source.target.startswith(f"{OWN_PACKAGE}/"):
        return False
    return cwd is not None or not source.set


def _check_datasets_and_secrets(
    values: dict[str, Any], job_type: JobType[Any, Any], problems: Problems
) -> None:
    sources = {i: each for i, each in enumerate(values.get("files", ())) if each is not None}
    folders = {i: PurePosixPath(each.folder) for i, each in sources.items() if each.folder}
    for i, source in sources.items():
        if source.secret and job_type.files == "modules":
            problem = "JavaScript jobs can't get a secret as a file; put it in `environment`"
            problems.add(("files", i), problem)
        if not source.dataset:
            continue
        if job_type.files == "modules":
            problem = f"a job of type {job_type.name} can't read files, so it can't use a dataset"
        elif job_type.files == "container" and source.copy:
            problem = "a container can't use copy; let its command copy the files that it changes"
        elif job_type.name == "wasm" and not source.copy:
            problem = "a WebAssembly job sees only its own directory, so it needs `copy: true`"
        elif not folders[i].name:
            problem = "a dataset needs a folder of its own as its target, such as `data`"
        elif any(j != i and other.is_relative_to(folders[i]) for j, other in folders.items()):
            problem = f"another entry has its target in {source.folder}, which this dataset fills"
        else:
            continue
        problems.add(("files", i), problem)
