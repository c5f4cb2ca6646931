"""Check which of the job types that need an optional package this node can run."""

from __future__ import annotations

from collections.abc import Iterator
from importlib.util import find_spec

from actors.core.spec.job_types import JOB_TYPES
from jobd.api.views.diagnosis_views import Finding
from jobd.node.doctor.subject import Subject, ok, warning


def extras(subject: Subject) -> Iterator[Finding]:
    """Look for the package of each such job type."""
    for name, job_type in JOB_TYPES.items():
        if (extra := job_type.extra) is None:
            continue
        if find_spec(extra.package) is not None:
            yield ok(name, f"{extra.package} is installed")
        else:
            yield warning(
                name,
                f"{extra.package} is not installed, so this node can't run {name} jobs",
                f"To run them here, {extra.remedy}.",
            )
