"""Guess the command or the flag that you meant. This module is loaded only after an error."""

from __future__ import annotations

import shlex
from collections.abc import Sequence
from typing import Final

import click

from actors.core.docker.options import TAKES_VALUE
from jobd.cli.commands import Commands, descend

# The verbs of other tools, and the verbs that a group may have instead.
_VERBS: Final = {
    "create": ("put", "apply", "add"),
    "inspect": ("get",),
    "kill": ("cancel",),
    "port-forward": ("forward",),
    "restart": ("retry",),
    "rm": ("delete", "remove", "revoke"),
    "set": ("put",),
    "stop": ("pause", "cancel"),
    "update": ("put", "apply"),
}
# Words after `jobctl` or `jobctl job` whose counterparts take other arguments.
_COMMANDS: Final = {
    "attach": ("logs -f JOB", "exec JOB"),
    "auth": ("login",),
    "config": ("context", "node config"),
    "cp": ("job download JOB", "run --send PATH COMMAND"),
    "cron": ("schedule",),
    "execute": ("start NAME", "exec JOB"),
    "logout": ("context delete NAME",),
    "run": ("run COMMAND", "start NAME"),
    "update": ("apply -f FILE",),
}
_LISTS: Final = ("ps", "ls", "job list", "job ls")
_RUNS: Final = ("run", "job create")
_FLAGS: Final = (
    (_LISTS, ("-a", "--all"), "Leave it out: jobs in all states are already listed."),
    (_LISTS, ("-q",), "-q searches for jobs. To print only `job/ID` for each job, use `-o name`."),
)


def usage_remedy(root: click.Context, error: click.ClickException, words: Sequence[str]) -> str:
    """Return the remedy for a usage error. `words` follow jobctl's own options."""
    reached, rest = descend(root, words)
    ctx: click.Context = getattr(error, "ctx", None) or reached  # click's parser may omit it
    path = ctx.command_path.removeprefix("jobctl").strip()
    see_help = f"See `{ctx.command_path} --help`."
    meant: Sequence[str] = ()
    if isinstance(error, click.NoSuchOption | click.BadOptionUsage):
        flag = error.option_name
        own = [each.opts for each in root.command.params if each.expose_value]
        if isinstance(error, click.NoSuchOption) and [flag] in own:
            return f"Put it before the command: `jobctl {flag} … {path}`."
        if isinstance(error, click.NoSuchOption) and path in _RUNS and flag in TAKES_VALUE:
            return _misplaced_docker_flag(flag, words)
        for paths, flags, hint in _FLAGS:
            if path in paths and flag in flags:
                return f"{hint} {see_help}"
        meant = getattr(error, "possibilities", None) or ()
    elif isinstance(error, click.NoSuchCommand):
        word = error.command_name
        similar = [f"{ctx.command_path} {name}" for name in error.possibilities or ()]
        meant = _synonyms(ctx, path, word, rest[1:] if word in rest[:1] else ()) or similar
    elif "extra argument" in error.message and (noun := ctx.params.get("reference")) in rest:
        rest.remove(noun)
        return kind_remedy(noun, ctx.command.name or "", rest) or see_help
    return _did_you_mean(meant) or see_help


def _misplaced_docker_flag(flag: str, words: Sequence[str]) -> str:
    if TAKES_VALUE[flag] and words[-1] == flag:
        return f"If you mean Docker's {flag}, give it a value. Put a job's command after --."
    return "Put Docker's flags before the image, and a job's command after --."


def kind_remedy(kind: str, verb: str, words: Sequence[str]) -> str:
    """Return the remedy for a kind, such as `nodes`, in the place of a job; "" if it isn't one."""
    if (group := _group(kind)) is None:
        return ""
    found = _with_verb(group, verb, words) or _with_verb(group, "get", words) if words else []
    return _did_you_mean(found or _with_verb(group, "list", ()))


def group_remedy(kind: str, verb: str, words: Sequence[str]) -> str:
    """Return the remedy for a kind in the place of a definition, as in `pause gpu`, or else ""."""
    if (group := _group(kind)) is None:
        return ""
    return _did_you_mean(_with_verb(group, verb, words) or [f"jobctl {group.name} --help"])


def _did_you_mean(meant: Sequence[str]) -> str:
    return f"Did you mean {' or '.join(f'`{each}`' for each in meant)}?" if meant else ""


def _synonyms(ctx: click.Context, path: str, word: str, rest: Sequence[str]) -> list[str]:
    """Return the commands that a word means, in a group that has no command of that name."""
    if path in ("", "job") and word in _COMMANDS:
        return [f"jobctl {each}" for each in _COMMANDS[word]]
    if path and isinstance(ctx.command, click.Group):
        return _with_verb(ctx.command, word, rest, path)
    group = _group(rest[0]) if rest else None
    if group and (found := _with_verb(group, word, rest[1:])):
        return found
    groups = [each for each in Commands().values() if isinstance(each, click.Group)]
    found = [
        command
        for each in groups
        if each.name == "job" or word in each.commands
        for command in _with_verb(each, word, rest)
    ]
    if found and group and rest[1:]:  # as in `stop node a`: other groups would misread the noun
        return [f"jobctl {group.name} --help"]
    return [each for each in found if not each.startswith("jobctl dev ")] or found


def _group(noun: str) -> click.Group | None:
    """Return the group that a noun names, in the singular or the plural."""
    found = map(Commands().get, (noun, noun.removesuffix("s"), f"{noun}s"))
    return next((each for each in found if isinstance(each, click.Group)), None)


def _with_verb(group: click.Group, verb: str, words: Sequence[str], path: str = "") -> list[str]:
    """Return a group's command for a verb or its synonym, if any, with the words if they fit."""
    for name in (verb, *_VERBS.get(verb, ())):
        if command := group.commands.get(name):
            if command.hidden and name in ("apply", "put"):
                return ["jobctl apply -f FILE"]
            line = shlex.join([name, *(words if _fit(command, words) else ())])
            return [f"jobctl {path or group.name} {line}"]
    return []


def _fit(command: click.Command, words: Sequence[str]) -> bool:
    if command.name in ("create", "put") and any("=" in word for word in words):
        return False  # the value may be a secret
    try:
        _, extra, _ = command.make_parser(click.Context(command)).parse_args(list(words))
    except click.UsageError:
        return False
    return not extra
