"""A slot's progress with archiving the log and the output of one attempt. `RunLog` does the work.

The finish is submitted meanwhile, unless it needs the output's file or the log's metrics. The
acknowledgement always waits, because the job supervisor then deletes the log.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Literal

import msgspec

from actors import addresses, limits
from actors.core.job.attempt.launch import output_to_file
from actors.core.job.finish import Ending
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.execution.results.run_log import Archive, Archived
from actors.model.spec import JobSpec
from actors.runtime import Ask, Effect


class ArchiveStep(msgspec.Struct, frozen=True):
    """The tag of a slot's request to archive."""

    attempt: str


class AttemptArchive:
    """The archive of one attempt. While the node `is_worker`, a voter gets a copy."""

    def __init__(self, attempt: str, spec: JobSpec, is_worker: Callable[[], bool]) -> None:
        self._attempt = attempt
        self._spec = spec
        self._is_worker = is_worker
        self.step: Literal["due", "asked", "done"] = "due"
        self.contents = Archived(attempt, output=None)
        self.delays_finish = False
        self._has_failed = False

    def request(self, exit_: ExitRecord | None) -> Iterator[Effect]:
        """Ask for the archive, which is due, unless there is nothing to keep."""
        output = output_to_file(exit_, self._spec)
        log_seq = exit_.log_seq if exit_ is not None else 0
        needs_copy = self._is_worker()  # even of an empty log, or readers couldn't tell that it is
        may_have_usage = exit_ is None or _has_run_long(exit_)
        if output is None and not (log_seq or needs_copy or may_have_usage):
            self.step = "done"
            return
        may_have_metrics = exit_ is not None and exit_.may_have_metrics
        # After a failure, the job finishes without its metrics.
        awaits_metrics = may_have_metrics and not self._has_failed
        self.step, self.delays_finish = "asked", output is not None or awaits_metrics
        archive = Archive(
            self._attempt,
            output,
            self._spec.output_schema,
            log_seq,
            needs_copy,
            may_have_metrics,
            may_have_usage,
        )
        yield Ask(addresses.RUN_LOG, archive, ArchiveStep(self._attempt), timeout_s=None)

    def answered(self, contents: Archived) -> None:
        """Note what has been archived."""
        self.step, self.contents, self.delays_finish = "done", contents, False

    def failed(self) -> None:
        """Let the archive be asked for again."""
        self.step, self._has_failed = "due", True

    def with_metrics(self, ending: Ending) -> Ending:
        """Return an ending with the metrics and the progress that were found in the log."""
        metrics, percent = self.contents.metrics, self.contents.percent
        if metrics or percent:
            return msgspec.structs.replace(ending, metrics=metrics, percent=percent)
        return ending


def _has_run_long(exit_: ExitRecord) -> bool:
    return 0 < exit_.started_ms <= exit_.ended_ms - 1000 * limits.USAGE_AFTER_S
