"""Respell the flags that a command doesn't have. A job's own command is never changed."""

from __future__ import annotations

from itertools import islice, pairwise
from typing import Final

import click

from actors.core.docker.options import TAKES_VALUE
from jobd.cli.guesses.reading import Reading
from jobd.cli.guesses.vocabulary import FLAGS, NEEDLESS_FLAGS, VALUES

CONNECTION_FLAGS: Final = ("--url", "--token", "--data", "--context")


def with_own_flags(reading: Reading) -> Reading:
    """Return a reading in jobctl's spelling, up to the first flag that has no counterpart."""
    options = reading.options
    words: list[str] = []
    moved: list[str] = []
    arguments = iter(reading.arguments)
    remaining = iter(_with_long_f(reading))
    for word in remaining:
        flag, equals, value = word.partition("=")
        if word == "-" or not word.startswith("-"):
            if next(arguments, None) == "words":
                words += _job_command(reading._replace(words=[word, *remaining]))
                break
            words += ["--file", word] if _takes_only_files(reading) else [word]
        elif _is_connection_flag(reading, flag):
            moved += [word] if equals else [word, *islice(remaining, 1)]
            if moved[-1] == flag:
                return reading  # the value is missing
        elif word in NEEDLESS_FLAGS.get(reading.ctx.command.name or "", "").split():
            continue
        elif flag == "--filter" and flag not in options and not reading.takes_command:
            condition = value if equals else next(remaining, "")
            if not (own_filter := _own_filter(reading, condition)):
                return reading
            words += own_filter
        elif own := own_spelling(reading, flag):
            given = [*own[:-1], own[-1] + equals + value]
            has_value = equals or len(own) > 1
            if not has_value and not options[own[0]].is_flag:
                given += islice(remaining, 1)
                value = given[-1]
                if flag not in options and value.startswith("-") and value != "-":
                    words += [word, *given[1:]]
                    break  # without a value, the flag means something else
            words += _with_own_value(options[own[0]], value, given)
        else:
            words.append(word)
            break  # this is `--`, or else the next word may be this flag's value
    return Reading(reading.ctx, [*words, *remaining], moved)


def own_spelling(reading: Reading, flag: str) -> list[str]:
    """Return the command's flag, perhaps with a value, that a flag stands for; or nothing."""
    if reading.takes_command and flag == "-t":
        return []  # Docker's -t has no value, so the next word may begin the job's command
    if flag in reading.options:
        return [flag]
    if reading.takes_command and flag in TAKES_VALUE:
        return []  # the command translates Docker's flags itself
    # Programs in Go, such as nomad, write long flags with one dash.
    for spelling in (*FLAGS.get(flag, ()), f"-{flag}"):
        words = spelling.split(" ")
        if words[0] in reading.options:
            return words
    if flag.lstrip("-") == "name":
        return []  # it is also an output format, but a name follows it
    # A flag may be a value of another flag, as in --json and --failed.
    value = flag.lstrip("-")
    for own in ("--output", "--state"):
        option = reading.options.get(own)
        if option and value in getattr(option.type, "choices", ()):
            return [own, value]
    return []


def _job_command(command: Reading) -> list[str]:
    """Return a job's command, after `--` if `exec` would reject its flags, as in `ls -l`."""
    may_be_for_jobctl = any(word.startswith("--task") for word in command.words)
    if command.ctx.command.name == "exec" and command.flag_error() and not may_be_for_jobctl:
        return ["--", *command.words]
    return list(command.words)


def _with_long_f(reading: Reading) -> list[str]:
    """Spell out an -f before KEY=VALUE, which is a field in gh and a filter in Docker."""
    words = list(reading.words)
    has_own_meaning = "-f" in reading.options or "--filter" in reading.options
    if has_own_meaning or reading.takes_command or reading.path == ["api"]:
        return words
    for index, (word, following) in enumerate(pairwise(reading.own_words)):
        if word == "-f" and "=" in following and not following.startswith("-"):
            words[index] = "--field" if "--input" in reading.options else "--filter"
    return words


def _with_own_value(option: click.Option, value: str, given: list[str]) -> list[str]:
    """Return the words of a flag and its value, with a value such as `failure` respelled."""
    flag = max(option.opts, key=len)
    choices = getattr(option.type, "choices", ())
    meant = VALUES.get((flag, value))
    if meant is None or value in choices:
        return given
    respelled = [f"{flag}={own}" for own in meant if own in choices]
    return given if meant and not respelled else respelled


def _own_filter(reading: Reading, condition: str) -> list[str]:
    """Return a list's flags for a condition such as `status=failed`, or nothing."""
    field, _, value = condition.partition("=")
    own = own_spelling(reading, f"--{field}")
    is_list = reading.ctx.command.name in ("list", "ls")
    if not (is_list and value and len(own) == 1):
        return []
    return _with_own_value(reading.options[own[0]], value, [f"{own[0]}={value}"])


def _takes_only_files(reading: Reading) -> bool:
    """Return whether every argument can only be a spec file, as in `apply FILE`."""
    option = reading.options.get("--file")
    if option is None or reading.arguments:
        return False
    return option.required and option.multiple


def _is_connection_flag(reading: Reading, flag: str) -> bool:
    """Return whether a flag after the command can only be meant to choose the cluster."""
    if flag not in CONNECTION_FLAGS or flag in reading.options:
        return False
    if reading.ctx.find_root().params.get(flag.removeprefix("--")):
        return False  # it stands before the command too
    if reading.path[:1] in (["context"], ["login"]):
        return False  # they would ignore it, instead of saving it
    # A URL, a token or data may be meant for the job or the webhook.
    is_for_work = reading.takes_command or "--input" in reading.options
    is_for_webhook = reading.path[:1] in (["alert"], ["hook"])
    return flag == "--context" or not (is_for_work or is_for_webhook)
