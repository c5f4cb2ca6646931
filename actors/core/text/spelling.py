"""Suggest a known word for a misspelt one."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from typing import Final

_COMPARED_CHARACTERS: Final = 60
_LISTED: Final = 16


def did_you_mean(word: str, known: Iterable[str], least: float = 0.6) -> str:
    """Return a `suggestion` as the end of a sentence, or ""."""
    found = suggestion(word, known, least)
    return f"; {found}" if found else ""


def suggestion(word: str, known: Iterable[str], least: float = 0.6) -> str:
    """Return `did you mean X?` when a known word is close, else nothing."""
    meant = closest(word, known, least)
    return f"did you mean {meant}?" if meant else ""


def closest(word: str, known: Iterable[str], least: float = 0.6) -> str:
    """Return the known word that is close to a word, or "".

    Close is the same letters in another order, a difflib ratio of at least `least`, or else a word
    that begins so: env.
    """
    import difflib  # only a spec that is wrong needs it

    words = {other.lower(): other for other in known}
    # The comparison is quadratic, and a long word is not a slip of the finger.
    slip = word[:_COMPARED_CHARACTERS].lower()
    close = [other for other in words if sorted(other) == sorted(slip)]
    close = close or difflib.get_close_matches(slip, words, 1, least)
    close = close or [other for other in words if len(slip) > 2 and other.startswith(slip)]
    return words[close[0]] if close else ""


def alternatives(word: str, known: Collection[str]) -> str:
    """Return `did you mean X?` when a known word is close, and otherwise list the known words."""
    listed = ", ".join([each[:_COMPARED_CHARACTERS] for each in sorted(known)[:_LISTED]])
    if len(known) > _LISTED:
        listed += ", …"
    return suggestion(word, known) or f"use one of {listed}"
