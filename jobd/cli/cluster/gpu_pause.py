"""Before a GPU pause, name the jobs that it would end, and offer to wait for them."""

from __future__ import annotations

import time
from typing import Final

import click

from jobd.cli.base.ending import shown_id
from jobd.cli.base.job_text import display_name
from jobd.cli.base.output import note
from jobd.cli.base.session import Session
from jobd.client.endpoints import Ops

_LOOK_S: Final = 0.5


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
    # The first request checks the duration, which counts only from the end of the wait.
    for lasts in dict.fromkeys((duration, None)):
        session.client.call(Ops.pause_gpus(node, body={"duration": lasts, "let_finish": True}))
    note("Waiting. Meanwhile, no new job gets these GPUs. Ctrl-C calls the pause off.")
    try:
        while _jobs_at_stake(session, node):
            time.sleep(_LOOK_S)
    except KeyboardInterrupt:
        session.client.call(Ops.resume_gpus(node))
        raise


def _jobs_at_stake(session: Session, node: str) -> dict[str, str]:
    """Return the names of the jobs that wouldn't come back, by id. On 0.9.0, all come back."""
    cards = session.client.persist(Ops.list_gpus(node=node))["items"]
    holders = (holder for card in cards for holder in card["jobs"])
    return {each["job"]: display_name(each) for each in holders if not each.get("restarts", True)}
