"""The verbs that have several meanings, or whose counterparts take other arguments."""

from __future__ import annotations

import re
import shlex
from collections.abc import Sequence
from pathlib import PurePosixPath
from typing import Final

from jobd.cli.guesses.lines import names_in, suggestion
from jobd.cli.guesses.reading import Reading
from jobd.cli.guesses.rules import is_spec_file
from jobd.cli.guesses.search import related
from jobd.cli.guesses.vocabulary import NOUNS

_FILE_OF_JOB: Final = re.compile(r"([^:]+):(?!//)(.+)")
_SUBMIT: Final = ("run COMMAND", "run -f FILE", "start NAME")
_CALL: Final = ("app deploy FILE", "run --project . COMMAND")
_REACH: Final = ("job forward NAME", "get NAME")  # a server starts with its first request
_SERVE: Final = ("explain job.trigger.serve", "apply -f FILE", "server list")
# A key also stands for its related words. NAME and FILE stand for the line's argument.
CHOICES: Final[dict[str, tuple[str, ...]]] = {
    "app create": ("app deploy FILE",),
    "app run": _CALL,
    "app start": _CALL,
    "app stop": ("app delete NAME",),
    "artifact": ("job files NAME", "job download NAME"),
    "auth": ("login INVITE", "context show"),
    "build": ("run --build .",),
    "cluster create": ("invite --node",),
    "config": ("context show", "node config NODE"),
    "cp": ("job download JOB", "job download JOB --folder", "run --send PATH COMMAND"),
    "create": ("apply -f FILE", "run COMMAND"),
    "delete": ("job delete NAME", "delete NAME"),
    "deploy": ("apply -f FILE", "app deploy FILE"),
    "execute": ("start NAME", "exec NAME"),
    "export": ("get --spec NAME", "backup create DIRECTORY"),
    "image": ("node disk NODE",),
    "job pause": ("job hold NAME", "pause NAME"),
    "job resume": ("job release NAME", "resume NAME", "retry --resume NAME"),
    "job run": _SUBMIT,
    "join": ("invite --node", "login INVITE"),
    "node create": ("invite --node",),
    "node delete": ("cluster remove NAME",),
    "node label": ("node config NAME --set 'node.labels={KEY: VALUE}'",),
    "node update": ("node config NAME --set KEY=VALUE", "node drain NAME", "node upgrade NAME"),
    "prune": ("node prune NAME", "job delete JOB", "cluster retention"),
    "query": ("ps --query NAME", "sql QUERY"),
    "restart": ("retry NAME", "start NAME", "node restart NAME"),
    "rollout": ("get NAME", "retry NAME", "app rollback NAME"),
    "schedule create": ("job create NAME --cron CRON -- COMMAND", "apply -f FILE"),
    "schedule runs": ("ps --name NAME",),
    "secret import": ("secret put --env-file FILE",),
    "serve": _SERVE,
    "server create": _SERVE,
    "server run": _REACH,
    "server start": _REACH,
    "stop": ("cancel NAME", "pause NAME"),
    "submit": _SUBMIT,
    "system": ("status", "node disk NODE", "node prune NODE"),
    "update": ("get --spec NAME", "apply -f FILE", "job update JOB --priority N"),
    "user": ("invite NAME", "token list"),
    "var": ("secret list", "kv list NAMESPACE"),
    "volume": ("dataset list", "node disk NODE"),
    "webhook": ("trigger list", "hook list"),
}
# Another verb follows these words, instead of a name.
_BEFORE_A_VERB: Final = ("artifact", "rollout", "user")


def choices_for(typed: Reading) -> list[str]:
    """Return the entry of `CHOICES` for a group and its unknown verb, with the line's argument."""
    verb, *rest = typed.words
    root = typed.ctx.find_root()
    spellings = (verb, verb.removesuffix("s"), *related(verb))
    keys = [" ".join([*typed.path, spelling]) for spelling in spellings]
    choices = next((CHOICES[key] for key in keys if key in CHOICES), ())
    if choices == _SUBMIT and (lines := _submissions(Reading.of(root, ["run", *rest]))):
        return lines
    if verb == "cp" and len(rest) == 2 and (lines := _copies(*rest)):
        return lines
    if verb.removesuffix("s") in _BEFORE_A_VERB:
        rest = rest[1:]
    names = names_in(Reading(root, rest))
    takes_several = choices in (CHOICES["delete"], CHOICES["stop"])
    if takes_several and len(names) > 1 and names == rest:
        return [choice.replace("NAME", shlex.join(names)) for choice in choices]
    return _filled(choices, names)


def _copies(source: str, target: str) -> list[str]:
    """Return the lines that copy a file out of a job or into it, as Docker's `cp` does."""
    name = PurePosixPath(source).name
    if remote := _FILE_OF_JOB.fullmatch(target):
        job, path = remote.groups()
        write = shlex.join(["exec", job, "--", "tee", _file_at(path, name)])
        return [f"{write} < {shlex.quote(source)} > /dev/null"]
    if not (remote := _FILE_OF_JOB.fullmatch(source)):
        return []
    job, path = remote.groups()
    if path.startswith("/"):  # a download takes only relative paths
        read = shlex.join(["exec", job, "--", "cat", path])
        artifacts = shlex.join(["job", "download", job])
        return [artifacts, f"{read} > {shlex.quote(_file_at(target, name))}"]
    download = shlex.join(["job", "download", job, path, "--to", target])
    return [download, f"{download} --folder"]  # a finished job may have only its artifacts


def _file_at(target: str, name: str) -> str:
    """Return the path of a copy. A target without an extension is taken for a folder."""
    path = PurePosixPath(target)
    return target if path.suffix or path.name == name else str(path / name)


def _filled(choices: Sequence[str], names: Sequence[str]) -> list[str]:
    """Put a line's argument into the choices, if it has only one."""
    if len(names) != 1:
        return list(choices)
    [name] = names
    if is_spec_file(name) or name.endswith(".env"):
        with_file = [choice for choice in choices if "FILE" in choice] or choices
        return [choice.replace("FILE", shlex.quote(name)) for choice in with_file]
    kind, slash, bare = name.partition("/")
    if slash and kind in NOUNS:  # as in `deployment/web`
        name = bare
    return [choice.replace("NAME", shlex.quote(name)) for choice in choices]


def _submissions(run: Reading) -> list[str]:
    """Return the lines that submit a spec, a script or a command, if the words show which it is."""
    if not run.words:
        return []
    *flags, last = run.words
    if is_spec_file(last):
        return [shlex.join([command, "-f", last]) for command in ("run", "apply")]
    if last.endswith((".sh", ".py")) and not flags:
        program = "bash" if last.endswith(".sh") else "python3"
        return [shlex.join(["run", "--send", last, program, last])]
    return [suggestion(run)] if flags else []
