"""Describe a job's work, so that a later job with the same description repairs its failure."""

from __future__ import annotations

import msgspec

from actors.core.job.origin.run_changes import (
    arguments_of,
    changed_files,
    changed_input,
    changed_variables,
)
from actors.core.python.app_check import is_check
from actors.core.store.view import View
from actors.model import keys
from actors.model.run_changes import RunChanges
from actors.model.spec import JobSpec


def descriptions_of(view: View, job_id: str, spec: JobSpec, *, is_plain: bool) -> list[bytes]:
    """Return a description by the job's values, and another by its recorded changes alone.

    The second still matches after you have fixed the definition's own arguments or input.
    """
    if is_check(spec.backend):  # a later deploy replaces it, whatever settings that has
        return [b"check"]
    changes = spec.changes or RunChanges()
    if is_plain and spec.changes is None:  # without a definition, each variable is the job's own
        changes = RunChanges(variables=tuple(filter(_describes_work, spec.environment)))
    if changes.variables:
        # The history has no values of variables, so only a retry can repair a job there.
        if (stored := view.get(keys.spec(job_id))) is None:
            return []
        spec = stored.record
    besides_input = (
        changed_variables(spec, changes),
        arguments_of(spec) if changes.args else None,
        spec.tasks if changes.tasks else None,
        changed_files(spec, changes),
    )
    by_values = as_text((besides_input, spec.argv, spec.input_digest, spec.input))
    if spec.changes is None or spec.input_digest:
        return [by_values]
    return [by_values, as_text((besides_input, changed_input(spec, changes)))]


def _describes_work(variable: str) -> bool:
    """Leave out the variables in which clients describe code and packages, which a fix changes."""
    return variable == "JOBD_DATE" or not variable.startswith("JOBD_")


def as_text(value: object) -> bytes:
    """Return a value in a form that doesn't depend on the order of its keys."""
    return msgspec.json.encode(value, order="sorted")
