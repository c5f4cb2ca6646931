"""Suggest commands for a rejected line whose meaning isn't clear enough to run it."""

from __future__ import annotations

import re
import shlex
from collections.abc import Sequence
from difflib import get_close_matches
from typing import Final

import click

from actors.core.docker.options import TAKES_VALUE
from jobd.cli.commands import ENTRY_POINTS, Commands, Jobctl
from jobd.cli.guesses.flags import CONNECTION_FLAGS
from jobd.cli.guesses.reading import Reading
from jobd.cli.guesses.rules import find_noun, first_fitting, is_spec_file, readings

_MOST_COMMANDS: Final = 3
_TYPO_SIMILARITY: Final = 0.75
_FLAG_SIMILARITY: Final = 0.65
_FILE_OF_JOB: Final = re.compile(r"([^:]+):([^/].*)")  # a download takes only relative paths
_EDIT: Final = ("get --spec NAME", "apply -f FILE")
_SUBMIT: Final = ("run COMMAND", "run -f FILE", "start NAME")
_SCHEDULE: Final = ("job create NAME --cron CRON -- COMMAND", "apply -f FILE")
_DELETE: Final = ("job delete NAME", "delete NAME")
# The beginnings of lines that have several meanings, or whose counterparts take other arguments.
# NAME stands for the line's argument.
CHOICES: Final[dict[str, tuple[str, ...]]] = {
    "app run": ("app deploy FILE", "run --project . COMMAND"),
    "app stop": ("app delete NAME",),
    "auth": ("login", "token create NAME", "context delete NAME"),
    "build": ("run --build .",),
    "config": ("context show", "node config NODE"),
    "cp": ("job download JOB --folder", "run --send PATH COMMAND"),
    "create": ("apply -f FILE", "run COMMAND"),
    "daemon-reload": ("apply -f FILE",),
    "deploy": ("apply -f FILE", "app deploy FILE"),
    "destroy": _DELETE,
    "edit": _EDIT,
    "execute": ("start NAME", "exec NAME"),
    "export": ("get --spec NAME", "backup create DIRECTORY"),
    "image": ("node disk NODE",),
    "init": ("explain job", "apply -f FILE"),
    "job pause": ("job hold NAME", "pause NAME"),
    "job resume": ("job release NAME", "resume NAME", "retry --resume NAME"),
    "job run": _SUBMIT,
    "job stop": ("job cancel JOB",),
    "job rm": ("job delete JOB",),
    "launch": _SUBMIT,
    "logout": ("context delete NAME",),
    "node add": ("invite --node",),
    "node delete": ("cluster remove NAME",),
    "node remove": ("cluster remove NAME",),
    "node rm": ("cluster remove NAME",),
    "remove": _DELETE,
    "restart": ("retry NAME", "start NAME", "node restart NAME"),
    "rm": _DELETE,
    "rollout": ("get NAME", "retry NAME", "app rollback NAME"),
    "schedule add": _SCHEDULE,
    "schedule create": _SCHEDULE,
    "schedule history": ("ps --name NAME",),
    "secret import": ("secret put --env-file FILE",),
    "stop": ("cancel NAME", "pause NAME"),
    "submit": _SUBMIT,
    "system": ("status", "node disk NODE", "node prune NODE"),
    "up": ("apply -f FILE",),
    "update": _EDIT,
    "var": ("secret list", "kv list NAMESPACE"),
    "webhook": ("trigger list", "hook list"),
    "volume": ("dataset list", "node disk NODE"),
}
# The commands whose required arguments alone would show too little.
USAGES: Final = {
    "broadcast run": "broadcast run -- COMMAND",
    "exec": "exec JOB -- COMMAND",
    "job create": "job create NAME -- COMMAND",
    "job exec": "job exec JOB -- COMMAND",
    "login": "login INVITE",
    "ps": "ps --name NAME --state STATE",
    "run": "run -- COMMAND",
    "start": "start NAME --input KEY=VALUE",
}
# The verbs at the top also take these kinds.
_WORK_GROUPS: Final = ("job", "pipeline", "schedule", "server", "trigger", "hook")
_READING_VERBS: Final = ("definitions", "get", "list", "logs", "ls", "queue", "status", "top")
_FLAGS: Final = {
    ("list", "-q"): "-q searches for jobs. To print only their ids, use `jobctl ps -o name`.",
    ("list", "--filter"): "Use a flag for each field, as in `jobctl ps --state failed`.",
    ("apply", "--dry-run"): "To preview the changes, use `jobctl diff -f FILE`.",
}


def usage_remedy(root: click.Context, error: click.ClickException, words: Sequence[str]) -> str:
    """Return the remedy for a usage error. `words` follow jobctl's own options."""
    if words and words[0] == "help":
        words = words[1:]
    typed = Reading.of(root, words)
    see_help = f"See `{typed.ctx.command_path} --help`."
    if isinstance(error, click.NoSuchCommand):
        return _did_you_mean(_commands_for(root, words)) or see_help
    if isinstance(error, click.NoSuchOption | click.BadOptionUsage):
        if remedy := _flag_remedy(typed, error):
            return remedy
    elif typed.fits():
        return see_help  # a value is wrong, and the error says why
    if isinstance(typed.ctx.command, click.Group):
        return see_help
    usage = USAGES.get(" ".join(typed.path)) or _synopsis(typed)
    return f"The usual form is `jobctl {usage}`. {see_help}"


def kind_remedy(kind: str, verb: str, words: Sequence[str]) -> str:
    """Return the remedy for a kind, such as `nodes`, in the place of a job; "" if it isn't one."""
    if not words:
        return _remedy_in_group(kind, ["list"])
    return _remedy_in_group(kind, [verb, *words], ["get", *words], ["list"])


def group_remedy(kind: str, verb: str, words: Sequence[str]) -> str:
    """Return the remedy for a kind in the place of a definition, as in `delete node`, or ""."""
    return _remedy_in_group(kind, [verb, *words], ["--help"])


def _remedy_in_group(kind: str, *endings: Sequence[str]) -> str:
    """Suggest the first of these lines that a kind's group accepts."""
    group = find_noun(click.Context(Jobctl(commands=Commands())), kind)
    if group is None:
        return ""
    found = first_fitting(Reading.of(group, ending) for ending in endings)
    return _did_you_mean([shlex.join(found.line)]) if found else ""


def _flag_remedy(typed: Reading, error: click.NoSuchOption | click.BadOptionUsage) -> str:
    flag, verb = error.option_name, typed.ctx.command.name or ""
    if hint := _FLAGS.get((verb, flag)):
        return hint
    if isinstance(error, click.BadOptionUsage):
        return ""
    if flag in CONNECTION_FLAGS and typed.path[:1] not in (["context"], ["login"]):
        return f"Put it before the command: `jobctl {flag} … {shlex.join(typed.path)}`."
    if "--build" in typed.options and flag in TAKES_VALUE:
        return _misplaced_docker_flag(flag, typed.words)
    names = [name.removeprefix("--") for name in typed.options if name.startswith("--")]
    if similar := get_close_matches(flag.removeprefix("--"), names, cutoff=_FLAG_SIMILARITY):
        return f"Did you mean `--{similar[0]}`?"
    # For other verbs, leaving out a flag could do harm. A token is never printed.
    if verb in _READING_VERBS and flag != "--token":
        kept = [word for word in typed.words if word.partition("=")[0] != flag]
        line = _suggestion(typed._replace(words=kept))
        return f"Use `jobctl {line}`, or see `{typed.ctx.command_path} --help`."
    return ""


def _misplaced_docker_flag(flag: str, words: Sequence[str]) -> str:
    if TAKES_VALUE[flag] and words[-1] == flag:
        return f"If you mean Docker's {flag}, give it a value. Put a job's command after --."
    return "Put Docker's flags before the image, and a job's command after --."


def _commands_for(root: click.Context, words: Sequence[str]) -> list[str]:
    """Return the commands that a line with an unknown command may mean."""
    if len(words) > 2 and not find_noun(root, words[0]) and find_noun(root, words[1]):
        words = [words[1], words[0], *words[2:]]
    group = find_noun(root, words[0])
    typed = Reading.of(group, words[1:]) if group else Reading.of(root, words)
    if choices := _choices(typed):
        return choices
    for reading in readings(root, words):
        if not isinstance(reading.ctx.command, click.Group):
            return [_suggestion(reading)]
    if not typed.words or not isinstance(typed.ctx.command, click.Group):
        return []
    if group is None and (commands := _in_any_group(root, words)):
        return commands
    verb, *rest = typed.words
    if similar := get_close_matches(verb, typed.ctx.command.commands, cutoff=_TYPO_SIMILARITY):
        return [_suggestion(Reading.of(typed.ctx, [name, *rest])) for name in similar]
    if group is None:
        return []
    if group.info_name in _WORK_GROUPS and (top := first_fitting([Reading.of(root, typed.words)])):
        return [_suggestion(top)]
    # The unknown word may be a name, as in `node pc`.
    shown = first_fitting([Reading.of(group, ["get", *typed.words]), Reading.of(group, ["list"])])
    return [_suggestion(shown), _synopsis(typed)] if shown else [_synopsis(typed)]


def _choices(typed: Reading) -> list[str]:
    """Return the entry of `CHOICES` for a line, with the line's argument if it has only one."""
    if not typed.words:
        return []
    verb, *rest = typed.words
    group = " ".join(typed.path)
    choices = CHOICES.get(f"{group} {verb}", ())
    if not choices and group in ("", *_WORK_GROUPS):
        choices = CHOICES.get(verb.removesuffix("s"), ())
    if choices == _SUBMIT and rest and is_spec_file(rest[-1]):
        return [shlex.join([command, "-f", rest[-1]]) for command in ("run", "apply")]
    if verb == "cp" and len(rest) == 2 and (source := _FILE_OF_JOB.fullmatch(rest[0])):
        return [shlex.join(["job", "download", *source.groups(), "--folder", "--to", rest[1]])]
    names = [word for word in rest if not word.startswith("-")]
    is_name = len(names) == 1 and verb != "auth"  # another verb follows `auth`
    name = shlex.quote(names[0]) if is_name else "NAME"
    return [choice.replace("NAME", name) for choice in choices]


def _in_any_group(root: click.Context, words: Sequence[str]) -> list[str]:
    """Return the commands of all groups that have a line's verb."""
    found = [Reading.of(root, [name, *words]) for name in ENTRY_POINTS]
    return [_suggestion(reading) for reading in found if len(reading.path) > 1]


def _suggestion(reading: Reading) -> str:
    """Return a command with the typed words if they fit, and otherwise with placeholders."""
    found = first_fitting([reading])
    has_credentials = any(word.startswith(("--token", "--url")) for word in reading.words)
    if found is None or has_credentials:
        return _synopsis(reading)
    return shlex.join(found.line)


def _synopsis(reading: Reading) -> str:
    """Return a command with a placeholder for everything that it needs."""
    words = reading.path
    if isinstance(reading.ctx.command, click.Group):
        words.append("--help")
    for param in reading.ctx.command.params:
        is_option = isinstance(param, click.Option)
        if not param.required and (is_option or param.name != "name"):
            continue
        if is_option:
            words.append(param.opts[0])
        words += re.findall(r"[\w/-]+", param.make_metavar(reading.ctx))[:1]
    return " ".join(words)


def _did_you_mean(lines: Sequence[str]) -> str:
    commands = " or ".join(f"`jobctl {line}`" for line in lines[:_MOST_COMMANDS])
    return f"Did you mean {commands}?" if commands else ""
