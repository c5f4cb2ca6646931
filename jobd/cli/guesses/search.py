"""Find commands and options by the words in their names and their help."""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator, Sequence
from difflib import get_close_matches
from typing import Final

import click

from jobd.cli.guesses.reading import Reading
from jobd.cli.guesses.vocabulary import RELATED, VERBS

# A word counts for more in some places than in others.
_IN_NAME: Final = 8
_IN_GROUP: Final = 5
_IN_SUMMARY: Final = 2
_IN_FLAG: Final = 3
_IN_HELP: Final = 1
_TYPO_SIMILARITY: Final = 0.75
_SHORTEST_ABBREVIATION: Final = 3
_FILLERS: Final = frozenset(
    {"all", "and", "by", "for", "from", "in", "is", "it", "no", "of", "on", "per", "the", "to"}
)
_GROUPS_FOR_EXPERTS: Final = ("actor", "dev", "store")


def related(word: str) -> list[str]:
    """Return jobctl's terms for a word of another tool."""
    forms = {word, word.removesuffix("s")}
    return [term for term, others in RELATED.items() if forms.intersection(others.split())]


def corrections(word: str, names: Iterable[str]) -> list[str]:
    """Return the names of which a word may be a typo or an abbreviation."""
    if word in VERBS or related(word) or len(word) < _SHORTEST_ABBREVIATION:
        return []  # `lint` is no typo of `list`
    # A prefix makes another word, as in `dequeue`.
    alike = [name for name in names if name[:1] == word[:1] or sorted(name) == sorted(word)]
    if typos := get_close_matches(word, alike, n=2, cutoff=_TYPO_SIMILARITY):
        return typos
    return [name for name in alike if name.startswith(word)]


def find_commands(group: click.Context, word: str, context: Sequence[str]) -> list[Reading]:
    """Return the commands below a group that match a word best. The context decides among them."""
    wanted, nearby = _terms([word]), _terms(context)
    scored = []
    for command in _commands(group):
        weights = _command_weights(command)
        score = _score(wanted, weights)
        if score and not command.is_destructive:
            scored.append((score + _score(nearby, weights), command))
    best = max((score for score, _ in scored), default=0)
    return [command for score, command in scored if score == best]


def find_flag(command: Reading, word: str) -> str:
    """Return the flag of a command that matches a word best, or ""."""
    wanted = _terms([word])
    scores: dict[str, int] = {}
    for flag, option in command.options.items():
        if not flag.startswith("--") or flag == "--help" or option.hidden:
            continue
        if flag.removeprefix("--") in related(word):
            return flag
        if flag.startswith("--no-") != word.startswith("no-"):
            continue  # it would do the opposite
        parts = _stems(flag)
        weights = {part: _IN_NAME // len(parts) for part in parts}
        if score := _score(wanted, weights):
            scores[flag] = score
    return max(scores, key=scores.__getitem__, default="")


def first_sentence(text: str | None) -> str:
    """Return the first sentence of a help text."""
    return re.split(r"(?<=\.)\s", text or "", maxsplit=1)[0]


def _commands(ctx: click.Context) -> Iterator[Reading]:
    """Yield every command below a group, in the order of the help."""
    if not isinstance(ctx.command, click.Group):
        return
    for name in ctx.command.commands:
        found = Reading.of(ctx, [name])
        if found.ctx.command.hidden or name in _GROUPS_FOR_EXPERTS:
            continue
        if not found.is_group or found.fits():
            yield found
        yield from _commands(found.ctx)


def _command_weights(command: Reading) -> dict[str, int]:
    *groups, name = command.path
    # A passing mention is no reason to suggest a command that changes something.
    text = (command.ctx.command.help or "") if command.only_shows else ""
    weights = dict.fromkeys(_stems(text), _IN_HELP)
    weights |= dict.fromkeys(_stems(first_sentence(text)), _IN_SUMMARY)
    weights |= {_stem(flag.lstrip("-")): _IN_FLAG for flag in command.options}
    weights |= dict.fromkeys(_stems(" ".join([*groups, name])), _IN_GROUP)
    return weights | {_stem(name): _IN_NAME}


def _terms(words: Sequence[str]) -> list[set[str]]:
    """Return the stems that may stand for each part of these words."""
    parts = {part for word in words for part in re.split("[-_]", word)}
    terms = []
    for part in parts - _FILLERS:
        synonyms = [synonym.split()[0] for synonym in VERBS.get(part, ())]
        terms.append({_stem(name) for name in (part, *synonyms, *related(part)) if len(name) > 1})
    return terms


def _score(terms: Sequence[set[str]], weights: dict[str, int]) -> int:
    return sum(max(weights.get(stem, 0) for stem in stems) for stems in terms if stems)


def _stems(text: str) -> set[str]:
    return {_stem(word) for word in re.findall("[A-Za-z]+", text)}


def _stem(word: str) -> str:
    """Remove a word's ending, so that `retries` matches `retry`."""
    return re.sub("(?<=...)(ies|ing|ed|es|e|s|y)$", "", word.lower())
