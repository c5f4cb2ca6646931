"""Print the logs of several jobs one after another, and read the next ones in the meantime."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import chain
from typing import TYPE_CHECKING, Final

from actors.errors import JobdError
from jobd.api.base.log_cursor import data_of
from jobd.cli.base.ending import shown_id
from jobd.cli.base.output import note
from jobd.cli.base.session import Session
from jobd.cli.jobs.follow import warn_about_job, whole_lines, written_pages
from jobd.cli.jobs.job_details import end_following, logs, print_pages
from jobd.client.endpoints import Ops
from jobd.files.transfer import overlapped

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson, LogPageJson


JOBS_AT_ONCE: Final = 48  # each needs a few small requests, and a run may have 1,000
_AHEAD_BYTES: Final = 256 * 1024  # of a job's log that wait in memory for their turn


def print_logs(
    session: Session,
    titles: Mapping[str, str],
    *,
    follow: bool,
    since: str | None,
    tail: int | None,
) -> None:
    """Print the log of each job under its title, which goes to stderr. The keys are job ids."""
    client = session.client

    def begin(job_id: str) -> tuple[JobDetailJson, Iterator[LogPageJson] | None]:
        job = client.call(Ops.get_job(job_id))
        if follow and not job["finished_at"]:
            return job, None
        pages = written_pages(client, job_id, range(job["tasks"]), since=since, tail=tail)
        return job, _read_ahead(pages)

    for job, pages in overlapped(begin, titles, at_once=JOBS_AT_ONCE):
        note(f"==> {titles[job['id']]} (job/{shown_id(job['id'])}) <==")
        with whole_lines():
            if pages is None:
                logs(
                    session, job["id"], follow=True, attempt=None, task=None, since=since, tail=tail
                )
                continue
            shown_codes = print_pages(job, pages, attempt=None, is_tail=bool(tail))
            if follow:
                end_following(client, job, shown_codes)
            else:
                warn_about_job(job, shown_codes)


def _read_ahead(pages: Iterator[LogPageJson]) -> Iterator[LogPageJson]:
    """Read the first pages now. An error is raised only after the pages that came before it."""
    first: list[LogPageJson] = []
    size = 0
    try:
        for page in pages:
            first.append(page)
            size += sum(len(data_of(record)) for record in page["items"])
            if size >= _AHEAD_BYTES:
                break
    except JobdError as error:
        return _failing_after(first, error)
    return chain(first, pages)


def _failing_after(pages: list[LogPageJson], error: JobdError) -> Iterator[LogPageJson]:
    yield from pages
    raise error
