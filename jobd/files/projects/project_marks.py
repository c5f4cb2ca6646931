"""Remember which values of a spec came from its `project`, so that a resume replaces only those.

A variable lists their checksums, because a second copy of the pins might not fit into the spec.
"""

from __future__ import annotations

import zlib
from collections.abc import Callable
from contextlib import suppress
from typing import Any, Final

from actors.core.python.distributions import name_of
from actors.core.python.variables import (
    CONSTRAINTS,
    FROM_PROJECT,
    INSTALLER_FILES,
    LOCAL_PROJECTS,
    PROJECT,
    PROJECT_CHOICES,
    PROJECT_PYTHON,
    WITH_CLIENT,
)
from jobd.files.projects.listed_packages import Packages

_INTERNAL: Final = {LOCAL_PROJECTS, PROJECT, PROJECT_CHOICES, WITH_CLIENT, *INSTALLER_FILES}


def marks_of(own: dict[str, Any], derived: dict[str, Any]) -> str:
    """Return the value of `FROM_PROJECT` for a job's own keys and those of its project."""
    from actors.core.spec.requirements import checked_versions

    listed = own["dependencies"] if isinstance(own.get("dependencies"), list | tuple) else ()
    variables = own["environment"] if isinstance(own.get("environment"), dict) else {}
    marks = [_mark(each) for each in derived["dependencies"] if each not in listed]
    marks += [_mark(*each) for each in derived["environment"].items() if each[0] not in variables]
    if derived["python"] and own.get("python") is None:
        with suppress(ValueError):  # the node refuses the job
            marks.append(_mark(checked_versions(str(derived["python"]))))
    return " ".join(marks)


def own_values(spec: dict[str, Any], current: Callable[[], Packages]) -> dict[str, Any]:
    """Return the keys that a stored spec shares with its project, without the project's values.

    `current` reads the packages that the project has now.
    """
    variables, listed = dict(spec["environment"]), spec.get("dependencies", ())
    marks = set(variables.pop(FROM_PROJECT, "").split()) or _guessed_marks(spec, current())
    variables.setdefault(PROJECT_PYTHON, "")  # even without a version, the job keeps its Python
    dependencies = [requirement for requirement in listed if _mark(requirement) not in marks]
    environment = {name: text for name, text in variables.items() if _mark(name, text) not in marks}
    python = spec.get("python")
    if _mark(python) in marks:
        python = None
    return {"dependencies": dependencies, "environment": environment, "python": python}


def _guessed_marks(spec: dict[str, Any], current: Packages) -> set[str]:
    """Only jobs with a checkpoint have marks, and clients up to 0.4.0 wrote none."""
    listed, variables = spec.get("dependencies", ()), spec["environment"]
    known = set(map(name_of, current.requirements))
    replaced = [each for each in listed if name_of(each) in known]
    pins = [each for each in listed if "==" in each]
    marks = {_mark(requirement) for requirement in (*replaced, *pins)}
    marks |= {_mark(name, variables[name]) for name in _INTERNAL & variables.keys()}
    derived = current.indexes.variables() | {"UV_CONSTRAINT": INSTALLER_FILES[CONSTRAINTS]}
    marks |= {_mark(name, text) for name, text in derived.items()}
    if variables.get(PROJECT_PYTHON):  # a job with a `python` of its own lacks this variable
        marks.add(_mark(spec.get("python")))
    return marks


def _mark(*parts: object) -> str:
    return f"{zlib.crc32(ascii(parts).encode()):08x}"
