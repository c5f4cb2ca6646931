"""Decide what returns to the holder from the folder of an attempt that has ended in a pool.

Only files that the job has written return, and the node then treats them like a local job's folder.
A keeper on Ray uses this module, so it needs only the standard library.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple

from actors.core.files.patterns import Patterns
from actors.core.files.work_port import REPLACEABLE, is_bytecode_or_metadata
from actors.core.supervisor.pools.folder_terms import FolderTerms
from actors.core.text.sizes import size_text

_REPLACEABLE: Final = Patterns(REPLACEABLE)


class Outcome(NamedTuple):
    """How an attempt has ended. It `was_stopped` by a limit, a cancellation or an eviction."""

    ran_ms: int
    exit_code: int | None
    was_stopped: bool
    artifacts: Sequence[str] = ()  # the patterns
    has_unmatched: bool = False  # one of them has matched no file


def is_searched(terms: FolderTerms | None, outcome: Outcome) -> bool:
    """Return whether to look for written files. A holder of 0.8.0 has no terms."""
    if outcome.has_unmatched and not outcome.was_stopped:
        return True
    has_succeeded = outcome.exit_code == 0 and not outcome.was_stopped
    if terms is None or (has_succeeded and outcome.artifacts):
        return False
    return outcome.ran_ms >= terms.costly_after_ms


def is_replaceable(path: str) -> bool:
    """Return whether a file or a folder stays in the pool, because it is a package or bytecode."""
    return _REPLACEABLE.covers(path) or is_bytecode_or_metadata(path)


def is_worth_returning(written: Iterable[str], outcome: Outcome) -> bool:
    """Return whether the files of a search tell the user more than the artifacts do."""
    return outcome.has_unmatched or not all(map(Patterns(outcome.artifacts).covers, written))


def size_problem(terms: FolderTerms | None, size_bytes: int) -> str:
    """Return why written files of this size can't return, or an empty text."""
    if terms is None or not 0 < terms.share_bytes < size_bytes:
        return ""
    return (
        f"the job has written {size_text(size_bytes)} there, but the holder's share for files is "
        f"{size_text(terms.share_bytes)} (storage.files.max_percent)"
    )
