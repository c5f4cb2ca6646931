"""List a broadcast's notices, which are those of its jobs."""

from __future__ import annotations

from actors.core.job.display.notices import job_notices
from actors.core.job.notice_groups import by_code, listed, within
from actors.core.store.view import View
from actors.model import keys
from actors.model.broadcast import Broadcast
from actors.model.notice import NoticeGroup


def broadcast_notices(view: View, broadcast: Broadcast) -> list[NoticeGroup]:
    """Return the notices of the jobs on a broadcast's nodes, and of its reducer."""
    jobs = [(f"node {member.name}", member.job) for member in broadcast.members]
    groups: list[NoticeGroup] = []
    for place, job_id in (*sorted(jobs), ("reducer", broadcast.reducer_job)):
        if job_id and (job := view.get(keys.job(job_id))):
            groups += within(place, job_notices(view, job_id, job.record, reads_tasks=True))
    return listed(by_code(groups))
