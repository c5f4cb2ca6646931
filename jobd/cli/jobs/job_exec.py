"""`jobctl job exec` and `run --interactive`: use a shell or another command in a running job."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Final
from urllib.parse import urlencode

import click

from actors import limits
from actors.errors import Conflict, JobdError
from jobd.cli.base.client import Client
from jobd.cli.base.complete import JOB
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.job_lookup import UNFINISHED, look_up
from jobd.cli.base.output import note
from jobd.cli.base.progress import telling_why
from jobd.cli.base.screen_reads import hinted_id
from jobd.cli.base.session import Session, pass_session
from jobd.cli.jobs.follow import ENDED, wait_for
from jobd.cli.jobs.job_forward import server_named
from jobd.cli.specs.job_spec import what_runs
from jobd.cli.specs.spec_command import ARGV, SpecCommand
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson, JobJson


_SETTLE_S: Final = 3  # for the end of an attempt to reach the job's record


@click.command("exec", cls=SpecCommand)
@click.argument("reference", metavar="JOB", type=JOB)
@click.argument("words", nargs=-1, metavar="[--] CMD…")
@click.option("--task", type=click.IntRange(min=0), help="The task of a fan-out.  [default: 0]")
@pass_session
def exec_(session: Session, reference: str, words: tuple[str, ...], task: int | None) -> None:
    """Run a shell or another command in a running job, on whichever node it runs.

    The command has the job's user, variables, directory and limits, and ends with the job. It reads
    your standard input, and gets a terminal if that is a terminal. Without CMD, this starts the
    command of a job with `interactive: true`.

    JOB can also be a server, which starts if necessary. The command keeps it running, but a
    terminal does so only for five minutes after its last input or output.

    jobctl exits with the command's exit code, or with 255 if that code is unknown.
    """
    from jobd.cli.base.shell import run_shell

    argv = _argv(words, click.get_current_context().meta[ARGV])
    session.needs_quorum = False
    client = session.client
    started = _start_server(session, reference) if argv and task is None else None
    job_id = started or look_up(session, reference, UNFINISHED)
    if not argv and is_interactive(client, job_id):
        wait_for(client, job_id, until="running")
    ended = run_shell(client, job_id, argv, task=task)
    if ended.why:
        note(f"jobctl: {ended.why}")
    raise SystemExit(ended.code)


def _start_server(session: Session, name: str) -> str | None:
    """Start the server of a name unless a job of that name is running, and return the new job."""
    client = session.client
    server = server_named(client, name)
    if server is None or server["state"] in ("starting", "ready"):
        return None
    running = client.call(Ops.list_jobs(name=name, state=("running",), limit=2))["items"]
    if any(job["id"] != server["job"] for job in running):
        return None
    from jobd.cli.base.tunnels import knock

    note(f"jobctl: starting the server {name}")
    knock(client, Ops.forward_server(name))
    return str(client.call(Ops.get_server(name))["job"])


def _argv(words: tuple[str, ...], after_dashes: tuple[str, ...] | None) -> list[str]:
    """Return the command line, which is written as for `jobctl run`. Raises Failure."""
    if not words and not after_dashes:
        return []
    keys = what_runs("command", words, after_dashes, None)
    argv = ["sh", "-c", keys["shell"]] if "shell" in keys else [keys["cmd"], *keys["args"]]
    try:
        size = len(urlencode({"command": argv}, doseq=True))
    except UnicodeEncodeError:
        raise Failure("the command is not valid UTF-8", exit_code=USAGE) from None
    if size > limits.SHELL_COMMAND_BYTES:
        raise Failure(
            f"the command takes {size} bytes in a URL; the limit is {limits.SHELL_COMMAND_BYTES} "
            "(SHELL_COMMAND_BYTES)",
            remedy="Pipe it to a shell instead: `jobctl job exec JOB -- sh < script.sh`.",
            exit_code=USAGE,
        )
    return argv


def is_interactive(client: Client, job_id: str) -> bool:
    """Return whether a job's command waits for a client. Raises Failure."""
    return bool(client.call(Ops.get_job(job_id))["spec"].get("interactive"))


def interact(client: Client, job_id: str) -> JobDetailJson:
    """Run the command of a new interactive job, and return the job as it ended. Raises Failure."""
    from jobd.cli.base.shell import Disconnected, run_shell

    job = wait_for(client, job_id, until="running")
    if job["state"] in ENDED:
        return job
    if "build" in job["spec"].get("backend", {}):
        follow = f"`jobctl logs -f {hinted_id(client, job_id)}`"
        note(f"jobctl: if the image must be built, {follow} shows the progress")
    try:
        with telling_why(client, job_id) as line:
            ended = run_shell(client, job_id, (), on_started=line.close)
    except Disconnected as failure:
        failure.remedy = (
            f"If job {job_id} is still running, you have {limits.SHELL_WAIT_S} s to open another "
            "shell with `jobctl job exec` before it is cancelled."
        )
        raise
    except JobdError:
        with suppress(JobdError):  # the job's own end explains more
            if (job := _soon(client, job_id))["state"] in ENDED:
                return job
        raise
    if ended.is_unread:
        return _cancelled(client, job_id, "nothing reads its output")
    return _end_of(client, job)


def _soon(client: Client, job_id: str) -> JobDetailJson:
    return client.call(Ops.get_job(job_id, until="terminal").waiting(_SETTLE_S))


def _end_of(client: Client, began: JobJson) -> JobDetailJson:
    """Wait for a job whose command has ended. Cancel it if it is requeued, as after an eviction."""
    while (job := _soon(client, began["id"]))["state"] not in ENDED:
        if (job["state"], job["attempt"]) != ("running", began["attempt"]):
            return _cancelled(client, job["id"], "its shell was interrupted")
    return job


def _cancelled(client: Client, job_id: str, reason: str) -> JobDetailJson:
    with suppress(Conflict):  # the job may have ended by itself
        client.call(Ops.cancel_job(job_id, body={"reason": reason}))
    return wait_for(client, job_id)
