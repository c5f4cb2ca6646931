"""Name a job in its printed spec, and find that job again when the spec is submitted."""

from __future__ import annotations

import re
from contextlib import suppress
from typing import Any, Final

from msgspec.structs import replace

from actors.core.job import whole
from actors.core.job.origin.copy import changed_copy
from actors.core.spec.ignored_codes import refuse_certain
from actors.errors import JobdError
from actors.model import keys
from actors.model.labels import COPY_OF, SWEPT, without_original
from actors.model.spec import JobSpec
from actors.model.spec_warning import SpecWarning
from jobd.api.history.past_jobs import view_of
from jobd.api.routing.call import Call
from jobd.api.routing.submitter import calling_job

_ORIGINAL: Final = re.compile(rf"{re.escape(COPY_OF)}: \w+")


def check_new_job(
    call: Call[Any, Any], spec: JobSpec, warnings: list[SpecWarning], path: str = "$"
) -> None:
    """Raise InvalidSpec for a certain mistake, unless the job is a copy or a job submits it."""
    if warnings and COPY_OF not in spec.labels and not calling_job(call):
        refuse_certain(warnings, path)


async def as_copy(call: Call[Any, Any], spec: JobSpec, original_id: str | None = None) -> JobSpec:
    """Return a submitted spec with what it takes from the job that the request or its label names.

    A printed spec outlasts its job, so it runs even if that job can't be found.
    """
    original_id = original_id or spec.labels.get(COPY_OF)
    if original_id is None:
        return spec
    may_inherit = not (spec.trigger.defines or call.principal.is_isolated)
    if may_inherit and (original := await _spec_of(call, original_id)):
        return changed_copy(original, spec)
    return replace(spec, labels=without_original(spec.labels))


async def _spec_of(call: Call[Any, Any], job_id: str) -> JobSpec | None:
    with suppress(JobdError):
        view = await view_of(call.gateway, job_id)
        if entry := view.get(keys.spec(job_id)):
            return whole(view, entry.record)
    return None


def printed_source(spec: JobSpec, labels: dict[str, str]) -> str:
    """Return the text that a job was read from, or "" if that lacks some of the printed spec."""
    if spec.added:
        return ""
    if labels == spec.labels or not spec.source:
        return spec.source
    text, count = _ORIGINAL.subn(f"{COPY_OF}: {labels[COPY_OF]}", spec.source)  # a copy's own text
    return text if count and SWEPT not in text else ""
