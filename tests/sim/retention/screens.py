"""What the owner reads in `jobctl job get`, in `jobctl status` and in his alerts."""

from __future__ import annotations

import re

from actors.core.alert.announce import announce
from actors.core.attention.lost_results import LostResults
from actors.core.health.losses import LOSSES, assess_losses
from actors.model import keys
from jobd.api.view_builders.jobs import detail_of
from jobd.api.view_builders.kept import with_kept
from jobd.api.view_builders.result_limits import with_result_limits
from jobd.api.views.job_views import JobDetail
from tests.sim.retention.facts import DAY_MS, Files

_LIMITS = {
    "share for files": "share for files",
    "OVERDUE_RESULTS": "overdue results on a node",
    "RESULTS": "jobs and tasks",
    "LEFT_FOLDERS": "folders on a node",
    "OVERDUE_RECORDS": "overdue jobs",
}


class Screens:
    def __init__(self, cluster) -> None:
        self._cluster, self._state = cluster, cluster.state
        self._history: dict[str, JobDetail] = {}

    def _job(self, files: Files) -> JobDetail:
        state, job_id = self._state, files.job.id
        if entry := state.get(keys.job(job_id)):
            self._history[job_id] = detail_of(state, job_id, entry, has_spec=False)
        return with_kept(state, state, self._history[job_id], self._cluster.now)

    def limits_of(self, files: Files) -> set[str]:
        text = "; ".join(with_result_limits(self._state, self._job(files)).result_limits)
        return {name for name, words in _LIMITS.items() if words in text}

    def is_shown_as_kept(self, files: Files) -> bool:
        job = self._job(files)
        is_listed = files.kind != "folder" or _lists_folder(files, job)
        return is_listed and _has_part(files, job.kept, job.output_kept)

    def is_shown_as_deleted(self, files: Files) -> bool:
        job = self._job(files)
        is_listed = files.kind == "folder" and _lists_folder(files, job)
        return not is_listed and _has_part(files, job.deleted, job.output_deleted)

    def status_reports(self, files: Files) -> bool:
        """Return whether this loss alone makes an item with a reason and a remedy."""
        lost = LostResults(self._state, self._cluster.now - DAY_MS)
        for key, entry in self._state.scan(keys.deletion(files.job.id, files.kind)):
            lost.add(key, entry.record)
        return any("deleted on" in item.detail and "jobctl" in item.detail for item in lost.items())

    def alerts(self) -> list[str]:
        """Let the voter look for losses, and return the messages that it sends."""
        cluster, state, now_ms = self._cluster, self._state, self._cluster.now
        if not (txn := announce(state, {LOSSES: assess_losses(state, now_ms)}, now_ms)):
            return []
        cluster.commit(txn)
        messages = cluster.deliver()
        cluster.now = now_ms  # the machines needn't wait for the delivery
        return [" ".join(message.lines) for message in messages]

    def count_of_results(self, alert: str) -> int:
        others = re.search(r"and (\d+) more", alert)
        return alert.count("deleted on") + (int(others[1]) if others else 0)


def _lists_folder(files: Files, job: JobDetail) -> bool:
    n = keys.attempt_parts(files.key)[2]
    return any((left.place, left.attempt) == ("folder", n) for left in job.left_files)


def _has_part(files: Files, parts, output) -> bool:
    return bool(output) if files.kind == "output" else any(e.kind == files.kind for e in parts)
