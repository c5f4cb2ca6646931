"""Warn a job that uses artifacts which may not be what their job was meant to produce."""

from __future__ import annotations

from collections.abc import Iterator

from actors.core.job.display.notices import artifact_notices
from actors.core.store.view import View
from actors.model.spec import JobSpec
from actors.model.spec_warning import SpecWarning


def artifact_warnings(view: View, spec: JobSpec) -> Iterator[SpecWarning]:
    """Yield the warnings of the jobs in a spec's `files`."""
    for job_id in dict.fromkeys(source.job for source in spec.files if source.job):
        for notice in artifact_notices(view, job_id):
            yield SpecWarning("$", notice._replace(text=f"job {job_id}: {notice.text}"))
