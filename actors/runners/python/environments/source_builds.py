"""Record the variables with which an environment's packages were built from source.

Only an installation shows whether anything is built, and nothing shows which variables a build has
read. So all jobs share an environment of wheels, but one with builds suits only the same variables.
"""

from __future__ import annotations

import os
import sys
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.core.python.variables import BUILD_RECORD
from actors.runners.python.environments.versions import metadata_folders

_ONLY_WHEELS: Final = "wheels"
_NO_VARIABLES: Final = "plain"
_FIRST_WORD_BYTES: Final = 64


def record_builds(environment: Path, variant: str, *, has_asked_build: bool) -> None:
    """Record an installation's variant. `has_asked_build` if a build has listed its packages."""
    record = _ONLY_WHEELS
    if has_asked_build or _has_builds(environment):
        record = variant or _NO_VARIABLES
        if names := ", ".join(variant.split()[1:]):
            sys.stderr.write(f"Built from source, so other values of {names} build it again\n")
    (environment / BUILD_RECORD).write_text(record, "utf-8")


def suits(environment: Path, variant: str) -> bool:
    """Return whether an installed environment is what a variant's own installation would give."""
    if not (recorded := _first_word(environment / BUILD_RECORD)):  # 0.9.0 has installed it
        recorded = _NO_VARIABLES if _has_builds(environment) else _ONLY_WHEELS
    return recorded in (_ONLY_WHEELS, variant.partition(" ")[0] or _NO_VARIABLES)


def _has_builds(environment: Path) -> bool:
    """Look for the file that uv adds to each package that it has built."""
    return any(os.path.lexists(about / "uv_build.json") for about in metadata_folders(environment))


def _first_word(file: Path) -> str:
    """Read a file that a job may have replaced by a link or a pipe."""
    with suppress(OSError):
        descriptor = os.open(file, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
        try:
            return os.read(descriptor, _FIRST_WORD_BYTES).decode(errors="replace").partition(" ")[0]
        finally:
            os.close(descriptor)
    return ""
