"""The outcome of looking a job up in the cache."""

from __future__ import annotations

import msgspec


class CacheLookup(msgspec.Struct, frozen=True, array_like=True):
    """A job's cache key, and the outcome of looking it up."""

    parts: dict[str, str]  # the digest of each part of the key; none while a commit is unknown
    origin: str = ""  # after a hit: the job that produced the result
    miss: str = ""  # otherwise: why the job has to run
