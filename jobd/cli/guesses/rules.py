"""Find the command that a rejected line means.

Each rule proposes readings of the line, and the first reading that fits is used. The line as it
was typed comes first, so no rule changes a valid line. A typo is never corrected, and a verb that
could end or delete the wrong thing has no reading: `hints` offers the choices instead.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import Final

import click

from jobd.cli.guesses.flags import with_own_flags
from jobd.cli.guesses.reading import Reading
from jobd.cli.guesses.vocabulary import IMPLIED_NOUNS, NOUNS, PHRASES, VERBS

_FILE_VERBS: Final = ("apply", "diff", "lint", "plan", "validate")
_DEFINITION_VERBS: Final = ("delete", "get", "pause", "resume", "start")
_LIST_VERBS: Final = ("list", "ls")
_LISTS_WITHOUT_VERB: Final = ("audit", "definitions", "queue")
TIME_FLAGS: Final = frozenset({"--at", "--cron", "--every", "--schedule"})


def split_line(jobctl: click.Group, args: Sequence[str]) -> tuple[click.Context, list[str]]:
    """Return a context with the options of jobctl itself, and the words after those options."""
    lenient = click.Context(jobctl, resilient_parsing=True, **jobctl.context_settings)
    root = click.Context(jobctl, info_name="jobctl", **jobctl.context_settings)
    given, words, _ = jobctl.make_parser(lenient).parse_args(list(args))
    root.params = given
    return root, words


def guess(jobctl: click.Group, args: Sequence[str], unknown_name: str = "") -> list[str] | None:
    """Return a rejected line in jobctl's spelling, or None if its meaning isn't clear.

    `unknown_name` is an argument that has turned out to name nothing, such as `nodes` after `get`.
    """
    root, words = split_line(jobctl, args)
    if not unknown_name:
        found = first_fitting(readings(root, words))
    elif words[1:2] == [unknown_name]:
        found = first_fitting(verb_before_noun(root, words))
    else:
        return None
    if found is None or found.line == words:
        return None
    return [*args[: len(args) - len(words)], *found.line]


def first_fitting(proposed: Iterable[Reading]) -> Reading | None:
    """Return the first reading that fits, once its flags are respelled."""
    for reading in proposed:
        respelled = with_own_flags(reading)
        if respelled.fits():
            return respelled
    return None


def first_command(root: click.Context, words: Sequence[str]) -> Reading | None:
    """Return the first reading that fits, or else the first that at least names a command."""
    proposed = list(readings(root, words))
    commands = (reading for reading in proposed if _is_near_miss(reading))
    return first_fitting(proposed) or next(commands, None)


def readings(root: click.Context, words: Sequence[str]) -> Iterator[Reading]:
    """Yield the ways to read the words after jobctl's options, beginning with the literal way."""
    if words and words[0] == "help":
        # Keep only the command's name, so that nothing can run.
        for reading in readings(root, words[1:]):
            if not reading.words:
                yield Reading(reading.ctx, ["--help"])
        return
    if words and words[0] == "api":
        words = ["api", *_with_method(words[1:])]
    yield Reading.of(root, words)
    if not words:
        return
    for phrase, meant in PHRASES.items():
        beginning = phrase.split()
        if list(words[: len(beginning)]) == beginning:
            yield Reading.of(root, [*meant.split(), *words[len(beginning) :]])
    first, *rest = words
    yield from _noun_first(root, first, rest)
    yield from _with_verb(root, first, rest)
    yield from verb_before_noun(root, words)
    yield from _implied_noun(root, first, rest)
    if "-" in first:  # as in `list-timers`
        yield from verb_before_noun(root, [*first.split("-", 1), *rest])


def verb_before_noun(root: click.Context, words: Sequence[str]) -> Iterator[Reading]:
    """Read `describe node pc` as `node describe pc`, and `get nodes` as `node list`."""
    if len(words) < 2 or words[0].startswith("-"):
        return
    verb, noun, *rest = words
    yield from _noun_first(root, noun, [verb, *rest])
    # Only a plural lists, because a script may use `get server` to look for a job of that name.
    if verb == "get" and noun.endswith("s"):
        yield from _noun_first(root, noun, ["list", *rest])


def find_noun(root: click.Context, word: str) -> click.Context | None:
    """Return the command for a kind of thing, given in the singular, the plural or as a synonym."""
    singular = word.removesuffix("s")
    for name in (word, singular, f"{word}s", NOUNS.get(singular, word)):
        found = Reading.of(root, [name]).ctx
        is_group = found is not root and isinstance(found.command, click.Group)
        if is_group or name in _LISTS_WITHOUT_VERB:
            return found
    return None


def is_spec_file(word: str) -> bool:
    """Return whether a word looks like the path of a spec file."""
    return word.endswith((".yaml", ".yml", ".json"))


def _with_method(words: Sequence[str]) -> Sequence[str]:
    """Read gh's `api PATH` and `api -X METHOD PATH`. A valid line stays as it is."""
    match words:
        case ["-X" | "--method", method, path, *rest] | [path, "-X" | "--method", method, *rest]:
            return [method, "/" + path.removeprefix("/"), *rest]
        case [path] | [path, "-H" | "--header" | "-q" | "--jq", _] | [path, "--paginate"]:
            is_method = path.upper() in ("DELETE", "GET", "PATCH", "POST", "PUT")
            if not is_method and not path.startswith("-"):
                return ["GET", "/" + path.removeprefix("/"), *words[1:]]
    return words


def _is_near_miss(reading: Reading) -> bool:
    """Return whether a reading that doesn't fit still names the command that you meant."""
    command = reading.ctx.command
    if reading.is_group:
        return False
    if command.name not in _LIST_VERBS:
        return True
    has_name = bool(reading.words) and not reading.words[0].startswith("-")
    return not has_name and not TIME_FLAGS.intersection(reading.words)


def _noun_first(root: click.Context, noun: str, words: Sequence[str]) -> Iterator[Reading]:
    """Read a line such as `secrets`, `secrets list` or `workflow view etl`."""
    group = find_noun(root, noun)
    if group is None:
        return
    literal = Reading.of(group, words)
    yield literal
    if not words and noun == group.info_name != "runs":
        return  # a group's own name prints its help, but a plural lists
    if not literal.words or literal.words[0].startswith("-"):
        yield from _with_verb(literal.ctx, "list", literal.words)
        return
    if not literal.is_group and literal.ctx is not group:
        return  # the verb is known, and its arguments are wrong
    verb, *rest = literal.words
    flags = {word.partition("=")[0] for word in literal.own_words}
    if group.info_name == "schedule" and verb in ("add", "create") and flags & TIME_FLAGS:
        yield Reading.of(root, ["job", "create", *rest])
    if group.info_name in _LISTS_WITHOUT_VERB and verb in _LIST_VERBS:
        yield Reading(group, rest)
    is_for_any_definition = group.info_name == "definitions" and verb in _DEFINITION_VERBS
    if verb in _FILE_VERBS or is_for_any_definition:  # the file or the name implies the kind
        yield from _with_verb(root, verb, rest)
    yield from _with_verb(literal.ctx, verb, rest)


def _with_verb(group: click.Context, verb: str, words: Sequence[str]) -> Iterator[Reading]:
    """Yield a group's commands for a verb and for its synonyms."""
    if verb == "view" and "--log" in words:
        verb, words = "logs", [word for word in words if word != "--log"]
    if verb == "watch" and "--exit-status" in words:
        verb = "wait"
    for spelling in (verb, *VERBS.get(verb, ())):
        reading = Reading.of(group, [*spelling.split(" "), *words])
        if reading.ctx is not group and not _is_in_doubt(group, verb, spelling):
            yield reading


def _is_in_doubt(group: click.Context, verb: str, synonym: str) -> bool:
    """Return whether a synonym could do something that you didn't mean."""
    is_top = group.parent is None
    if synonym == "trigger":
        return is_top  # there it is a group
    if synonym == "run":
        return is_top or group.info_name == "broadcast"  # the name would be run as a program
    if synonym == "delete":
        return is_top  # Docker's `rm` would mean the job, and `delete` means its definition
    if synonym == "add":
        return group.info_name == "cluster"  # this adds a member, and creates no cluster
    # A definition can also be paused or started afresh.
    has_definitions = Reading.of(group, ["pause"]).ctx is not group
    return verb in ("stop", "restart") and (has_definitions or group.info_name in ("app", "hook"))


def _implied_noun(root: click.Context, verb: str, words: Sequence[str]) -> Iterator[Reading]:
    """Read a line such as `drain pc`, whose verb or file implies the noun."""
    if verb == "why" and not {"job", "run"} & set(words[:1]):
        yield Reading.of(root, ["why", "job", *words])
    if verb == "deploy":
        if any(map(is_spec_file, words)):
            yield Reading.of(root, ["apply", *words])
        elif any(word.endswith(".py") for word in words):
            yield Reading.of(root, ["app", "deploy", *words])
    if len(words) > 1 and words[0] in (*_LIST_VERBS, "download", "get"):
        return  # in `artifacts list a`, the first word is the noun
    for spelling in (verb, *VERBS.get(verb, ())):
        for noun, verbs in IMPLIED_NOUNS.items():
            if spelling in verbs.split():
                yield Reading.of(root, [noun, spelling, *words])
