"""Compare the Python in which code works on its sender's machine with the job's Python.

The sender's version is only a preference, as it is for uv on a second machine. The versions that a
job or its project declares are enforced, and a node without downloads must still run other jobs.
"""

from __future__ import annotations

import os
import re
import sys
from contextlib import suppress
from functools import lru_cache
from pathlib import Path
from typing import Final

from actors.model.notice import Notice

_CONFIG_BYTES: Final = 8192


def python_version(environment: Path) -> str:
    """Return the version of an environment's Python, such as 3.12."""
    with suppress(StopIteration):
        return next(environment.glob("lib/*/site-packages")).parent.name.removeprefix("python")
    return f"{sys.version_info.major}.{sys.version_info.minor}"


@lru_cache(maxsize=64)
def is_own_version(versions: str) -> bool:
    """Return whether this interpreter fits a specifier, which may be empty."""
    if not versions:
        return True
    import platform

    from packaging.specifiers import SpecifierSet  # Ray depends on it too

    return SpecifierSet(versions).contains(platform.python_version().rstrip("+"), prereleases=True)


def preferred_versions(local: str, versions: str) -> str:
    """Return a specifier to try before the job's own `versions`, or "" if that changes nothing."""
    minor = re.match(r"3\.\d+", local)
    if minor is None:
        return ""
    preferred = f"=={minor[0]}.*"
    if preferred == versions:
        return ""
    both = f"{preferred},{versions}".rstrip(",")
    return "" if is_own_version(both) else both


def python_notices(local: str, environment: Path | None) -> list[Notice]:
    """Return a notice if an environment, or else this interpreter, isn't of the local version."""
    if not local:
        return []
    actual = _version_of(environment) if environment else sys.version.partition(" ")[0]
    if not actual or f"{actual}.".startswith(f"{local}."):
        return []
    remedy = f"to require that version, set the job's `python` to {local}"
    text = f"your code uses Python {local}, but the job gets {actual}"
    return [Notice("other_python_version", text, remedy)]


def _version_of(environment: Path) -> str:
    config = os.open(environment / "pyvenv.cfg", os.O_RDONLY | os.O_NOFOLLOW | os.O_NONBLOCK)
    try:
        found = re.search(rb"version_info = ([\d.]+)", os.read(config, _CONFIG_BYTES))
    finally:
        os.close(config)
    return found[1].decode() if found else ""
