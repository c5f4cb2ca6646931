"""Before a GPU pause, name the jobs that it would end, and offer to wait for them."""

from __future__ import annotations

import time
from collections.abc import Container
from itertools import islice
from time import monotonic
from typing import Final

import click

from jobd.cli.base.ending import shown_id
from jobd.cli.base.job_text import display_name
from jobd.cli.base.output import note
from jobd.cli.base.session import Session
from jobd.client.endpoints import Ops

_LOOK_S: Final = 0.5
_PAUSE_S: Final = 60
_CALLS: Final = 4  # are looked at each time


def offer_to_wait(session: Session, node: str, duration: str | None) -> None:
    """Return when the GPUs may be paused. While it waits, they take no new jobs."""
    if not (jobs := _jobs_at_stake(session, node)):
        return
    note(
        "A pause would end these jobs, because they don't allow a second start:",
        *(f"  {name} ({shown_id(job_id)})" for job_id, name in jobs.items()),
    )
    question = "Wait for them to finish, or stop them now"
    if (
        click.prompt(question, type=click.Choice(["wait", "stop"]), default="wait", err=True)
        == "stop"
    ):
        return
    if duration:  # this only checks the duration, which counts from the end of the wait
        session.client.call(Ops.pause_gpus(node, body={"duration": duration, "let_finish": True}))
    note("Waiting. Meanwhile, no new job gets these GPUs. Ctrl-C calls the pause off.")
    try:
        _wait(session, node)
    except KeyboardInterrupt:
        session.client.call(Ops.resume_gpus(node))
        raise


def _wait(session: Session, node: str) -> None:
    """Keep renewing a short pause, which ends by itself if this command is killed."""
    renew_s, is_paused = 0.0, True
    while jobs := _jobs_at_stake(session, node):
        if _has_queued_call(session, jobs):
            if is_paused:
                note("A call of these jobs needs a GPU, so the GPUs take jobs until it starts.")
                session.client.persist(Ops.resume_gpus(node))
            is_paused = False
        elif not is_paused or monotonic() >= renew_s:
            body = {"duration": f"{_PAUSE_S}s", "let_finish": True}
            session.client.persist(Ops.pause_gpus(node, body=body))
            renew_s, is_paused = monotonic() + _PAUSE_S / 3, True
        time.sleep(_LOOK_S)


def _has_queued_call(session: Session, parents: Container[str]) -> bool:
    """Return whether one of these jobs has submitted a job that waits for a GPU."""
    queued = session.client.persist(Ops.list_jobs(state=["pending"]))["items"]
    calls = (job["id"] for job in queued if job["cause"] and job["cause"]["id"] in parents)
    specs = (
        session.client.persist(Ops.get_job(job_id))["spec"] for job_id in islice(calls, _CALLS)
    )
    return any(spec.get("gpu") for spec in specs)


def _jobs_at_stake(session: Session, node: str) -> dict[str, str]:
    """Return the names of the jobs that wouldn't come back, by id. On 0.9.0, all come back."""
    cards = session.client.persist(Ops.list_gpus(node=node))["items"]
    holders = (holder for card in cards for holder in card["jobs"])
    return {each["job"]: display_name(each) for each in holders if not each.get("restarts", True)}
