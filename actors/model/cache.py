"""A spec's `cache` setting, and the results that the cache holds."""

from __future__ import annotations

from typing import Final

import msgspec

from actors.model.call import ChildInputs
from actors.model.job import Output
from actors.model.job_files import ArtifactRecord

UNDATED_SCHEMA: Final = 13  # of a spec with `date: false`
CACHED: Final = "cached"  # the reason of a job or step that took its result from the cache


class Cache(msgspec.Struct, frozen=True, array_like=True):
    """How long a job's result may be reused. With `refresh`, the job runs and replaces it.

    With `date`, the date of scheduled work is a part of the key.
    """

    ttl_ms: int
    version: str = ""
    refresh: bool = False
    date: bool = True


class CachedResult(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """cache/<digest>: the output and the artifacts of a job that succeeded."""

    job: str
    name: str
    parts: dict[str, str]
    created_ms: int
    expires_ms: int
    output: Output | None = None
    artifacts: ArtifactRecord | None = None
    child_inputs: ChildInputs | None = None
