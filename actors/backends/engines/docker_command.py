"""Find the commands of the container engines, and a `docker` that can build with BuildKit."""

from __future__ import annotations

import os
import shutil
import subprocess
from collections.abc import Mapping
from typing import Final

INSTALL_BUILDX: Final = "install the package docker-buildx or docker-buildx-plugin"
_HELP_S: Final = 60.0


def find_programs(name: str, variables: Mapping[str, str]) -> list[str]:
    """Return all programs with this name on the PATH."""
    found = (shutil.which(name, path=folder) for folder in os.get_exec_path(variables))
    return list(filter(None, found))


def has_buildkit(docker: str, variables: Mapping[str, str]) -> bool:
    """Since version 23, BuildKit takes the plugin buildx. Blocks; raises OSError."""
    try:
        usage = subprocess.run(  # noqa: S603 - the arguments are fixed
            [docker, "build", "--help"],
            env={**variables, "DOCKER_BUILDKIT": "1"},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            timeout=_HELP_S,
            check=False,
        )
    except subprocess.TimeoutExpired:
        raise OSError(f"{docker} doesn't respond") from None
    return b"--progress" in usage.stdout + usage.stderr
