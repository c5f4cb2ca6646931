"""The scopes of a token, an invite or a sign-in rule, and the form in which they are stored.

Before the scope `host` existed, `run` included it, and a stored `run` alone still does. Newer
scopes say `host` or `no-host` beside it, which needs `HOST_SCHEMA`.
"""

from __future__ import annotations

from collections.abc import Collection
from typing import Final

HOST_SCHEMA: Final = 13
HOST: Final = "host"
SCOPES: Final = ("read", "run", "write", HOST, "admin")
JOB_SCOPES: Final = ("read", "run", "write")  # a job may also get `host`, but never `admin`
_NO_HOST: Final = "no-host"


def to_store(scopes: Collection[str]) -> tuple[str, ...]:
    """Return the stored form of the scopes that an admin has chosen."""
    plain = apart_from_host(scopes)
    choice = {HOST if HOST in scopes else _NO_HOST} if inherits_host(plain) else set()
    return tuple(sorted({*plain, *choice}))


def in_effect(stored: tuple[str, ...]) -> tuple[str, ...]:
    """Return the scopes that a stored form stands for."""
    if inherits_host(stored):
        return (HOST, *stored)
    return tuple(scope for scope in stored if scope != _NO_HOST)


def apart_from_host(scopes: Collection[str]) -> tuple[str, ...]:
    """Return the scopes without a choice about `host`."""
    return tuple(scope for scope in scopes if scope not in (HOST, _NO_HOST))


def of_work(stored: Collection[str]) -> tuple[str, ...]:
    """Return the scopes on which a token's work depends. Saved work outlasts the loss of `host`."""
    return JOB_SCOPES if "admin" in stored else apart_from_host(stored)


def inherits_host(stored: Collection[str]) -> bool:
    """Return whether stored scopes have `host` although nobody has chosen that."""
    return "run" in stored and {HOST, _NO_HOST, "admin"}.isdisjoint(stored)


def schema_of_scopes(stored: Collection[str], floor: int) -> int:
    """Return the schema of a record that has these scopes, and otherwise needs `floor`."""
    return HOST_SCHEMA if HOST in stored or _NO_HOST in stored else floor
