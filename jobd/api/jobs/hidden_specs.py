"""Hide a job's spec from tokens without scopes, because it can contain environment values."""

from __future__ import annotations

from typing import Final, TypeVar

from msgspec.structs import replace

from jobd.api.routing.principal import Principal
from jobd.api.views.job_views import JobDetail, JobView

_View = TypeVar("_View", bound=JobView)
_OF_CALLER: Final = ("app_call", "input")  # of a call by name


def shown_to(reader: Principal, job: _View) -> _View:
    """Return a job as a principal may see it."""
    if reader.scopes:
        return job
    if job.finished_at is None:  # its sentence may name a key of its spec, or another job
        job = replace(job, sentence="on hold" if job.held else job.state, gpu_wait=None)
    if isinstance(job, JobDetail):
        is_own = "app_call" in job.spec and job.run is None
        own = {key: job.spec[key] for key in _OF_CALLER if is_own and key in job.spec}
        return replace(job, command="", spec=own, addresses=[], origin=None)
    return replace(job, command="", origin=None)
