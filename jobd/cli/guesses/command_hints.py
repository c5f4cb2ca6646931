"""Find the commands that an unknown command may mean, from the surest evidence to the weakest."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

import click

from jobd.cli.commands import ENTRY_POINTS
from jobd.cli.guesses.choices import choices_for
from jobd.cli.guesses.lines import names_in, suggestion, synopsis
from jobd.cli.guesses.reading import Reading
from jobd.cli.guesses.rules import TIME_FLAGS, find_noun, first_command, first_fitting, readings
from jobd.cli.guesses.search import corrections, find_commands, related
from jobd.cli.guesses.vocabulary import VERBS

# The verbs at the top also take these kinds.
_WORK_GROUPS: Final = (
    "definitions",
    "hook",
    "job",
    "pipeline",
    "runs",
    "schedule",
    "server",
    "trigger",
)


def commands_for(root: click.Context, words: Sequence[str]) -> list[str]:
    """Return the lines to suggest for the words after jobctl's options."""
    return next(filter(None, _proposals(root, words)), [])


def find_kind(root: click.Context, word: str) -> click.Context | None:
    """Return the group for a noun, which may be only loosely related to the group's name."""
    groups = (find_noun(root, noun) for noun in (word, *related(word)))
    return next(filter(None, groups), None)


def _proposals(root: click.Context, words: Sequence[str]) -> Iterator[list[str]]:
    first, *rest = words
    typed = Reading(root, words)
    if group := find_kind(root, first):
        yield from _in_group(Reading.of(group, rest))
    if rest and (group := find_kind(root, rest[0])):
        swapped = Reading.of(group, [first, *rest[1:]])
        yield from _in_group(swapped) if _is_verb(first) else _by_verb(swapped)
    yield from _by_verb(typed)
    in_groups = [Reading.of(root, [name, *words]) for name in ENTRY_POINTS]
    has_verb = bool(rest) and _is_verb(rest[0])
    if first == "list":
        yield [suggestion(Reading.of(root, ["ps", *rest])), "definitions"]
    if not has_verb:
        yield [suggestion(reading) for reading in in_groups if len(reading.path) > 1]
    yield _by_spelling(typed)
    yield _by_search(typed)[:2]


def _in_group(typed: Reading) -> Iterator[list[str]]:
    """Propose lines for the words after a noun. The last proposal is never empty."""
    group, root = typed.ctx, typed.ctx.find_root()
    yield from _by_verb(typed)
    if any(word in TIME_FLAGS or " *" in word for word in typed.words):
        yield choices_for(Reading.of(root, ["schedule", "create"]))
    if typed.words and not typed.words[0].startswith("-"):
        verb, *rest = typed.words
        yield _by_spelling(typed)
        if rest and rest[0].isalpha():  # the name may come first, as in `node pc drain`
            yield _by_rules(Reading(group, [rest[0], verb, *rest[1:]]))
        # The noun may be needless, as in `cluster nodes`.
        at_top = first_fitting(readings(root, typed.words))
        if at_top and at_top.only_shows and not _is_verb(verb):
            yield [suggestion(at_top)]
    yield [*_by_search(typed)[:2], *_overview(typed), " ".join([*typed.path, "--help"])]


def _is_verb(word: str) -> bool:
    return word in VERBS or word in ("download", "ls")


def _by_verb(typed: Reading) -> Iterator[list[str]]:
    """Propose lines for a verb that jobctl or its vocabulary knows."""
    if not typed.is_group:
        yield [suggestion(typed)]
    if not typed.words:
        return
    verb, *rest = typed.words
    yield _by_rules(typed)
    yield choices_for(typed)
    for term in related(verb):
        yield _by_rules(typed._replace(words=[term, *rest]))
    if typed.ctx.info_name in _WORK_GROUPS:
        # At the top, `run` would take the name for a program.
        words = ["start", *rest] if verb == "run" else typed.words
        for lines in _by_verb(Reading(typed.ctx.find_root(), words)):
            yield _without_other_groups(typed, lines) or lines
    if typed.path and verb.find("-") > 0:  # as in `run-now`
        yield from _by_verb(typed._replace(words=[verb.partition("-")[0], *rest]))


def _without_other_groups(typed: Reading, lines: Sequence[str]) -> list[str]:
    """Leave out the lines for jobs and nodes, if the typed noun is something else."""
    others = {"job", "node"} - set(typed.path)
    return [line for line in lines if line.split()[0] not in others]


def _by_rules(typed: Reading) -> list[str]:
    found = first_command(typed.ctx.find_root(), typed.line)
    return [suggestion(found)] if found else []


def _by_spelling(typed: Reading) -> list[str]:
    verb, *rest = typed.words
    names = [*getattr(typed.ctx.command, "commands", ()), *VERBS]
    corrected = [typed._replace(words=[name, *rest]) for name in corrections(verb, names)]
    return [line for reading in corrected for line in _by_rules(reading)]


def _by_search(typed: Reading) -> list[str]:
    if not typed.words:
        return []
    word, *rest = typed.words
    if not rest:
        context = ["list"]  # without a name, a list is the most likely wish
    elif _is_verb(rest[0]):
        context = [rest.pop(0)]
    else:
        context = [flag for flag in rest if flag.startswith("--")]
    found = find_commands(typed.ctx, word, context)
    return [_found_line(command._replace(words=rest), f"--{word}") for command in found]


def _found_line(found: Reading, flag: str) -> str:
    """Return a line with a flag if its command has it, as in `runs approve a --reject`."""
    added = found.with_placeholder(flag) if flag in found.options else []
    # A name must not become a job's command, and the flag's value must not become a name.
    line = synopsis(found) if found.takes_command or len(added) > 1 else suggestion(found)
    own, dashes, command = line.partition(" -- ")
    return " ".join([own, *added]) + dashes + command


def _overview(typed: Reading) -> list[str]:
    """Return the line that shows the thing that a line names, or else all things of its kind."""
    group, names = typed.ctx, names_in(typed)
    shown = [Reading.of(group, ["list"]), Reading(group, [])]
    if len(names) > 1:
        owner = group.find_root() if group.info_name == "server" else group
        shown.insert(0, Reading.of(owner, ["get", names[1]]))
    if names and (filtered := first_fitting([Reading.of(group, ["list", f"--{names[0]}"])])):
        return [suggestion(filtered)]  # as in `jobs failed`
    lines = [first_fitting(shown)]
    if len(names) == 1 and not _is_verb(
        names[0]
    ):  # the unknown word may be a name, as in `node pc`
        lines.insert(0, first_fitting([Reading.of(group, ["get", *names])]))
    if len(names) == 1 and group.info_name == "trigger":  # this noun is also a verb
        lines.insert(0, Reading.of(group.find_root(), ["start", *names]))
    return [suggestion(line) for line in lines if line]
