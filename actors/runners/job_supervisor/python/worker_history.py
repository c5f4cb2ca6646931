"""Remember why workers have ended, to explain each new worker to the call that starts it.

A worker is known by its *subjects*: its key, and each function that it has run. The reasons are
kept in a file, because an idle job supervisor exits soon after its last worker.
"""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path
from typing import Final

import msgspec

from actors.core.supervisor.launch import Reuse
from actors.runners.job_supervisor.attempt import Attempt
from actors.runners.job_supervisor.python.worker import Worker

DIED: Final = "its process exited or was killed between two calls"
NODE_STOPPED: Final = "its node was stopped or restarted"
MISFIT: Final = "the next call had other code, settings or secrets, or another submitter"
SLOW_FIRST_CALL: Final = (
    "a function's first call in a worker also loads its code and any model, so choose a "
    "`timeout` that leaves time for that"
)
_FILE: Final = "worker-ends.json"
_SUBJECTS: Final = 128
_RUNNING: Final = ""


class WorkerHistory:
    """Follows each worker from its fork to its end."""

    def __init__(self) -> None:
        self._living: dict[Worker, set[str]] = {}  # with their subjects
        self._reasons: dict[str, str] = {}  # by subject, the oldest first
        self._file: Path | None = None

    def explain_start(self, worker: Worker, reuse: Reuse) -> str:
        """Return why a call needs this new worker, or "" if it has no predecessor."""
        if self._file is None:
            self._load(worker.folder.parents[2] / _FILE)
        subjects = _subjects_of(reuse)
        relatives = [other for other, its in self._living.items() if not its.isdisjoint(subjects)]
        reasons = [other.end_reason for other in relatives]
        # The newest comes first, because a rollback returns to the key of a much older worker.
        reasons += [why for subject, why in reversed(self._reasons.items()) if subject in subjects]
        if reason := next(filter(None, reasons), ""):
            return f"the last worker ended, because {reason}"
        if not relatives:
            return ""
        if any(other.fits_call_of(worker) for other in relatives):
            # Without a GPU, workers side by side are the rule.
            return "the other workers were busy" if reuse.gpu_kind else ""
        return "the other workers have other code, settings, secrets or GPUs, or another submitter"

    def note_call(self, worker: Worker, reuse: Reuse) -> None:
        """Note that a worker runs a function."""
        if reuse.function and reuse.function not in self._living.get(worker, ()):
            subjects = self._living.setdefault(worker, set())
            subjects.update(_subjects_of(reuse))
            self._record(subjects, _RUNNING)

    def note_end(self, worker: Worker) -> None:
        """Note that a worker is gone."""
        if subjects := self._living.pop(worker, None):
            self._record(subjects, worker.end_reason or DIED)

    def _load(self, file: Path) -> None:
        self._file = file
        with suppress(OSError, ValueError):  # a power cut may have damaged it
            stored = msgspec.json.decode(file.read_bytes(), type=dict[str, str])
            self._reasons = {subject: reason or NODE_STOPPED for subject, reason in stored.items()}

    def _record(self, subjects: set[str], reason: str) -> None:
        assert self._file is not None, "a worker's start is explained first"
        for subject in subjects:
            self._reasons.pop(subject, None)
            self._reasons[subject] = reason
        for oldest in list(self._reasons)[:-_SUBJECTS]:
            del self._reasons[oldest]
        with suppress(OSError):  # a full disk must not fail the call
            self._file.touch(0o600)
            self._file.write_bytes(msgspec.json.encode(self._reasons))


def _subjects_of(reuse: Reuse) -> tuple[str, str]:
    return reuse.key.hex(), reuse.function


def reason_of_last_call(attempt: Attempt, worker: Worker) -> str:
    """Return why a worker has ended together with its call."""
    job, is_first = f"job {attempt.key.split('/')[1]}", worker.calls == 1
    if attempt.cause is None:
        return f"its process exited or crashed during {job}"
    if attempt.cause == "timeout" and is_first and not worker.has_waited:
        return f"{job} timed out; {SLOW_FIRST_CALL}"
    stopped = f"{job} was stopped ({attempt.kill_reason or attempt.cause})"
    if is_first:
        return f"{stopped}; a worker only stays if you let its first call finish"
    return stopped
