"""The record of a durable function's call. `actors/core/job/children/calls.py` has the rules."""

from __future__ import annotations

from typing import Final

import msgspec

SUSPENDED: Final = "suspended"  # the reason of an attempt that ended to wait for a call


class CallRecord(msgspec.Struct, frozen=True, array_like=True, gc=False):
    """call/<parent>/<number>: a child, a step, or a sleep until `wake_ms`. Numbers start at 1."""

    name: str
    digest: str  # of the function and its arguments
    job: str = ""
    wake_ms: int = 0
    was_awaited: bool = False  # whether the parent has been suspended for it
    options: dict[str, str] = {}  # a digest of each key of the spec that the child can see
    outcome: str = ""  # of a step: its result or its exception, as JSON
    has_raised: bool = False


class ChildInputs(msgspec.Struct, frozen=True, array_like=True):
    """The inputs of a job's descendants (`actors/core/job/caching/child_inputs.py`)."""

    versions: dict[str, str] = {}  # a dataset's set or a secret's revision, by its key in the store
    unseen: str = ""  # an input whose changes JobD can't see
    gap: str = ""  # why the versions are incomplete
