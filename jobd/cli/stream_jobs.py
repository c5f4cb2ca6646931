"""jobctl stream redrive and commit: for jobs that consume a topic."""

from __future__ import annotations

import os
from typing import Final

import click

from jobd.cli.client import path_of
from jobd.cli.complete import TOPIC
from jobd.cli.failure import USAGE, Failure
from jobd.cli.output import note
from jobd.cli.session import Session, pass_session
from jobd.cli.stream_groups import group_path

__all__ = ["COMMANDS"]


@click.command()
@click.argument("topic", type=TOPIC)
@click.argument("group")
@pass_session
def redrive(session: Session, topic: str, group: str) -> None:
    """Have a group's trigger process its dead letters again.

    Each dead letter is redriven once, and no other group sees it. What fails again is a new dead
    letter.
    """
    answer = session.client.request("POST", f"{group_path(topic, group)}/redrive").json
    count = answer["records"]
    note(f"{count} record{'' if count == 1 else 's'} of {answer['dead_letters']} to process")


@click.command()
@click.option(
    "--offset",
    type=click.IntRange(0),
    help="Of the last record that is processed.  [default: the last of the batch]",
)
@pass_session
def commit(session: Session, offset: int | None) -> None:
    """Commit records from within the job that has them.

    They don't come again if the job fails. A job that succeeds needs no commit.
    """
    token = os.environ.get("JOBD_STREAM_TOKEN")
    if not token:
        raise Failure(
            "JOBD_STREAM_TOKEN is not set: only a job of a stream trigger has records to commit",
            remedy="`jobctl stream reset` and `skip` move a group from outside.",
            exit_code=USAGE,
        )
    path = f"{path_of('job', token.partition(':')[0])}/commit"
    session.client.request("POST", path, body={"token": token, "offset": offset})


COMMANDS: Final = (commit, redrive)
