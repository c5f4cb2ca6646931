"""Create and recognize ids that sort by their creation time.

An id is a ULID in lower case (https://github.com/ulid/spec): 48 bits of milliseconds and 80 random
bits, written as 26 characters of Crockford's base 32.
"""

from __future__ import annotations

import re
from typing import Final

_ALPHABET: Final = "0123456789abcdefghjkmnpqrstvwxyz"
_PAIRS: Final = [first + second for first in _ALPHABET for second in _ALPHABET]
_DIGITS: Final = str.maketrans(_ALPHABET, "0123456789abcdefghijklmnopqrstuv")  # of `int`
_RANDOM_BITS: Final = 80
_SHORT_CHARS: Final = 6

ID_RE: Final = re.compile(r"[0-7][0-9a-hjkmnp-tv-z]{25}")
MEMBER_RE: Final = re.compile(r"[A-Za-z0-9][A-Za-z0-9._-]{0,63}")
MODULE_RE: Final = re.compile(r"[A-Za-z0-9_][A-Za-z0-9._-]{0,127}")
NAME_CHARS: Final = 63
NAME_RE: Final = re.compile(r"[a-z0-9][a-z0-9._-]{0,62}")
TOPIC_RE: Final = re.compile(r"[A-Za-z0-9_][A-Za-z0-9._-]{0,199}")
# The name of a group of clients needs no quoting in a URL or a shell. A trigger's has a NAME_RE.
GROUP_RE: Final = re.compile(r"[A-Za-z0-9_][A-Za-z0-9._:,=+@-]{0,199}")


def make_id(time_ms: int, random80: int) -> str:
    """Return the id of a moment (Unix milliseconds) and 80 random bits."""
    value = (time_ms << _RANDOM_BITS) | random80
    return "".join([_PAIRS[(value >> shift) & 1023] for shift in range(120, -1, -10)])


def id_time_ms(id_: str) -> int:
    """Return the Unix milliseconds that an id was minted at."""
    return int(id_[:10].translate(_DIGITS), 32)


def is_id(text: str) -> bool:
    """Return whether a text has the form of an id."""
    return ID_RE.fullmatch(text) is not None


def short_id(id_: str) -> str:
    """Return the end of an id, which the admin UI shows. Ids of the same time begin alike."""
    return id_[-_SHORT_CHARS:]


def is_short_id(text: str) -> bool:
    """Return whether a text has the form of a short id."""
    return len(text) == _SHORT_CHARS and not text.strip(_ALPHABET)


def own_secret(alert: str) -> str:
    """Return the name of the secret in which `jobctl alert add` stores an alert's URL."""
    return f"alert-{alert}"


def similar_name(text: str) -> str:
    """Return a text if it is a valid name, or else a valid name that resembles it."""
    if NAME_RE.fullmatch(text):
        return text
    parts = re.findall("[a-z0-9]+", text.lower())
    return "-".join(parts)[:NAME_CHARS] or "my-name"
