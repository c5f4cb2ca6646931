"""Tell the node if a job that asks for a call's state is doing work of its own in between.

Such a job may well finish without that call, so the node never ends its loop with an error.
"""

from __future__ import annotations

import time
from typing import Final

from actors.model.job import TERMINAL
from jobd.client import Client, JobDetail
from jobd.client.endpoints import Ops
from jobd.functions.awaited import note_poll

_PERIOD_S: Final = 1.0
_BUSY_CORES: Final = 0.1


class _Load:
    """The CPU time of this process, without the time that it has spent on asking."""

    def __init__(self) -> None:
        self.asking_s = 0.0
        self._since = time.monotonic(), time.process_time()
        self._is_busy = False

    def is_busy(self) -> bool:
        now_s, used_s = time.monotonic(), time.process_time() - self.asking_s
        if (period_s := now_s - self._since[0]) >= _PERIOD_S:
            self._is_busy = used_s - self._since[1] > _BUSY_CORES * period_s
            self._since = now_s, used_s
        return self._is_busy


_load: Final = _Load()


def poll(client: Client, job_id: str) -> JobDetail:
    """Return a job. Raises NotFound, and Conflict if asking again could never help."""
    request, began_s = Ops.get_job(job_id).into(JobDetail), time.process_time()
    if _load.is_busy():
        request = request.with_headers({"JobD-Wait": "busy"})
    try:
        job = client.run(request)
    finally:
        _load.asking_s += time.process_time() - began_s
    note_poll(job_id, has_finished=job.state in TERMINAL)
    return job
