"""Declare the options with which `job create` and `run` describe a job."""

from __future__ import annotations

import os
from collections.abc import Callable
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, TypeVar

import click

from jobd.cli.base.complete import JOB, POOL
from jobd.cli.base.options import input_option, no_cache_option

if TYPE_CHECKING:
    from jobd.files.env_files import EnvFile

TYPES: Final = click.Choice(["command", "container", "js", "javascript", "python", "wasm"])
_F = TypeVar("_F", bound=Callable[..., Any])


def with_slashes(
    _ctx: click.Context, _parameter: click.Parameter, paths: tuple[str, ...]
) -> tuple[str, ...]:
    """Return paths in a job's working directory as nodes write them, even if typed on Windows."""
    return tuple(path.replace(os.sep, "/") for path in paths)


def _only(_ctx: click.Context, _option: click.Parameter, files: tuple[str, ...]) -> str | None:
    if len(files) > 1:
        raise click.BadParameter("this command takes one file; use `jobctl apply` for several")
    return files[0] if files else None


def _read_files(
    ctx: click.Context, _option: click.Parameter, files: tuple[str, ...]
) -> tuple[EnvFile, ...]:
    if not files or ctx.resilient_parsing:
        return ()
    from jobd.files.env_files import read_env_files

    return read_env_files(files, Path())


set_option: Final = click.option(
    "--set",
    "settings",
    multiple=True,
    metavar="KEY=VALUE",
    help="Set any key of the spec, such as kill_grace=5m, retry.delay=1m or 'args=[a, b]'. "
    "It overrides other flags, and `null` removes the key. Repeatable.",
)
env_file_option: Final = click.option(
    "--env-file",
    multiple=True,
    type=click.Path(),
    metavar="FILE",
    callback=_read_files,
    help="Set the variables in this file of NAME=VALUE lines. --env overrides them. Repeatable.",
)
_OPTIONS: Final = (
    click.option(
        "-f",
        "--file",
        multiple=True,
        callback=_only,
        metavar="FILE|-",
        help="Read the spec from a YAML or JSON file, or from stdin with `-`. Other flags "
        "replace its values, and add to its lists and mappings. --cron and --on-event replace "
        "their lists.",
    ),
    click.option(
        "-t",
        "--type",
        "type_",
        type=TYPES,
        default=lambda: "js" if click.get_current_context().params.get("module") else "command",
        show_default="command, or js with --module",
        help="The type of job. With `python` or `wasm`, the command is a script or a module on "
        "this machine, which is sent along with the job. A script's PEP 723 dependencies "
        "are installed first.",
    ),
    click.option(
        "--image",
        help="Run in a container from this image. Without a command, the image's default "
        "command runs.",
    ),
    click.option(
        "--build",
        metavar="DIR",
        help="Send this folder, and run in the image that the node builds from its Dockerfile. "
        "--build-arg, --target and --no-cache work as in `docker build`.",
    ),
    click.option(
        "--module",
        metavar="FILE|NAME",
        help="The file or stored module that a JavaScript job runs.",
    ),
    click.option(
        "-v",
        "--volume",
        "volumes",
        multiple=True,
        metavar="SOURCE:TARGET",
        help="Give a command a folder that lasts on its node, as in cifar:data. In a container, "
        "mount a directory or a named volume. Repeatable.",
    ),
    click.option(
        "-p",
        "--port",
        "ports",
        multiple=True,
        metavar="[NODE_PORT:]PORT",
        help="Publish a container port on the node, by default on any free port. Repeatable.",
    ),
    click.option(
        "-e",
        "--env",
        "environment",
        multiple=True,
        metavar="K=V",
        help="Set an environment variable. Repeatable.",
    ),
    env_file_option,
    click.option(
        "--secret",
        "secrets",
        multiple=True,
        metavar="K=NAME",
        help="Set the environment variable K to the secret NAME. Repeatable.",
    ),
    click.option(
        "--label",
        "labels",
        multiple=True,
        metavar="K=V",
        help="Add a label to the job. Repeatable.",
    ),
    click.option("--cpu", type=float, help="How many CPU cores to reserve."),
    click.option(
        "--memory", metavar="SIZE", help="How much memory to reserve, such as 512MiB or 2G."
    ),
    click.option("--gpu", type=int, metavar="N", help="How many GPUs to reserve."),
    click.option(
        "--gpu-memory",
        metavar="SIZE",
        help="Memory to reserve on each GPU.  [default: the whole GPU]",
    ),
    click.option("--timeout", metavar="DURATION", help="Time limit for each attempt, such as 5m."),
    click.option("--retry", type=int, metavar="N", help="Retry up to N times if the job fails."),
    click.option(
        "--resumable",
        is_flag=True,
        help="The command can resume: after an interruption, start it again among its files. A "
        "retry or a resume gets those files too.",
    ),
    click.option(
        "--checkpoint",
        is_flag=True,
        help="Like --resumable, but keep only the directory $JOBD_CHECKPOINT.",
    ),
    click.option(
        "--priority",
        type=int,
        help="From 0 to 100. Jobs with a higher priority start first.  [default: 50]",
    ),
    click.option(
        "--notify", is_flag=True, help="Notify you through your alerts when the job ends."
    ),
    click.option(
        "--preempt",
        is_flag=True,
        help="To make room, interrupt jobs that have a lower priority and a checkpoint.",
    ),
    click.option(
        "--isolated",
        is_flag=True,
        help="Hide the node's files, sockets and processes from a command or a Python job.",
    ),
    click.option(
        "--concurrency",
        multiple=True,
        metavar="KEY=N[/PER]",
        help="Share a limit with other jobs. For example, api=4 allows 4 jobs at once, and "
        "api=60/1m allows 60 starts a minute. Repeatable.",
    ),
    click.option(
        "--at", metavar="TIME", help="Start at this time, such as 2026-12-01T09:00:00+01:00."
    ),
    click.option("--delay", metavar="DURATION", help="Start after this delay, such as 10m."),
    click.option(
        "--cron",
        multiple=True,
        metavar="EXPR",
        help="Run on this cron schedule, such as '0 2 * * *'. Repeatable.",
    ),
    click.option("--every", metavar="DURATION", help="Run at this interval, such as 15m."),
    click.option(
        "--on-event",
        "on_event",
        multiple=True,
        metavar="TYPE",
        help="Run for each event of this type, such as order:made or 'order:*'. Repeatable.",
    ),
    click.option(
        "--timezone",
        metavar="ZONE",
        help="The time zone for --cron, such as Europe/Berlin.  [default: UTC]",
    ),
    click.option("--node", help="Run only on this node."),
    click.option("--pool", type=POOL, help="Run in this pool, on Ray or Kubernetes."),
    click.option(
        "--cwd",
        help="The working directory. A relative path is resolved from your current directory, "
        "and the job then runs on this machine's node.",
    ),
    click.option(
        "--project",
        metavar="DIR",
        help="Send this folder, and run the job with the Python packages in its uv.lock, "
        "requirements.txt, pyproject.toml or setup.py.",
    ),
    click.option(
        "--workspace",
        metavar="DIR",
        help="Like --project DIR, but in a folder that lasts on its node, so each run "
        "finds the files of the earlier runs. A container has its image's packages.",
    ),
    click.option(
        "--extra",
        "extras",
        multiple=True,
        metavar="NAME",
        help="Install this extra of the project. Repeatable.",
    ),
    click.option(
        "--group",
        "groups",
        multiple=True,
        metavar="NAME",
        help="Install this dependency group of the project. Repeatable.",
    ),
    click.option(
        "--send",
        multiple=True,
        metavar="PATH",
        help="Copy this file or folder into the job's working directory. Repeatable.",
    ),
    click.option(
        "--from-job",
        "from_jobs",
        multiple=True,
        type=JOB,
        metavar="JOB[:PATH]",
        help="Copy this finished job's artifacts, or only one path among them, into the working "
        "directory, without downloading them. They replace sent files with the same paths. "
        "Repeatable.",
    ),
    click.option(
        "--dataset",
        "datasets",
        multiple=True,
        metavar="NAME[:TARGET]",
        help="Let the job read this dataset in the folder TARGET, which defaults to NAME. Only a "
        "container's TARGET can be absolute. Repeatable.",
    ),
    click.option(
        "--get",
        multiple=True,
        metavar="PATH",
        callback=with_slashes,
        help="Keep this file, folder or glob pattern as an artifact, even if the job fails. jobctl "
        "downloads it if it waits for the job. Repeatable.",
    ),
    click.option(
        "--cache",
        metavar="DURATION",
        help="Reuse the result of an identical job for this long, such as 7d.",
    ),
    click.option(
        "--cache-version",
        metavar="TEXT",
        help="With --cache, a version for inputs that JobD can't see, such as a volume. Change it "
        "whenever they change.",
    ),
    no_cache_option,
    click.option("--user", help="Run as this user."),
    input_option,
    click.option("--tasks", type=int, help="Split the job into this many numbered tasks."),
    click.option("--parallelism", type=int, help="How many tasks may run at the same time."),
    set_option,
    click.option(
        "--idempotency-key",
        metavar="KEY",
        help="Repeating the command with the same key within 24 hours doesn't create a second job.",
    ),
)


def spec_options(command: _F) -> _F:
    """Add the options that describe a job."""
    for option in reversed(_OPTIONS):
        command = option(command)
    return command
