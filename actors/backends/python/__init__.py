"""The code that runs in the interpreter of a Python job, and the installer of its environment.

A job's interpreter may have no other packages, so its modules import only the standard library.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Mapping
from typing import Final

from actors.core.python.failures import FATAL
from actors.core.python.variables import INSTALLER_FILES

READY: Final = "ready"  # the file that marks an environment as complete
REASONS: Final = ("input", "output", FATAL)  # with which a job may fail, besides `exit`
_PASSED: Final = ("PATH", "HOME", "LANG", "SSL_CERT_FILE", "SSL_CERT_DIR", *INSTALLER_FILES)


def hold_environment() -> None:
    """Keep this interpreter's environment from being deleted until the process has exited."""
    import fcntl

    try:
        mark = os.open(f"{sys.prefix}/{READY}", os.O_RDONLY)
        fcntl.flock(mark, fcntl.LOCK_SH)
    except OSError:
        return  # JobD hasn't installed this interpreter, or the file system has no locks


def installer_settings(variables: Mapping[str, str]) -> list[tuple[str, str]]:
    """Return the variables that tell environments with the same packages apart."""
    return sorted(
        item for item in variables.items() if item[0].startswith(("UV_", *INSTALLER_FILES))
    )


def installer_variables(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variables of a job that the installer of its environment gets."""
    return {
        name: value
        for name, value in environment.items()
        if name in _PASSED or name.startswith("UV_") or name.upper().endswith("_PROXY")
    }
