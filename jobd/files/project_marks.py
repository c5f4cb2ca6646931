"""Remember which values of a spec came from its `project`, so that a resume replaces only those.

A variable lists their checksums, because a second copy of the pins might not fit into the spec.
"""

from __future__ import annotations

import logging
import zlib
from contextlib import suppress
from typing import Any, Final

from actors.core.python.variables import (
    FROM_PROJECT,
    INSTALLER_FILES,
    PROJECT,
    PROJECT_CHOICES,
    PROJECT_PYTHON,
)

_log: Final = logging.getLogger("jobd.client")


def marks_of(own: dict[str, Any], derived: dict[str, Any]) -> str:
    """Return the value of `FROM_PROJECT` for a job's own keys and those of its project."""
    from actors.core.spec.job_types.requirements import checked_versions

    listed = own["dependencies"] if isinstance(own.get("dependencies"), list | tuple) else ()
    variables = own["environment"] if isinstance(own.get("environment"), dict) else {}
    marks = [_mark(each) for each in derived["dependencies"] if each not in listed]
    marks += [_mark(*each) for each in derived["environment"].items() if each[0] not in variables]
    if derived["python"] and own.get("python") is None:
        with suppress(ValueError):  # the node refuses the job
            marks.append(_mark(checked_versions(str(derived["python"]))))
    return " ".join(marks)


def own_values(spec: dict[str, Any]) -> dict[str, Any]:
    """Return the keys that a stored spec shares with its project, without the project's values."""
    variables, listed = dict(spec["environment"]), spec.get("dependencies", ())
    marks = set(variables.pop(FROM_PROJECT, "").split()) or _guessed_marks(spec)
    variables.setdefault(PROJECT_PYTHON, "")  # even without a version, the job keeps its Python
    dependencies = [requirement for requirement in listed if _mark(requirement) not in marks]
    environment = {name: text for name, text in variables.items() if _mark(name, text) not in marks}
    python = spec.get("python")
    if _mark(python) in marks:
        python = None
    return {"dependencies": dependencies, "environment": environment, "python": python}


def _guessed_marks(spec: dict[str, Any]) -> set[str]:
    """Clients up to 0.4.0 wrote no marks."""
    if pins := [each for each in spec.get("dependencies", ()) if "==" in each]:
        _log.warning(
            "the project's packages replace all pinned dependencies of the old job; if you had "
            "added pins of your own, set `dependencies` again"
        )
    names = {PROJECT, PROJECT_CHOICES, *INSTALLER_FILES} & spec["environment"].keys()
    return {*map(_mark, pins), *(_mark(name, spec["environment"][name]) for name in names)}


def _mark(*parts: object) -> str:
    return f"{zlib.crc32(ascii(parts).encode()):08x}"
