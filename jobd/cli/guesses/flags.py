"""Respell the flags that a command doesn't have. A job's own command is never changed."""

from __future__ import annotations

from itertools import islice
from typing import Final

from actors.core.docker.options import TAKES_VALUE
from jobd.cli.guesses.reading import Reading
from jobd.cli.guesses.vocabulary import FLAGS, NEEDLESS_FLAGS

CONNECTION_FLAGS: Final = ("--url", "--token", "--data", "--context")


def with_own_flags(reading: Reading) -> Reading:
    """Return a reading in jobctl's spelling, up to the first flag that has no counterpart."""
    options = reading.options
    words: list[str] = []
    moved: list[str] = []
    arguments = iter(reading.arguments)
    remaining = iter(reading.words)
    for word in remaining:
        flag, equals, value = word.partition("=")
        if word == "-" or not word.startswith("-"):
            words += ["--file", word] if _takes_only_files(reading) else [word]
            if next(arguments, None) == "words":
                break  # the job's command begins here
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
            words.append(own_filter)
        elif own := own_spelling(reading, flag):
            words += [*own[:-1], own[-1] + equals + value]
            has_value = equals or len(own) > 1
            if not has_value and not options[own[0]].is_flag:
                words += islice(remaining, 1)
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


def _own_filter(reading: Reading, condition: str) -> str:
    """Return a list's flag for a condition such as `status=failed`, or ""."""
    field, _, value = condition.partition("=")
    own = own_spelling(reading, f"--{field}")
    is_list = reading.ctx.command.name == "list"
    return f"{own[0]}={value}" if is_list and value and len(own) == 1 else ""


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
