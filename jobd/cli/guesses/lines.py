"""Write the line that a hint suggests, with as many of the typed words as its command accepts."""

from __future__ import annotations

import os
import re
import shlex
from collections.abc import Iterator, Sequence
from itertools import islice
from typing import Final, NamedTuple

import click

from actors.model.ids import similar_name
from jobd.cli.guesses.flags import own_spelling, with_own_flags
from jobd.cli.guesses.reading import Reading
from jobd.cli.guesses.rules import first_fitting

_MOST_COMMANDS: Final = 3
_CREDENTIAL_FLAGS: Final = ("--password", "--token", "--url")
# The commands whose required arguments alone would show too little.
USAGES: Final = {
    "broadcast run": "broadcast run -- COMMAND",
    "exec": "exec JOB -- COMMAND",
    "job create": "job create NAME -- COMMAND",
    "job exec": "job exec JOB -- COMMAND",
    "login": "login INVITE",
    "run": "run -- COMMAND",
    "secret put": "secret put NAME --from-file FILE",
    "sql": "sql QUERY",
    "start": "start NAME --input KEY=VALUE",
    "stream produce": "stream produce TOPIC FILE",
}


class _Parts(NamedTuple):
    """The words of a line, without the flags that its command doesn't have."""

    flags: list[str]
    arguments: list[str]
    doubtful: list[str]  # each follows an unknown flag, and may be its value


def did_you_mean(lines: Sequence[str]) -> str:
    """Return a question that offers the first few lines, or "" if there are none."""
    distinct = list(dict.fromkeys(lines))
    commands = " or ".join(f"`jobctl {line}`" for line in distinct[:_MOST_COMMANDS])
    return f"Did you mean {commands}?" if commands else ""


def suggestion(reading: Reading) -> str:
    """Return a command with the typed words that fit, or else with placeholders."""
    if has_credentials(reading.words) or reading.path == ["login"]:
        return synopsis(reading)  # a token or an invite is never printed
    if reading.path == ["secret", "put"]:
        return _secret_line(reading)
    if reading.takes_command and (not reading.words or with_own_flags(reading).flag_error()):
        return synopsis(reading)
    if reading.path == ["stream", "produce"]:
        return synopsis(reading)  # other tools take the record itself instead of a file
    found = first_fitting([reading, *_shortened(reading)])
    return shlex.join(found.line) if found else synopsis(reading)


def _secret_line(reading: Reading) -> str:
    """Return `secret put` with a valid name, and without any word that may be the value."""
    words = [word for word in reading.words if word != "--create"]
    match words:
        case ["-f", file] if ".env" in file:
            return shlex.join([*reading.path, "--env-file", file])
        case [name, *rest] if re.fullmatch(r"\w[\w.-]*", name):
            line = [*reading.path, similar_name(name)]
            if "--create" in reading.words:
                line.append("--create")
            if rest and os.path.lexists(rest[-1]):
                line += ["--from-file", rest[-1]]
            return shlex.join(line)
    return synopsis(reading)


def synopsis(reading: Reading) -> str:
    """Return a command with a placeholder for everything that it needs."""
    words = reading.path
    if usage := USAGES.get(" ".join(words)):
        return usage
    if reading.is_group and not Reading(reading.ctx, []).fits():
        words.append("--help")
    for param in reading.ctx.command.params:
        if param.required and isinstance(param, click.Option):
            words += reading.with_placeholder(param.opts[0])
        elif param.required:
            words.append(reading.placeholder(param))
    return " ".join(words)


def has_credentials(words: Sequence[str]) -> bool:
    """Return whether a line may contain a word that must not be printed."""
    return any(word.startswith(_CREDENTIAL_FLAGS) or "://" in word for word in words)


def names_in(reading: Reading) -> list[str]:
    """Return the words of a line that may name something, the most likely first."""
    if has_credentials(reading.words):
        return []
    parts = _parts(reading)
    words = [*parts.arguments, *parts.doubtful]
    return [word for word in words if not re.search(r"[=\s{]|^\d{1,3}[a-z]?$", word)]


def _shortened(reading: Reading) -> Iterator[Reading]:
    """Yield a line without its unknown flags and spare arguments, and then with placeholders."""
    if reading.is_destructive or "--dry-run" in reading.words:
        return  # the omitted word may have limited the harm
    if reading.path == ["api"]:
        return  # a path could be taken for the method
    if reading.path[-1:] == ["put"]:
        return  # a value could be taken for the name, and may be a secret
    flags, typed, doubtful = _parts(reading)
    params = [param for param in reading.ctx.command.params if param.required]
    needed = [reading.placeholder(param) for param in params if isinstance(param, click.Argument)]
    names = names_in(reading)
    arguments = [*names[: len(needed)], *needed[len(names) :]]
    has_template = any("{{" in word for word in reading.words)
    if has_template and reading.path[-1:] == ["get"]:
        flags = ["-o", "json"]  # the -f of Docker's `inspect` doesn't mean "follow"
    if "--input" in reading.options:
        flags += [f"--input={word}" for word in (*typed, *doubtful) if "=" in word]
    if typed and names and not needed:
        flags += _filter_for(reading, names[0])
    yield reading._replace(words=[*arguments, *flags])
    yield reading._replace(words=arguments)


def _filter_for(reading: Reading, word: str) -> list[str]:
    """Return the flag for a spare argument of a list, as in `ps failed` or `ps train`."""
    own = own_spelling(reading, f"--{word}")
    if len(own) > 1:
        return own
    return next(([flag, word] for flag in ("--name", "--pipeline") if flag in reading.options), [])


def _parts(reading: Reading) -> _Parts:
    parts = _Parts([], [], [])
    place = parts.arguments
    remaining = iter(reading.own_words)
    for word in remaining:
        flag, equals, _ = word.partition("=")
        if not word.startswith("-"):
            place.append(word)
        elif own := own_spelling(reading, flag):
            parts.flags.append(word)
            has_value = equals or len(own) > 1
            if not has_value and not reading.options[own[0]].is_flag:
                parts.flags.extend(islice(remaining, 1))
        elif not equals:
            place = parts.doubtful
            continue
        # In gh, a list of fields follows --json.
        is_json = word == "--json" or parts.flags[-2:] == ["--output", "json"]
        place = parts.doubtful if is_json and word.startswith("-") else parts.arguments
    return parts
