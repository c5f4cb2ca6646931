"""Read env files, and replace a spec's `env_file` with variables. Nothing is interpolated."""

from __future__ import annotations

import io
import os
from collections.abc import Callable, Iterable, Mapping
from functools import cache, partial
from pathlib import Path
from typing import Any, NamedTuple

from actors.core.python.connection import left_out_notice, names_to_leave_out
from actors.core.text.decoding import decoded
from actors.errors import InvalidInput
from actors.limits import SPEC_FILE_BYTES
from actors.model.notice import Notice
from jobd.files.local_paths import env_files_of, map_jobs
from jobd.notices import ignoring


class EnvFile(NamedTuple):
    """An env file's path as the user wrote it, and its variables."""

    path: str
    variables: dict[str, str]


def read_env_file(file: Path) -> dict[str, str]:
    """Return a file's variables. Raises InvalidInput, which never quotes the file's contents."""
    from dotenv.parser import parse_stream  # most commands never need it

    variables = {}
    for name, value, original, is_invalid in parse_stream(io.StringIO(_text(file), newline=None)):
        if name and name.isascii() and name.isidentifier() and value is not None:
            variables[name] = value
        elif name or is_invalid:
            blank = original.string.removesuffix(original.string.lstrip())
            line = original.line + blank.count("\n")
            raise InvalidInput(
                f"{file}:{line}: expected NAME=VALUE",
                remedy="Use letters, digits and _ in the name, add a value, and close any quotes.",
            )
    return variables


def _text(file: Path) -> str:
    try:
        with file.open("rb") as opened:
            data = opened.read(SPEC_FILE_BYTES + 1)
    except (OSError, ValueError) as error:
        raise InvalidInput(
            f"the env file {file} can't be read: {getattr(error, 'strerror', error)}",
        ) from None
    if len(data) > SPEC_FILE_BYTES:
        raise InvalidInput(
            f"the env file {file} is larger than {SPEC_FILE_BYTES} bytes (SPEC_FILE_BYTES)",
            remedy="Send large values in `files`.",
        )
    try:
        return decoded(data)
    except UnicodeDecodeError as error:
        raise InvalidInput(
            f"{file} has an invalid character at byte {error.start}", remedy="Save it as UTF-8."
        ) from None


def read_env_files(paths: Iterable[str], start: Path) -> tuple[EnvFile, ...]:
    """Read the files at paths that may begin at a folder. Raises InvalidInput."""
    return tuple(
        EnvFile(path, read_env_file(start / os.path.expanduser(path)))  # noqa: PTH111 - Path's may raise
        for path in paths
    )


def plain_variables(
    files: Iterable[EnvFile], job: dict[str, Any], warn: Callable[[Notice], object]
) -> dict[str, str]:
    """Return the variables that a job gets from files, and warn of those that are left out."""
    variables: dict[str, str] = {}
    for path, in_file in files:
        if left_out := _left_out(in_file, job):
            warn(left_out_notice(left_out, path))
        variables |= {name: value for name, value in in_file.items() if name not in left_out}
    return variables


def _left_out(in_file: Iterable[str], job: dict[str, Any]) -> list[str]:
    """Return the variables that would replace an attempt's node or token. A pool has neither."""
    own, placement = (_mapping(job.get(key)) for key in ("environment", "placement"))
    names = names_to_leave_out(in_file, (name for name in own if own[name] is not None))
    if not names or placement.get("pool"):
        return []
    from actors.core.spec.job_types import JOB_TYPES  # it is slow to load

    job_type = JOB_TYPES.get(str(job.get("type")))
    return names if job_type and job_type.has_token else []


def _mapping(value: Any) -> Mapping[str, Any]:
    """The node reports a malformed key."""
    return value if isinstance(value, Mapping) else {}


def with_env_files(spec: Any, start: Path, warn: Callable[[Notice], object]) -> Any:
    """Return a spec with the variables of its env files in `environment`. Raises InvalidInput."""
    is_pipeline = isinstance(spec, dict) and isinstance(spec.get("jobs"), dict)
    read = cache(partial(read_env_files, start=start))

    def change(level: dict[str, Any], job: dict[str, Any]) -> dict[str, Any]:
        """`level` is the job itself, or the part of a step that it or its defaults set."""
        if not (paths := env_files_of(level)):
            return level
        if not isinstance(own := level.get("environment") or {}, dict):
            raise InvalidInput("with env_file, environment must be a mapping of names to values")
        with ignoring(job):
            variables = plain_variables(read(paths), job, warn)
        if is_pipeline:
            from actors.core.dag.template import without_templates

            variables = {name: without_templates(value) for name, value in variables.items()}
        rest = {key: item for key, item in level.items() if key != "env_file"}
        return rest | {"environment": variables | own}

    if is_pipeline and "defaults" in spec:
        from actors.core.pipeline_spec.defaults import with_valid_defaults

        spec = with_valid_defaults(spec, change)
    return map_jobs(spec, lambda job: change(job, job))
