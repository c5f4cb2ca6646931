"""jobctl stream redrive and commit: for jobs that consume a topic."""

from __future__ import annotations

from typing import Final
from urllib.parse import quote

import click

from jobd.cli.client import path_of
from jobd.cli.complete import TOPIC
from jobd.cli.output import note
from jobd.cli.session import Session, pass_session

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
    path = f"{path_of('stream', topic)}/groups/{quote(group, safe='')}/redrive"
    answer = session.client.request("POST", path).json
    count = answer["records"]
    note(f"{count} record{'' if count == 1 else 's'} of {answer['dead_letters']} to process")


@click.command()
@click.option(
    "--offset",
    type=click.IntRange(0),
    help="Of the last record that is processed.  [default: the last of the batch]",
)
@click.option(
    "--batch-token",
    envvar="JOBD_STREAM_TOKEN",
    required=True,
    metavar="JOB:ATTEMPT",
    help="The attempt that commits.  [default: $JOBD_STREAM_TOKEN]",
)
@pass_session
def commit(session: Session, offset: int | None, batch_token: str) -> None:
    """Commit records from within the job that has them.

    They don't come again if the job fails. A job that succeeds needs no commit.
    """
    path = f"{path_of('job', batch_token.partition(':')[0])}/commit"
    session.client.request("POST", path, body={"token": batch_token, "offset": offset})


COMMANDS: Final = (commit, redrive)
