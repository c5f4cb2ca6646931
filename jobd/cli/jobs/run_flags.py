"""The flags of `run` and `job create` that say how to submit a job and how to stay with it."""

from __future__ import annotations

import shlex
from collections.abc import Callable
from pathlib import Path
from typing import Any, Final, NamedTuple

import click
from click.core import ParameterSource

from jobd.cli.base.complete import JOB
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.options import follow_option, wait_option
from jobd.cli.base.output import (
    output_option,
)
from jobd.cli.base.questions import use_option
from jobd.cli.base.session import Session
from jobd.cli.jobs.job_forward import FORWARD, Forward
from jobd.cli.specs.job_options import spec_options
from jobd.cli.specs.spec_command import ARGV

EVERYDAY: Final = {
    "--name": "Name the job.",
    "--detach": "Don't wait for the job.",
    "--send": "Copy this file or folder to the job.",
    "--get": "Bring this file or folder back from the job.",
    "--workspace": "Run this project in a lasting folder, with its packages.",
    "--gpu": "Reserve this many GPUs.",
    "--image": "Run in a container from this image.",
    "--env": "Set an environment variable.",
    "--timeout": "Limit the time of each attempt, such as 5m.",
    "--cron": "Run on a schedule, such as '0 2 * * *'.",
}
SECTIONS: Final = {
    "What to run": "--name --file --image --build --type --module --set",
    "Input and variables": "--input --env --env-file --secret",
    "Projects": "--workspace --use --project --extra --group",
    "Files": "--send --get --dataset --from-job --cwd --volume",
    "Resources and placement": (
        "--cpu --memory --gpu --gpu-memory --node --pool --priority --preempt --concurrency"
    ),
    "Failures and interruptions": "--retry --timeout --resumable --checkpoint --resume",
    "When to run": "--at --delay --cron --every --timezone --on-event --adopt",
    "Many runs and cached results": (
        "--sweep --tasks --parallelism --cache --cache-version --no-cache"
    ),
    "While the job runs": "--detach --wait --follow --notify --interactive --forward --port",
}
_OPTIONS: Final = (
    click.option("--name", help="The job's name."),
    click.option(
        "-d", "--detach", is_flag=True, help="Print the job's id and exit without waiting."
    ),
    wait_option,
    follow_option,
    click.option(
        "--interactive",
        is_flag=True,
        help="Connect your terminal or piped input to the command. Its output isn't logged.",
    ),
    click.option(
        "--forward",
        "forwards",
        type=FORWARD,
        multiple=True,
        metavar="[LOCAL:]PORT",
        help="Forward a port of this machine to a port of the job while it runs. Repeatable.",
    ),
    click.option(
        "--resume",
        type=JOB,
        metavar="JOB",
        help="Continue this finished job from its checkpoint. Other flags and a command override "
        "its spec. The old spec isn't used if you give -f, or a command for a job that has neither "
        "--resumable nor --workspace.",
    ),
    click.option(
        "--sweep",
        "sweeps",
        multiple=True,
        metavar="NAME=A,B",
        help="Submit a job for each value, which replaces {NAME} in the command, environment and "
        "input. Repeat it to try all combinations. Implies --detach.",
    ),
    click.option(
        "--adopt",
        "adopts",
        is_flag=True,
        help="Replace the definition of this name even if it has another command, or belongs to "
        "another project.",
    ),
    use_option,
    spec_options,
    output_option,
)


class Request(NamedTuple):
    """The flags that say how to submit a job, and what to do until it ends."""

    file: str | None
    idempotency_key: str | None
    no_cache: bool
    resume: str | None
    sweeps: tuple[str, ...]
    detach: bool
    wait: bool
    follow: bool
    interactive: bool
    forwards: tuple[Forward, ...]
    form: str
    adopts: bool

    @property
    def stays(self) -> bool:
        """Whether a flag asks jobctl to stay until the job ends."""
        return self.wait or self.follow or self.interactive or bool(self.forwards)

    @property
    def streams(self) -> bool:
        """Whether the job's output goes to jobctl's stdout."""
        return self.follow or self.interactive or (self.stays and not self.wait)


def run_options(command: Callable[..., None]) -> Callable[..., None]:
    """Add the options that `run` and `job create` share."""
    for option in reversed(_OPTIONS):
        command = option(command)
    return command


def take_request(ctx: click.Context, options: dict[str, Any]) -> Request:
    """Remove the request's flags from `options`, and return them. Raises Failure for a conflict."""
    request = Request(*map(options.pop, Request._fields))
    ctx.ensure_object(Session).use = dict(options.pop("use"))
    if request.detach and request.stays:
        raise Failure(
            "--detach can't be combined with --wait, --follow, --interactive or --forward",
            remedy="Return to the job later, with `jobctl job wait`, `logs`, `exec` or `forward`.",
            exit_code=USAGE,
        )
    if request.sweeps and (request._replace(wait=False).stays or request.resume):
        raise Failure(
            "--sweep can't be combined with --follow, --interactive, --forward or --resume",
            remedy="Those flags are for a single job. --wait waits for the whole sweep.",
            exit_code=USAGE,
        )
    if options["workspace"] is not None:
        options["project"] = options["project"] or options["workspace"]
    if options["build"] is not None:
        _check_build(options)
    if request.file is not None:
        _check_no_program(ctx, request.file)
    if request.file == "-" and (request.interactive or "@-" in options["inputs"]):
        raise Failure(
            "`-f -` reads the spec from stdin, so --interactive and `--input @-` would get nothing",
            remedy="Put the spec in a file.",
            exit_code=USAGE,
        )
    if not options["from_jobs"] and request.resume is None:
        return request
    from jobd.cli.base.job_lookup import FROM_JOB, RESUME, look_up

    session = ctx.ensure_object(Session)
    beside_file = [Path(request.file).parent] if request.file else []
    sent_folder = options["project"] or options["build"]
    places = [sent_folder] if sent_folder else [Path(), *beside_file]
    parts = (given.partition(":") for given in options["from_jobs"])
    options["from_jobs"] = [
        look_up(session, job, FROM_JOB, places) + colon + path for job, colon, path in parts
    ]
    if request.resume is None:
        return request
    job_id = look_up(session, request.resume, RESUME, places)
    return request._replace(resume=job_id)


def _check_build(options: dict[str, Any]) -> None:
    """Raise Failure if another flag contradicts --build."""
    is_other_type = options["type_"] not in ("command", "container")
    if options["image"] or options["module"] or is_other_type:
        raise Failure(
            "--build can't be combined with --image, --module or another job type",
            remedy="Leave out the other flag. JobD names the image that it builds.",
            exit_code=USAGE,
        )


def _check_no_program(ctx: click.Context, file: str) -> None:
    """Raise Failure if the command line says what to run, as the file does too."""
    sources = map(ctx.get_parameter_source, ("first", "words", "type_", "module"))
    if ctx.meta[ARGV] or ParameterSource.COMMANDLINE in sources:
        command = "run" if ctx.command.name == "run" else "job create"
        path = shlex.quote(file)
        raise Failure(
            "the file says what to run, so -f can't be combined with arguments, -t or --module",
            remedy=f"Use `jobctl {command} -f {path}`. To rename the job, add --name. "
            f"If your command needs the file, use `--send {path}` instead of -f.",
            exit_code=USAGE,
        )
