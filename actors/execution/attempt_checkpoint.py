"""A slot's check that the checkpoint of a resumed job is still on the disk.

The job supervisor would create an empty directory, and the job would silently start from scratch.
"""

from __future__ import annotations

from collections.abc import Iterator

import msgspec

from actors import addresses
from actors.core.job.checkpoint import resumed_on
from actors.core.job.work import load
from actors.core.store.view import View
from actors.execution.checkpoints import FindCheckpoint
from actors.model import keys
from actors.runtime import Ask, Effect


class CheckpointStep(msgspec.Struct, frozen=True):
    """The tag of a slot's request for the check."""

    attempt: str


class AttemptCheckpoint:
    """The checkpoint of one attempt. `is_ready` is None until it has been checked."""

    def __init__(self, view: View, attempt: str) -> None:
        job_id, index, n = keys.attempt_parts(attempt)
        self._attempt = attempt
        self._is_asked = False
        self.is_ready: bool | None = True
        if (work := load(view, job_id, index)) and resumed_on(view, work.job, index):
            # A task or a step that had saved nothing yet mustn't fail the resume of the others.
            may_be_empty = n > 1 or work.spec.fanned_out or bool(work.job.run)
            self._question = FindCheckpoint(work.job.resumes, index, may_be_empty)
            self.is_ready = None

    def check(self) -> Iterator[Effect]:
        """Ask for the check, unless it is under way."""
        if not self._is_asked:
            self._is_asked = True
            yield Ask(addresses.CHECKPOINTS, self._question, CheckpointStep(self._attempt))

    def answered(self, is_there: bool | None) -> None:
        """Note the result of the check, or None if its request has failed."""
        self._is_asked, self.is_ready = False, is_there
