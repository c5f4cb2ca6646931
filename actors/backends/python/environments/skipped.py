"""Record the steps that an installation has skipped, so that each job there gets their warnings.

The records are empty files, because a job supervisor must not trust the text of a user's file.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import Final

SETTLED: Final = "settled"  # no step is worth another try; releases before 0.7.0 didn't record that
CONFLICT: Final = "skipped-conflict"
DEPENDENCIES: Final = "skipped-dependencies"
PIP: Final = "skipped-pip"
SETUPTOOLS: Final = "skipped-setuptools"
SETTINGS: Final = "skipped-settings"
_WARNINGS: Final = {
    CONFLICT: (
        "requirements.txt conflicts with the dependencies in pyproject.toml or setup.py, so the "
        "job gets the versions in requirements.txt; to see the conflict, run `uv pip compile` "
        "with both files"
    ),
    DEPENDENCIES: (
        "the dependencies in pyproject.toml or setup.py can't be installed, so the job may have "
        "only the packages in requirements.txt"
    ),
    SETTINGS: "uv ignores your project's settings, because UV_CONFIG_FILE or UV_NO_CONFIG is set",
    PIP: "pip couldn't be installed from the job's indexes; the command `pip` will try again",
    SETUPTOOLS: "setuptools couldn't be installed; if the job needs it, list it as a requirement",
}


def skipped_warnings(environment: Path) -> list[str]:
    """Return a warning for each skipped step. Raises OSError."""
    records = os.listdir(environment)  # noqa: PTH208 - each call of a function waits for this
    return [f"warning: {text}" for step, text in _WARNINGS.items() if step in records]
