"""Check that jobs get the machine's settings for CUDA and model caches, and can use them."""

from __future__ import annotations

import os
import shlex
from collections.abc import Iterator
from pathlib import Path

from actors.core.supervisor.machine_variables import (
    CACHE_FOLDERS,
    machine_variables,
    named_variables,
)
from jobd.api.views.diagnosis_views import Finding
from jobd.node.doctor.subject import Subject, ok, warning


def variables(subject: Subject) -> Iterator[Finding]:
    """Compare the node's environment with `execution.inherit_env`."""
    entries = subject.config.execution.inherit_env
    passed = named_variables(entries, subject.environment)
    if passed:
        yield ok("variables", f"commands and Python jobs get {', '.join(passed)}")
    if withheld := [name for name in machine_variables(subject.environment) if name not in passed]:
        yield warning(
            "variables",
            f"jobs don't get the node's {', '.join(withheld)}",
            "Add the names that your jobs need to `execution.inherit_env`, and restart the node.",
        )
    if unset := [entry for entry in entries if "=" not in entry and entry not in passed]:
        yield warning(
            "variables",
            f"`execution.inherit_env` names {', '.join(unset)}, which the node doesn't have",
            "Write each entry as NAME=VALUE. A service doesn't get the variables of your shell.",
        )
    for name in CACHE_FOLDERS:
        if (folder := passed.get(name)) and not _is_writable(Path(folder).absolute()):
            quoted = shlex.quote(folder)
            yield warning(
                "variables",
                f"jobs run as {subject.user}, and can't write to {folder} ({name})",
                f"To share it, run `sudo jobd install --share {quoted}` and `sudo setfacl -R -m "
                f"u:{subject.user}:rwX {quoted}`. Or set another folder in "
                "`execution.inherit_env`.",
            )


def _is_writable(folder: Path) -> bool:
    """Return whether the node's user can write to a folder, or create it."""
    nearest = next(each for each in (folder, *folder.parents) if os.access(each, os.F_OK))
    return os.access(nearest, os.W_OK | os.X_OK)
