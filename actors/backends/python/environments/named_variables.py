"""Find the variables that the build files of a job's packages name.

Only an installation shows which packages are built from source. It records the names in their build
files, and a job that sets one of those variables then gets a variant that is built with it.
"""

from __future__ import annotations

import os
import re
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.python.environments.cache import source_folders

_RECORD: Final = "named-variables"
_BUILD_FILES: Final = (
    *("setup.py", "pyproject.toml", "hatch_build.py", "pdm_build.py"),
    *("CMakeLists.txt", "build.rs"),
)
_FILE_BYTES: Final = 2**20
_NAME: Final = re.compile(r"""(?:["']|ENV\{)([A-Z][A-Z0-9_]+)(?=["'}])""")


def named_in(sources: Iterable[Path]) -> set[str]:
    """Return the names in the build files of these folders."""
    texts = (_text_of(folder / file) for folder in sources for file in _BUILD_FILES)
    return {name for text in texts for name in _NAME.findall(text)}


def record_names(environment: Path, cache: Path) -> None:
    """Record the names for the packages of an environment that were built from source."""
    if names := named_in(source_folders(cache, environment)):
        (environment / _RECORD).write_text("\n".join(sorted(names)), "ascii")


def recorded_names(environment: Path) -> set[str]:
    """Return the names that an environment's installation has recorded."""
    return set(_text_of(environment / _RECORD).split())


def _text_of(file: Path) -> str:
    """Read a file that a job may have replaced by a link or a pipe."""
    with suppress(OSError):
        descriptor = os.open(file, os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
        try:
            return os.read(descriptor, _FILE_BYTES).decode(errors="replace")
        finally:
            os.close(descriptor)
    return ""
