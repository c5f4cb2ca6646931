"""Read a function's `env_file` once, and let its jobs pass the variables on to their own calls."""

from __future__ import annotations

import json
import os
from collections.abc import Callable
from pathlib import Path
from typing import Any

from actors.core.python.variables import ENV_FILE
from actors.model.notice import Notice
from jobd.files.env_files import EnvFile, plain_variables, read_env_files
from jobd.files.local_paths import env_files_of


def with_env_file(
    keys: dict[str, Any], root: Path, warn: Callable[[Notice], object]
) -> dict[str, Any]:
    """Return keys with variables instead of `env_file`. Raises InvalidInput."""
    paths, own = env_files_of(keys), keys.get("environment") or {}
    if not (paths and isinstance(own, dict)):
        return keys
    files = [Path(each).name for each in paths]  # their folder differs in a job
    read_files, names = json.loads(os.environ.get(ENV_FILE, "[[], []]"))
    job = keys | {"type": "python"}
    if read_files == files and not all((root / each).exists() for each in paths):
        inherited = {name: os.environ[name] for name in names if name in os.environ}
        variables = plain_variables([EnvFile("", inherited)], job, lambda _: None)
    else:
        variables = plain_variables(read_env_files(paths, root), job, warn)
    listed = sorted(variables.keys() - own)  # the function's own variables may be secrets
    variables[ENV_FILE] = json.dumps([files, listed])
    rest = {key: value for key, value in keys.items() if key != "env_file"}
    return rest | {"environment": variables | own}


def has_env_file(spec: dict[str, Any]) -> bool:
    """Return whether a spec has got variables from `with_env_file`."""
    return ENV_FILE in (spec.get("environment") or ())
