"""`jobctl stream redrive` and `commit`: commands for jobs that consume a topic."""

from __future__ import annotations

import os
from typing import Final

import click

from jobd.cli.base.complete import TOPIC
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.options import follow_option, wait_option
from jobd.cli.base.session import Session, pass_session
from jobd.client.endpoints import Ops


@click.command()
@click.argument("topic", type=TOPIC)
@click.argument("group")
@wait_option
@follow_option
@pass_session
def redrive(session: Session, topic: str, group: str, wait: bool, follow: bool) -> None:
    """Send a consumer group's dead letters to its trigger again.

    Each dead letter is redriven once, and other groups don't see it. A record that fails again
    becomes a new dead letter.
    """
    from jobd.cli.streams.redrive import see_redrive_end, start_redrive

    if wait or follow:
        raise SystemExit(see_redrive_end(session.current, topic, group, follow=follow))
    start_redrive(session.client, topic, group)


@click.command()
@click.option(
    "--offset",
    type=click.IntRange(0),
    help="The offset of the last processed record.  [default: the last record of the batch]",
)
@pass_session
def commit(session: Session, offset: int | None) -> None:
    """Commit records from inside the job that is processing them.

    Committed records are not delivered again if the job later fails. You don't need this command
    otherwise, because a job that succeeds commits its whole batch.
    """
    token = os.environ.get("JOBD_STREAM_TOKEN")
    if not token:
        raise Failure(
            "JOBD_STREAM_TOKEN is not set: only a job started by a stream trigger can commit "
            "records",
            remedy=(
                "Outside a job, use `jobctl stream reset` or `skip` to change a group's offsets."
            ),
            exit_code=USAGE,
        )
    session.client.call(
        Ops.commit_batch(token.partition(":")[0], body={"token": token, "offset": offset})
    )


COMMANDS: Final = (commit, redrive)
