"""The code that runs in the interpreter of a Python job, and the installer of its environment.

A job's interpreter may have no other packages, so its modules import only the standard library.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

READY: Final = "ready"  # the file that marks an environment as complete
REASONS: Final = ("output",)  # with which a job may fail, besides `exit`
_PASSED: Final = ("PATH", "HOME", "LANG", "SSL_CERT_FILE", "SSL_CERT_DIR")


def installer_variables(environment: Mapping[str, str]) -> dict[str, str]:
    """Return the variables of a job that the installer of its environment gets."""
    return {
        name: value
        for name, value in environment.items()
        if name in _PASSED or name.startswith("UV_") or name.upper().endswith("_PROXY")
    }
