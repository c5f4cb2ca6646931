"""Compute a job's cache key from every field of its spec that can affect its result.

The key consists of named parts with a digest each, so that a miss can name the parts that differ.
Every field enters the key unless its annotation says `UNCACHED`. The date of scheduled work enters
it too, because any script may read it from `JOBD_DATE`.
"""

from __future__ import annotations

import hashlib
from collections.abc import Mapping
from typing import Any, Final

import msgspec

from actors.core.job.origin.shared_code import with_shared_code
from actors.core.spec.job_types.js import JS
from actors.core.store.view import View
from actors.model import keys
from actors.model.cache import CachedResult
from actors.model.key_facts import declared_keys
from actors.model.keys import Key
from actors.model.spec import JobSpec

DATE: Final = "date"  # the part that isn't in the spec
_ENCODER: Final = msgspec.json.Encoder(order="deterministic")


def parts_of(view: View, spec: JobSpec, date: str = "") -> dict[str, str]:
    """Return the parts of the key of a spec whose files and module have been resolved."""
    spec = with_shared_code(view, spec)
    values: dict[str, Any] = {}
    for field, key in declared_keys(JobSpec).items():
        part, relevant = key.cache
        if part and (value := getattr(spec, field)) != key.default:
            values[part] = value if relevant is None else relevant(value)
    values = values.pop("backend", {}) | values  # each key of the job's type is a part
    values.pop("idle_ms", None)  # it only matters after the call
    if "build" in values:  # a job with `no_cache` replaces the result of the job without it
        values["build"] = {key: each for key, each in values["build"].items() if key != "no_cache"}
    if spec.has_input:  # the same digest, whether or not the input is a blob
        text = msgspec.json.encode(spec.input)
        values["input"] = spec.input_digest or hashlib.sha256(text).hexdigest()
    if spec.type == JS.name and spec.labels:  # only JavaScript can read them
        values["labels"] = spec.labels
    if spec.secret_names:
        values["secrets"] = (spec.secrets, secret_revisions(view, spec))
    if date:
        values[DATE] = date
    return {part: _digest(value) for part, value in values.items()}


def secret_revisions(view: View, spec: JobSpec) -> dict[str, int]:
    """Return the revision of each of a job's secrets that exists, by its key in the store."""
    wanted = map(keys.secret, spec.secret_names)
    return {key: entry.revision for key in wanted if (entry := view.get(key)) is not None}


def key_of(parts: Mapping[str, str]) -> Key[CachedResult]:
    """Return the key in the store for the result of a job with these parts."""
    return keys.cached(_digest(parts))


def differences(parts: Mapping[str, str], other: Mapping[str, str]) -> list[str]:
    """Return the names of the parts in which two keys differ."""
    return sorted({part for part, _ in parts.items() ^ other.items()})


def _digest(value: object) -> str:
    return hashlib.blake2b(_ENCODER.encode(value), digest_size=20).hexdigest()
