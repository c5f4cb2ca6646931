"""Define the options of `job create` and `run`, and build a job spec from them.

Values such as `5m` and `512MiB` are sent as they were typed. The node parses and validates them.
"""

from __future__ import annotations

import codecs
import os
import re
import shlex
from collections.abc import Callable, Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, TypeVar

import click
from click.core import ParameterSource

from actors.core.docker.options import VARIABLE_ADVICE
from actors.core.supervisor.volume import is_name, volume_of
from jobd.cli.base.complete import JOB, POOL
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.given_input import input_key, read_argument
from jobd.cli.base.options import input_option, no_cache_option
from jobd.cli.base.output import warn
from jobd.cli.long_help import LongHelp
from jobd.cli.specs.module_files import module_files, python_file, python_spec
from jobd.client.spec_changes import changed

TYPES: Final = click.Choice(["command", "container", "js", "javascript", "python", "wasm"])
ARGV: Final = "jobd.argv"  # in the context: the words behind `--`, None without it
TYPED: Final = "jobd.typed"  # likewise: all arguments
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


def _variables(
    ctx: click.Context, _option: click.Parameter, files: tuple[str, ...]
) -> dict[str, str]:
    if not files or ctx.resilient_parsing:
        return {}
    from jobd.files.env_files import plain_variables

    return plain_variables(files, Path(), warn)


env_file_option: Final = click.option(
    "--env-file",
    multiple=True,
    type=click.Path(),
    metavar="FILE",
    callback=_variables,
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
        default="command",
        show_default=True,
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
        help="Send this folder, and run in the image that the node builds from its Dockerfile.",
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
        help="Continue in the same working directory after an interruption, a retry or a resume.",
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
        metavar="JOB",
        help="Copy this finished job's artifacts into the working directory, without downloading "
        "them. They replace sent files with the same paths. Repeatable.",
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
    click.option(
        "--set",
        "settings",
        multiple=True,
        metavar="KEY=VALUE",
        help="Set any key of the spec, such as kill_grace=5m, retry.delay=1m or 'args=[a, b]'. "
        "It overrides other flags, and `null` removes the key. Repeatable.",
    ),
    click.option(
        "--idempotency-key",
        metavar="KEY",
        help="Repeating the command with the same key within 24 hours doesn't create a second job.",
    ),
)


class SpecCommand(LongHelp):
    """A command that takes a job's command behind `--`, where no word has another meaning."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        """Keep what stands behind the first `--` from click, which would take it for arguments.

        Raises Failure when one of our options was found within a command that stands before it.
        """
        own, ctx.meta[ARGV] = args, None
        if "--" in args:
            place = args.index("--")
            own, ctx.meta[ARGV] = args[:place], tuple(args[place + 1 :])
        ctx.meta[TYPED] = tuple(args)
        left = super().parse_args(ctx, list(own))
        words = list(ctx.params.get("words") or ())
        if problem := _ambiguity(own, words, is_whole=ctx.meta[ARGV] is None):
            raise Failure(
                problem,
                remedy="Put the command after --, so that all of its arguments are passed to it.",
                exit_code=USAGE,
            )
        return left


def _ambiguity(args: list[str], words: list[str], *, is_whole: bool) -> str | None:
    """Describe an option in `args` that the user may have meant for the command `words`."""
    ends = [i + len(words) for i in range(len(args) + 1) if args[i : i + len(words)] == words]
    if not ends:
        return f"a jobctl option appears in the middle of the command {' '.join(words)!r}"
    if not is_whole or (len(words) == 1 and " " in words[0]):
        return None  # the command is after `--` or in quotes
    for flag in (each.partition("=")[0] for each in args[ends[-1] :]):
        # Many programs have these flags, as in `docker compose up -d`.
        if flag in ("-d", "--detach", "--name"):
            return f"{flag} could belong to jobctl or to the command"
    return None


def spec_options(command: _F) -> _F:
    """Add the options that describe a job."""
    for option in reversed(_OPTIONS):
        command = option(command)
    return command


def make_spec(
    name: str,
    words: Sequence[str],
    argv: Sequence[str] | None,
    *,
    type_: str,
    image: str | None,
    module: str | None,
    **options: Any,
) -> dict[str, Any]:
    """Return the spec that options make, the words before `--`, and `argv`, those behind it."""
    if image is not None:
        if type_ not in ("command", "container"):
            raise Failure(f"--image can't be combined with -t {type_}", exit_code=USAGE)
        type_, words = "container", (image, *words)
    if options["build"] is None:
        program = what_runs(type_, words, argv, module)
    else:
        type_, program = "container", container_command(words, argv or ())
    spec = {"name": name, "type": type_, **program}
    if type_ != "container":
        _check_without_image(options)
    if options["cache_version"] is not None and options["cache"] is None:
        remedy = "Say how long the result may be reused, for example with --cache 7d."
        raise Failure("--cache-version needs --cache", remedy=remedy, exit_code=USAGE)
    spec |= keys_of(options)
    if options["settings"]:
        from jobd.cli.specs.settings import with_settings  # it loads the spec reader

        spec = with_settings(spec, options["settings"])
    if type_ == "python":
        return python_spec(spec, Path((*words, *(argv or ()))[0]))
    return spec


def _check_without_image(options: dict[str, Any]) -> None:
    """Raise Failure for the forms of -p and -v that need a container."""
    remedy = (
        "Name an image with --image. If the option belongs to your command, put the "
        "command after --."
    )
    ctx = click.get_current_context(silent=True)
    may_name_image = ctx and ctx.info_name == "run" and ctx.params["words"]
    if ctx and may_name_image and ctx.get_parameter_source("type_") is ParameterSource.DEFAULT:
        line = shlex.join(["jobctl", "run", "--type", "container", *ctx.meta[TYPED]])
        remedy = f"If {ctx.params['words'][0]} is an image, use `{line}`. Otherwise, add --image."
    if options["ports"]:
        raise Failure("-p is only for containers", remedy=remedy, exit_code=USAGE)
    for text in options["volumes"]:
        volume = volume_of(text)
        has_relative_target = volume["target"] and not volume["target"].startswith("/")
        if not (is_name(volume["source"]) and has_relative_target):
            raise Failure(
                f"-v {text} is only for containers; a command takes a name and a relative "
                "folder, as in -v cifar:data",
                remedy=remedy,
                exit_code=USAGE,
            )


def keys_of(options: dict[str, Any]) -> dict[str, Any]:
    """Return the keys that flags set, except for the job's name and program. Raises Failure."""
    retry = options["retry"]
    wanted = {
        "environment": options["env_file"]
        | environment_of(options["environment"], options["secrets"]),
        "labels": pairs("--label", options["labels"]),
        "resources": _given(
            cpu=options["cpu"],
            memory=options["memory"],
            gpu=_given(count=options["gpu"], memory=options["gpu_memory"]) or None,
        ),
        "timeout": options["timeout"],
        "retry": {"max_attempts": retry + 1} if retry is not None else None,
        "priority": options["priority"],
        "notify": options["notify"] or None,
        "preempt": options["preempt"] or None,
        "isolated": options["isolated"] or None,
        "concurrency": list(map(_limit, options["concurrency"])),
        "trigger": _trigger(options),
        "placement": _given(node=options["node"], pool=options["pool"]),
        "cwd": options["cwd"],
        "build": options["build"],
        "project": options["project"],
        "extras": list(options["extras"]),
        "groups": list(options["groups"]),
        "files": [
            *options["send"],
            *({"job": each} for each in options["from_jobs"]),
            *map(_dataset, options["datasets"]),
        ],
        "artifacts": list(options["get"]),
        "cache": _given(ttl=options["cache"], version=options["cache_version"]),
        "user": options["user"],
        "volumes": list(options["volumes"]),
        "ports": list(options["ports"]),
        "tasks": options["tasks"],
        "parallelism": options["parallelism"],
    }
    keys = {key: value for key, value in wanted.items() if value not in (None, {}, [])}
    if options["checkpoint"] or options["resumable"]:
        keys["checkpoint"] = {"folder": True} if options["resumable"] else {}
    return changed(options["docker_keys"], keys) | input_key(options["inputs"])


def _limit(text: str) -> dict[str, Any]:
    found = re.fullmatch(r"(.+)=([0-9]{1,18})(?:/(.+))?", text)
    if found is None:
        raise Failure(
            f"--concurrency must be KEY=N or KEY=N/PER, not {text!r}",
            remedy="Write api=4 for four jobs at once, or api=60/1m for 60 starts a minute.",
            exit_code=USAGE,
        )
    return _given(key=found[1], max=int(found[2]), per=found[3])


def _dataset(text: str) -> dict[str, str]:
    name, colon, target = text.partition(":")
    if ":" in target:
        remedy = "A dataset is always read-only, so it takes no options."
        raise Failure(
            f"--dataset must be NAME[:TARGET], not {text!r}", remedy=remedy, exit_code=USAGE
        )
    return {"dataset": name} | ({"target": target} if colon else {})


def what_runs(
    type_: str, words: Sequence[str], argv: Sequence[str] | None, module: str | None
) -> dict[str, Any]:
    """Return the keys of a spec that name its command, image or module. Raises Failure."""
    if type_ in ("js", "javascript"):
        return _js(module, (*words, *(argv or ())))
    if module is not None:
        raise Failure("--module requires -t js", exit_code=USAGE)
    if type_ == "python":
        return _python((*words, *(argv or ())))
    if type_ == "wasm":
        return _wasm((*words, *(argv or ())))
    return _container(words, argv or ()) if type_ == "container" else _command(words, argv)


def read_spec(file: str) -> bytes:
    """Return the text of a spec's file; `-` is stdin. PowerShell's `>` writes UTF-16: take it, too.

    Raises Failure.
    """
    text = read_argument(f"@{file}")
    if text.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE)):
        with suppress(UnicodeDecodeError):  # the spec's reader says what is wrong
            return text.decode("utf-16").encode()
    return text


def _command(words: Sequence[str], argv: Sequence[str] | None) -> dict[str, Any]:
    if words and argv is not None:
        raise Failure(
            f"{' '.join(words)!r} comes before --, but the rest of the command comes after it",
            remedy="Put the whole command after --.",
            exit_code=USAGE,
        )
    if len(words) == 1 and any(c.isspace() for c in words[0]):
        return {"shell": words[0]}
    if not (command := words or argv):
        raise Failure(
            "no command was given",
            remedy="Give it as one string, or as words after --.",
            exit_code=USAGE,
        )
    return {"cmd": command[0], "args": list(command[1:])}


def _container(before: Sequence[str], argv: Sequence[str]) -> dict[str, Any]:
    if not (words := (*before, *argv)):
        raise Failure(
            "no image was given",
            remedy="The job's name comes first: `jobctl job create NAME -t container IMAGE`.",
            exit_code=USAGE,
        )
    if before:
        return {"image": words[0]} | container_command(before[1:], argv)
    return {"image": words[0]} | container_command((), argv[1:])


def container_command(before: Sequence[str], argv: Sequence[str]) -> dict[str, Any]:
    """Return a container's key `command`, if there are words before or after `--`."""
    if len(before) == 1 and not argv and any(c.isspace() for c in before[0]):
        return {"command": before[0]}
    command = [*before, *argv]
    return {"command": command} if command else {}


def _js(module: str | None, words: Sequence[str]) -> dict[str, Any]:
    if module is None or words:
        raise Failure(
            "a js job needs --module FILE or NAME, and can't have a command", exit_code=USAGE
        )
    file = Path(module)
    return module_files(file) if file.is_file() else {"module": module}


def _python(words: Sequence[str]) -> dict[str, Any]:
    if not words or not Path(words[0]).is_file():
        raise Failure(
            f"there is no file {words[0]}" if words else "no script was given",
            remedy="Give a Python file on this machine, followed by its arguments.",
            exit_code=USAGE,
        )
    script, *args = words
    return python_file(script, Path(script)) | ({"args": args} if args else {})


def _wasm(words: Sequence[str]) -> dict[str, Any]:
    if not words:
        raise Failure(
            "no module was given",
            remedy="Give a .wasm file on this machine, followed by its arguments.",
            exit_code=USAGE,
        )
    module, *args = words
    return {"module": module} | ({"args": args} if args else {})


def _trigger(options: dict[str, Any]) -> dict[str, Any]:
    cron = list(options["cron"])
    return _given(
        at=options["at"],
        delay=options["delay"],
        cron=(cron[0] if len(cron) == 1 else cron) or None,
        every=options["every"],
        event=list(options["on_event"]) or None,
        timezone=options["timezone"],
    )


def _given(**values: Any) -> dict[str, Any]:
    return {name: value for name, value in values.items() if value is not None}


def environment_of(texts: Sequence[str], secrets: Sequence[str]) -> dict[str, Any]:
    """Return the environment that `--env` and `--secret` give. Raises Failure."""
    if any("=" not in text for text in secrets):
        raise Failure(
            "--secret needs a variable and the name of a secret",
            remedy="Use `--secret VARIABLE=SECRET`, as in `--secret API_KEY=api-key`.",
            exit_code=USAGE,
        )
    named = {key: {"secret": name} for key, name in pairs("--secret", secrets).items()}
    if names := [text for text in texts if text.isidentifier()]:
        raise Failure(f"--env {names[0]} has no value: {VARIABLE_ADVICE}", exit_code=USAGE)
    given: dict[str, Any] = pairs("--env", texts)
    if twice := given.keys() & named.keys():
        raise Failure(f"--env and --secret both set {min(twice)}", exit_code=USAGE)
    return given | named


def pairs(option: str, texts: Sequence[str]) -> dict[str, str]:
    """Return the values of an option that takes K=V. Raises Failure."""
    found = {}
    for text in texts:
        key, equals, value = text.partition("=")
        if not equals or not key:
            raise Failure(f"{option} takes K=V, not {text!r}", exit_code=USAGE)
        found[key] = value
    return found
