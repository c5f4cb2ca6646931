"""Decide whether to store a spec's YAML source with it, to preserve comments and layout."""

from __future__ import annotations

from typing import TypeVar

from msgspec.structs import replace

from actors import limits
from actors.model.codec import encode
from actors.model.pipeline import Pipeline
from actors.model.spec import JobSpec

_T = TypeVar("_T", JobSpec, Pipeline)


def with_source(record: _T, text: bytes) -> _T:
    """Return a record with the text that it was read from, if that fits and is not JSON."""
    if len(text) > limits.SPEC_BYTES or text.lstrip().startswith(b"{"):
        return record
    kept = replace(record, source=text.decode("utf-8-sig"))
    return kept if len(encode(kept)) <= limits.SPEC_BYTES else record
