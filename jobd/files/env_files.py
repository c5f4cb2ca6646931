"""Read env files, and replace a spec's `env_file` with variables. Nothing is interpolated."""

from __future__ import annotations

import codecs
import io
import os
import re
from collections.abc import Callable, Iterable
from functools import cache
from pathlib import Path
from typing import Any, Final

from actors.errors import InvalidInput
from actors.limits import SPEC_FILE_BYTES
from actors.model.notice import Notice
from jobd.files.local_paths import env_files_of, map_jobs
from jobd.files.sizes import some_of

_CREDENTIAL: Final = re.compile(
    r"(PASSWORD|PASSWD|PASSPHRASE|SECRET|TOKEN|_PASS|_KEY)$", re.IGNORECASE
)
_URL_WITH_PASSWORD: Final = re.compile(r"\w+://[^/:@]*:[^/@]+@")


def read_env_file(file: Path) -> dict[str, str]:
    """Return a file's variables. Raises InvalidInput, which never quotes the file's contents."""
    from dotenv.parser import parse_stream  # environments of earlier releases lack it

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
            remedy="In a spec file, a relative path begins at the folder of that file.",
        ) from None
    if len(data) > SPEC_FILE_BYTES:
        raise InvalidInput(
            f"the env file {file} is larger than {SPEC_FILE_BYTES} bytes (SPEC_FILE_BYTES)",
            remedy="Send large values in `files`.",
        )
    is_wide = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))  # from PowerShell
    try:
        return data.decode("utf-16" if is_wide else "utf-8-sig")
    except UnicodeDecodeError as error:
        raise InvalidInput(
            f"{file} has an invalid character at byte {error.start}", remedy="Save it as UTF-8."
        ) from None


def plain_variables(
    paths: Iterable[str], start: Path, warn: Callable[[Notice], object]
) -> dict[str, str]:
    """Return the variables of several files, and warn about credentials. Raises InvalidInput."""
    variables: dict[str, str] = {}
    for path in paths:
        found = read_env_file(start / os.path.expanduser(path))  # noqa: PTH111 - Path's may raise
        if names := [name for name, value in found.items() if _is_credential(name, value)]:
            text = f"anyone who can read the job can read {some_of(names)} from {path}"
            remedy = (
                "move only such credentials to a file of their own, and store it with "
                "`jobctl secret put --env-file FILE --prefix PROJECT`"
            )
            warn(Notice("credentials_in_env_file", text, remedy))
        variables |= found
    return variables


def _is_credential(name: str, value: str) -> bool:
    return bool(value and (_CREDENTIAL.search(name) or _URL_WITH_PASSWORD.match(value)))


def with_env_files(spec: Any, start: Path, warn: Callable[[Notice], object]) -> Any:
    """Return a spec with the variables of its env files in `environment`. Raises InvalidInput."""
    is_pipeline = isinstance(spec, dict) and isinstance(spec.get("jobs"), dict)

    @cache
    def read(paths: tuple[str, ...]) -> dict[str, str]:
        variables = plain_variables(paths, start, warn)
        if not is_pipeline:
            return variables
        from actors.core.dag.template import without_templates

        return {name: without_templates(value) for name, value in variables.items()}

    def change(job: dict[str, Any]) -> dict[str, Any]:
        if not (paths := env_files_of(job)):
            return job
        if not isinstance(own := job.get("environment") or {}, dict):
            raise InvalidInput("with env_file, environment must be a mapping of names to values")
        rest = {key: item for key, item in job.items() if key != "env_file"}
        return rest | {"environment": read(paths) | own}

    if is_pipeline and "defaults" in spec:
        from actors.core.pipeline_spec.defaults import with_valid_defaults

        spec = with_valid_defaults(spec, change)
    return map_jobs(spec, change)
