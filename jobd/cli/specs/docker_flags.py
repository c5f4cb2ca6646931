"""Translate the flags of `docker run` on a command line of `run` or `job create`."""

from __future__ import annotations

import os
import re
import shlex
from collections import deque
from collections.abc import Mapping, Sequence
from typing import Any, Final, NamedTuple

from actors.core.docker.flags import Flag, keys_for, take_flag
from actors.core.docker.options import BY_FLAG, TAKES_VALUE
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.output import note
from jobd.cli.specs.job_options import TYPES
from jobd.client.spec_changes import changed

_CHOOSE_THE_TYPE: Final = {"--image", "--build", "-f", "--file", "-t", "--type", "--resume"}
_IMAGE: Final = re.compile(r"[a-z0-9][\w./:@-]*")
# Docker's -t takes no value, its -h is a host name, and its --memory has other units.
_TERMINAL: Final = Flag("-t", "true", ("-t",))
_READ_DIFFERENTLY: Final = ("-h", "--memory")


class _Line(NamedTuple):
    """The parts of a command line."""

    own: list[Flag]
    docker: list[Flag]
    name: list[str]  # the argument NAME of `job create`, if it is there
    rest: list[str]


def translated(
    args: list[str], own: Mapping[str, bool], *, takes_name: bool
) -> tuple[list[str], dict[str, Any]]:
    """Return the arguments without Docker's flags, and the spec's keys for those flags.

    `own` says which of jobctl's flags take a value. Raises Failure.
    """
    line = _split(args, own, takes_name=takes_name)
    if "--help" in line.rest[:1]:
        return ["--help"], {}
    telling = [flag for flag in line.docker if flag.name not in _READ_DIFFERENTLY]
    has_misspelled_type = telling == [_TERMINAL] and not _has_image(line)
    if not telling or has_misspelled_type:
        return args, {}
    _check_counterparts(line)
    args = [word for flag in line.own for word in flag.words]
    args += [*line.name, *_with_image_flag(line)]
    keys = _keys_of(line.docker)
    if keys.pop("interactive", False):  # jobctl has to attach its terminal too
        args.insert(0, "--interactive")
    return args, keys


def _split(args: Sequence[str], own: Mapping[str, bool], *, takes_name: bool) -> _Line:
    line, words = _Line([], [], [], []), deque(args)
    while words:
        if not _is_read_as_in_docker(words) and (flag := take_flag(words, own)):
            line.own.append(flag)
            takes_name = takes_name and flag.name != "--name"
        elif flag := take_flag(words, TAKES_VALUE):
            line.docker.append(flag)
        elif takes_name and not words[0].startswith("-"):
            line.name.append(words.popleft())
            takes_name = False
        else:
            break
    return line._replace(rest=list(words))


def _is_read_as_in_docker(words: deque[str]) -> bool:
    """Return whether the first word is a flag of both programs that should get Docker's meaning."""
    word = words[0]
    if word == "-t":
        return len(words) > 1 and words[1] not in TYPES.choices
    return word in ("-ti", "-td", "-tid", "-tdi") or word.partition("=")[0] in _READ_DIFFERENTLY


def _check_counterparts(line: _Line) -> None:
    """Raise Failure with advice for every flag that can't be carried over."""
    variables = [flag for flag in line.own if flag.name in ("-e", "--env")]
    problems = [
        f"{shlex.join(flag.words)}: {BY_FLAG[flag.name].advice}"
        for flag in (*line.docker, *variables)
        if keys_for(flag) is None
    ]
    names = {flag.name for flag in (*line.own, *line.docker)}
    if "-i" in names and names & {"-d", "--detach"}:
        problems.append("-i: a detached job has no input; `jobctl exec JOB` opens a shell in it")
    if problems:
        raise Failure(
            "\n".join(("some of Docker's flags don't carry over to a job", *problems)),
            remedy="`--set KEY=VALUE` sets any key of the spec.",
            exit_code=USAGE,
        )


def _keys_of(flags: Sequence[Flag]) -> dict[str, Any]:
    """Return the keys for Docker's flags, and say where the job will behave differently."""
    keys: dict[str, Any] = {}
    for flag in flags:
        keys = changed(keys, keys_for(flag) or {})
        if difference := BY_FLAG[flag.name].differences.get(flag.value):
            note(f"jobctl: {shlex.join(flag.words)}: {difference}")
    return keys


def _with_image_flag(line: _Line) -> list[str]:
    """Return the words after the flags, with --image before an image. Raises Failure."""
    if _has_type(line) or not line.rest or not _IMAGE.fullmatch(line.rest[0]):
        return line.rest
    first, *command = line.rest
    if not _has_image(line):
        # A wrong guess would pull a stranger's image, or run a program outside its container.
        raise Failure(
            f"{first} could be an image or a program on the node",
            remedy=f"Write `--image {first}` for an image, or `-- {first}` for a program.",
            exit_code=USAGE,
        )
    if command[:1] == ["--"]:
        return ["--image", first, *command]
    return ["--image", first, "--", *command]


def _has_type(line: _Line) -> bool:
    return any(flag.name in _CHOOSE_THE_TYPE for flag in line.own)


def _has_image(line: _Line) -> bool:
    """Return whether a flag, or the first word after the flags, makes sense only for an image."""
    for flag in (*line.own, *line.docker):
        if flag.name in ("--image", "--build"):
            return True
        if flag.name in ("-v", "--volume") and ":/" in flag.value:
            return True  # a command's volume has a relative target
        if flag.name in BY_FLAG and not BY_FLAG[flag.name].suits_commands:
            return True
    first = line.rest[0] if line.rest else ""
    return (":" in first or "/" in first) and not os.path.lexists(first)
