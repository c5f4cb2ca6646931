"""`jobctl runs logs`: print the logs of a run's jobs, including those of its sub-runs."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import nullcontext
from typing import TYPE_CHECKING

from jobd.cli.base.client import Client
from jobd.cli.base.output import note
from jobd.cli.base.session import Session
from jobd.cli.jobs.leaving import staying_with
from jobd.cli.jobs.several_logs import JOBS_AT_ONCE, print_logs
from jobd.cli.pipelines.run_follow import ENDED_RUN
from jobd.client.endpoints import Ops
from jobd.client.flow import all_items
from jobd.files.transfer import overlapped

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson, RunJson


def logs(
    session: Session, run_id: str, *, follow: bool, since: str | None, tail: int | None
) -> None:
    """Print the logs of a run's steps, one after another.

    The name of each step goes to stderr, and --tail applies to each step. The steps of
    sub-pipelines are included.
    """
    client, printed = session.client, set[str]()
    run = client.call(Ops.get_run(run_id))
    with staying_with(run_id, "run") if follow else nullcontext():
        while True:
            jobs = sorted(_jobs(client, run_id, run["pipeline"]))
            paths = {job_id: path for job_id, path in jobs if job_id not in printed}
            print_logs(session, paths, follow=follow, since=since, tail=tail)
            printed.update(paths)
            if run["state"] in ENDED_RUN or not follow:
                break
            run = client.call(Ops.get_run(run_id).waiting(1))
    if not printed:
        note(f"jobctl: run {run_id} has no jobs; `jobctl runs get {run_id}` shows its steps")


def _jobs(client: Client, run_id: str, path: str) -> Iterator[tuple[str, str]]:
    """Yield the id and the path of each job in a run and its sub-runs."""

    def members(of_run: str) -> tuple[list[JobJson], list[RunJson]]:
        jobs = client.run(all_items(Ops.list_jobs(run=of_run, limit=500)))
        return jobs, client.run(all_items(Ops.list_runs(of_run=of_run, limit=500)))

    level = {run_id: path}
    while level:
        below: dict[str, str] = {}
        listed = overlapped(members, level, at_once=JOBS_AT_ONCE)
        for run_path, (jobs, runs) in zip(level.values(), listed, strict=True):
            yield from ((job["id"], f"{run_path}/{job['step']}") for job in jobs)
            below |= {run["id"]: f"{run_path}/{run['of_step']}" for run in runs}
        level = below
