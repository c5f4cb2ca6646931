"""The record of the parts of a definition that were changed for one of its jobs."""

from __future__ import annotations

import msgspec


class RunChanges(msgspec.Struct, frozen=True, array_like=True, kw_only=True):
    """Names the changed parts. Their values are in the job's spec, so this holds no secret."""

    input_keys: tuple[str, ...] = ()  # that were set in the saved input
    whole_input: bool = False  # the saved input was replaced
    variables: tuple[str, ...] = ()
    args: bool = False
    tasks: bool = False
    file_sets: tuple[str, ...] = ()  # the digests of the files that were sent for this job
