"""Find a line's entry in `differences`, and fill the advice with the line's own words."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator, Mapping

from jobd.cli.guesses.differences import OF_COMMANDS, OF_FLAGS
from jobd.cli.guesses.flags import with_own_flags
from jobd.cli.guesses.lines import has_credentials, names_in, suggestion
from jobd.cli.guesses.reading import Reading
from jobd.cli.guesses.rules import find_noun, is_spec_file
from jobd.cli.guesses.search import related


def flag_advice(typed: Reading, flag: str) -> str:
    """Return the advice for a flag whose counterpart is no flag, or ""."""
    if flag == "-f" and any(map(is_spec_file, typed.words)):
        return ""  # this is kubectl's flag for a file
    if flag == "--json" and not re.search(r"--json[ =]\w+,", " ".join(typed.words)):
        return ""  # the flag works unless a list of fields follows it
    names = (" ".join(typed.path), typed.ctx.info_name)
    spellings = [flag, *(f"--{term}" for term in related(flag.lstrip("-")))]
    for command, listed, advice in _entries(OF_FLAGS):
        if command in names and listed.removesuffix("=") in spellings:
            return _filled(advice, *_without_flag(typed, flag, takes_value=listed.endswith("=")))
    return ""


def command_advice(typed: Reading) -> str:
    """Return the advice for a command that jobctl doesn't have, or ""."""
    if not (typed.is_group and typed.words):
        return ""
    root, line = typed.ctx.find_root(), typed.line
    if group := find_noun(root, line[0]):
        line = Reading(group, line[1:]).line
    elif len(line) > 2 and line[0] in ("edit", "scale") and find_noun(root, line[1]):
        del line[1]  # as in `edit schedule a`
    flags = {word.partition("=")[0] for word in line}
    for command, listed, advice in _entries(OF_COMMANDS):
        beginning, flag = command.split(), listed.removesuffix("=")
        if line[: len(beginning)] != beginning:
            continue
        rest = Reading(root, line[len(beginning) :])
        if not flag:
            return _filled(advice, rest, "")
        if flag in flags:
            return _filled(advice, *_without_flag(rest, flag, takes_value=listed.endswith("=")))
    return ""


def _entries(table: Mapping[str, str]) -> Iterator[tuple[str, str, str]]:
    """Yield each command of a table with each of its flags, and their advice."""
    for key, advice in table.items():
        commands, _, flags = key.partition(": ")
        for command in commands.split(", "):
            for flag in flags.split(" "):
                yield command, flag, advice


def _without_flag(typed: Reading, flag: str, *, takes_value: bool) -> tuple[Reading, str]:
    """Return a line without the first use of a flag, and that flag's value."""
    for index, word in enumerate(typed.own_words):
        before, after = list(typed.words[:index]), list(typed.words[index + 1 :])
        name, equals, value = word.partition("=")
        if name == flag:
            if takes_value and not equals and after:
                value = after.pop(0)
            return typed._replace(words=[*before, *after]), value
        is_among_letters = re.fullmatch("-[a-z]{2,3}", word) and flag[1:] in word[1:]  # as in -ft
        if is_among_letters and not takes_value:
            return typed._replace(words=[*before, word.replace(flag[1:], ""), *after]), ""
    return typed, ""


def _filled(advice: str, rest: Reading, value: str) -> str:
    """Replace the placeholders for which the line has words."""
    known = {"LINE": suggestion(rest)}
    respelled = with_own_flags(rest)
    if has_credentials([*rest.words, value]):
        return advice.replace("LINE", known["LINE"])
    if names := names_in(respelled):
        known["NAME"] = shlex.quote(names[0])
        known["NAMES"] = shlex.join(names)
    if value:
        known["VALUE"] = shlex.quote(value)
        known["PAIR"] = shlex.quote("{" + value.replace("=", ": ", 1) + "}")
    if rest.ctx.command.name == "exec" and names and respelled.words[0] == names[0]:
        command = shlex.join(respelled.words[1:]).removeprefix("-- ") or "COMMAND"
        known |= {"COMMAND": command, "LINE": f"exec {known['NAME']} -- {command}"}
    return re.sub("[A-Z]+", lambda found: known.get(found[0], found[0]), advice)
