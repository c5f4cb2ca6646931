"""Add to the sentences of jobs what only the heartbeats and the holders of pools know."""

from __future__ import annotations

from collections.abc import Sequence
from functools import cache
from typing import TYPE_CHECKING, TypeVar

from msgspec.structs import replace

from actors.core.job.display.sentence import NEEDS_GPU
from actors.core.scheduling.node_reasons import withheld_gpus
from actors.model import keys
from jobd.api.jobs.pools import with_pool_waits
from jobd.api.views.job_views import JobView

if TYPE_CHECKING:
    from jobd.api.gateway.gateway import Gateway

_Job = TypeVar("_Job", bound=JobView)


async def with_live_sentences(gateway: Gateway, jobs: Sequence[_Job]) -> list[_Job]:
    """Return the jobs with the reasons for which they wait for a GPU or in a pool."""
    rooms = cache(lambda: list(gateway.rooms()))

    def with_gpu_cause(job: _Job) -> _Job:
        spec = gateway.view.get(keys.spec(job.id)) if job.sentence.endswith(NEEDS_GPU) else None
        if spec is None or not (cause := withheld_gpus(spec.record, rooms())):
            return job
        sentence = f"{job.sentence.removesuffix(NEEDS_GPU)} while {cause}"
        return replace(job, sentence=sentence, gpu_wait=cause)

    return await with_pool_waits(gateway, [with_gpu_cause(job) for job in jobs])
