"""Record the steps that an installation has skipped, so that each job there is told of them.

The records are empty files, because a job supervisor must not trust the text of a user's file.

If `requirements.txt` names the project, as in `-e .`, the dependencies in its `setup.py` are never
skipped, so the job fails instead.
"""

from __future__ import annotations

import os
from pathlib import Path
from typing import Final

from actors.model.notice import Notice

SETTLED: Final = "settled"  # no step is worth another try; releases before 0.7.0 didn't record that
CONFLICT: Final = "skipped-conflict"
DEPENDENCIES: Final = "skipped-dependencies"
PIP: Final = "skipped-pip"
SETUPTOOLS: Final = "skipped-setuptools"
SETTINGS: Final = "skipped-settings"
# Few jobs need pip or setuptools, so their absence is only noted.
_REMARKS: Final[dict[str, Notice | str]] = {
    CONFLICT: Notice(
        "requirements_conflict",
        "requirements.txt conflicts with the dependencies in pyproject.toml or setup.py, so the "
        "job gets the versions in requirements.txt",
        "to see the conflict, run `uv pip compile` with both files",
    ),
    DEPENDENCIES: Notice(
        "dependencies_skipped",
        "the dependencies in pyproject.toml or setup.py can't be installed, so the job may have "
        "only the packages in requirements.txt",
        "to see why, run `uv run --isolated --no-project --with . true` in your project",
    ),
    SETTINGS: Notice(
        "uv_settings_ignored",
        "uv ignores your project's settings, because UV_CONFIG_FILE or UV_NO_CONFIG is set",
        "unset that variable for the job and its node",
    ),
    PIP: "pip couldn't be installed from the job's indexes; the command `pip` will try again",
    SETUPTOOLS: "setuptools couldn't be installed; if the job needs it, list it as a requirement",
}


def skipped_steps(environment: Path) -> list[Notice | str]:
    """Return a notice or a note for each skipped step. Raises OSError."""
    records = os.listdir(environment)  # noqa: PTH208 - each call of a function waits for this
    return [remark for step, remark in _REMARKS.items() if step in records]
