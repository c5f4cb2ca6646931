"""Compute a job's cache key from every field of its spec that can affect its result.

The key consists of named parts with a digest each, so that a miss can name the parts that differ.
Every field of `JobSpec` is in either `KEYED` or `IGNORED`, which a test enforces.
"""

from __future__ import annotations

import hashlib
from collections.abc import Callable, Mapping
from typing import Any, Final

import msgspec
from msgspec.structs import replace

from actors.core.spec.job_types.js import JS
from actors.core.store.view import View
from actors.model import keys
from actors.model.cache import CachedResult
from actors.model.keys import Key
from actors.model.spec import JobSpec

# The fields in the key, each with the name by which a user knows it.
KEYED: Final = {
    "name": "name",
    "type": "type",
    "argv": "command",
    "backend": "",  # each of its keys is a part
    "module_digest": "stored module",
    "cwd": "cwd",
    "user": "user",
    "umask": "umask",
    "stdin": "stdin",
    "environment": "environment",
    "secrets": "secrets",
    "input": "input",
    "has_input": "input",
    "input_digest": "input",
    "output_schema": "output_schema",
    "files": "files",
    "artifacts": "artifacts",
    "placement": "placement",
    "gpu": "number of GPUs",
    "cache": "version",
    "durable": "durable",
}
IGNORED: Final = frozenset(
    # These fields decide when a job runs and whether it succeeds, but not what it produces.
    {"trigger", "priority", "concurrency", "resources", "limits", "input_schema", "checkpoint"}
    | {"timeout_ms", "total_timeout_ms", "schedule_timeout_ms", "idle_timeout_ms", "expires_ms"}
    | {"kill_signal", "kill_grace_ms", "retry", "idempotent", "node_lost", "on_isolation"}
    # A job can't see these fields. The exception is JavaScript's `ctx.labels` (see `parts_of`).
    | {"labels", "source", "idempotency_key", "idempotency_ttl_ms", "cache_lookup"}
    # A job with `cache` is never a fan-out, a batch, a server or interactive.
    | {"tasks", "parallelism", "min_success", "fail_fast", "batch", "server", "interactive"}
)
# The fields of which only a part matters. Files count by their contents, not by their origin.
_RELEVANT: Final[dict[str, Callable[[Any], object]]] = {
    "files": lambda files: [replace(each, source="", step="", job="", task=None) for each in files],
    "artifacts": lambda artifacts: (artifacts.paths, artifacts.uploads),
    "gpu": lambda gpu: gpu.count,
    "cache": lambda cache: cache.version,
}
_PLAIN: Final = JobSpec(name="", type="")
_ENCODER: Final = msgspec.json.Encoder(order="deterministic")


def parts_of(view: View, spec: JobSpec) -> dict[str, str]:
    """Return the parts of the key of a spec whose files and module have been resolved."""
    values = dict(spec.backend)
    for field, part in KEYED.items():
        if part and (value := getattr(spec, field)) != getattr(_PLAIN, field):
            values[part] = _RELEVANT[field](value) if field in _RELEVANT else value
    if spec.has_input:  # the same digest, whether or not the input is a blob
        text = msgspec.json.encode(spec.input)
        values["input"] = spec.input_digest or hashlib.sha256(text).hexdigest()
    if spec.type == JS.name and spec.labels:
        values["labels"] = spec.labels
    if spec.secrets:
        values["secrets"] = (spec.secrets, secret_revisions(view, spec))
    return {part: _digest(value) for part, value in values.items()}


def secret_revisions(view: View, spec: JobSpec) -> dict[str, int]:
    """Return the revision of each of a job's secrets that exists, by its key in the store."""
    wanted = map(keys.secret, spec.secrets.values())
    return {key: entry.revision for key in wanted if (entry := view.get(key)) is not None}


def key_of(parts: Mapping[str, str]) -> Key[CachedResult]:
    """Return the key in the store for the result of a job with these parts."""
    return keys.cached(_digest(parts))


def differences(parts: Mapping[str, str], other: Mapping[str, str]) -> list[str]:
    """Return the names of the parts in which two keys differ."""
    return sorted({part for part, _ in parts.items() ^ other.items()})


def _digest(value: object) -> str:
    return hashlib.blake2b(_ENCODER.encode(value), digest_size=20).hexdigest()
