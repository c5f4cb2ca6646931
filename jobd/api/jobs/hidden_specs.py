"""Hide a job's spec from narrow tokens, because a spec can contain environment values."""

from __future__ import annotations

from typing import TypeVar

from msgspec.structs import replace

from jobd.api.routing.principal import Principal
from jobd.api.views.job_views import JobDetail, JobView

_View = TypeVar("_View", bound=JobView)


def shown_to(reader: Principal, job: _View) -> _View:
    """Return a job as a principal may see it."""
    if not reader.is_narrow:
        return job
    if job.finished_at is None:  # its sentence may name a key of its spec, or another job
        job = replace(job, sentence="on hold" if job.held else job.state)
    if isinstance(job, JobDetail):
        return replace(job, command="", spec={}, addresses=[])
    return replace(job, command="")
