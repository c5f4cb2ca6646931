"""`jobctl runs logs`: print the logs of a run's jobs, including those of its sub-runs."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import nullcontext

from jobd.cli.base.client import Client
from jobd.cli.base.output import note
from jobd.cli.base.session import Session
from jobd.cli.jobs.job_details import logs_among
from jobd.cli.jobs.leaving import staying_with
from jobd.cli.pipelines.run_follow import ENDED_RUN
from jobd.client.endpoints import Ops
from jobd.client.flow import all_items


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
            for job_id, path in sorted(_jobs(client, run_id, run["pipeline"])):
                if job_id not in printed:
                    logs_among(session, job_id, path, follow=follow, since=since, tail=tail)
                    printed.add(job_id)
            if run["state"] in ENDED_RUN or not follow:
                break
            run = client.call(Ops.get_run(run_id).waiting(1))
    if not printed:
        note(f"jobctl: run {run_id} has no jobs; `jobctl runs get {run_id}` shows its steps")


def _jobs(client: Client, run_id: str, path: str) -> Iterator[tuple[str, str]]:
    """Yield the id and the path of each job in a run and its sub-runs."""
    for job in client.run(all_items(Ops.list_jobs(run=run_id, limit=500))):
        yield job["id"], f"{path}/{job['step']}"
    for run in client.run(all_items(Ops.list_runs(of_run=run_id, limit=500))):
        yield from _jobs(client, run["id"], f"{path}/{run['of_step']}")
