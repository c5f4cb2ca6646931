"""Read the flags at the start of a command line, as Docker does."""

from __future__ import annotations

from collections import deque
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from actors.core.docker.options import BY_FLAG
from actors.core.docker.values import Keys, NoCounterpartError


class Flag(NamedTuple):
    """A flag on a command line."""

    name: str
    value: str  # "true" for a switch
    words: tuple[str, ...]  # as they were typed, except that `-it` becomes `-i` and `-t`


def read_flags(
    words: Sequence[str], takes_value: Mapping[str, bool]
) -> tuple[list[Flag], list[str]]:
    """Return the leading flags, and the words from the first that isn't a known, complete flag."""
    flags, rest = [], deque(words)
    while rest and (flag := take_flag(rest, takes_value)):
        flags.append(flag)
    return flags, list(rest)


def take_flag(words: deque[str], takes_value: Mapping[str, bool]) -> Flag | None:
    """Remove the first flag from the words and return it, if they begin with a known flag."""
    word = words[0]
    name = word.partition("=")[0] if word.startswith("--") else word[:2]
    if name not in takes_value:
        return None
    attached = word.removeprefix(name)
    if attached.startswith("=") or (attached and takes_value[name]):
        return Flag(name, attached.removeprefix("="), (words.popleft(),))
    if attached:  # more short flags follow
        words[0] = f"-{attached}"
        return Flag(name, "true", (name,))
    if not takes_value[name]:
        return Flag(name, "true", (words.popleft(),))
    if len(words) == 1:
        return None
    return Flag(name, words[1], (words.popleft(), words.popleft()))


def keys_for(flag: Flag) -> Keys | None:
    """Return the keys of a job for a flag of `docker run`, or None if it has no counterpart."""
    translate = BY_FLAG[flag.name].translate
    if translate is None:
        return None
    try:
        return translate(flag.value)
    except NoCounterpartError:
        return None
