"""The transactions with which a slot records the end of one attempt.

    free_gpus -> cancel -> finish      late, if the other nodes have given the attempt up

Most attempts need only the finish. A transaction that doesn't commit is never repeated as it was:
the slot decides again from the new state. Secrets are masked in every ending.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Literal

import msgspec

from actors.core import job
from actors.core.alert.held_runs import with_hold_alert
from actors.core.consumer.commit import finish_batch
from actors.core.job.attempt.abandonment import (
    Awaited,
    abandons_calls,
    cancel_awaited,
    naming_calls,
)
from actors.core.job.attempt.launch import late_ending
from actors.core.job.kept_files.artifacts import release_gpus
from actors.core.store.txn import Committed, Txn
from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.errors import JobdError
from actors.execution.attempt.attempt_archive import AttemptArchive
from actors.execution.attempt.attempt_secrets import AttemptSecrets
from actors.execution.attempt.finish_route import FinishRoute, alone
from actors.model.job import Attempt
from actors.model.keys import Key
from actors.model.spec import JobSpec
from actors.runtime import Ask, Effect


class EndStep(msgspec.Struct, frozen=True):
    """The tag of a slot's transaction."""

    attempt: str
    step: Literal["free_gpus", "cancel", "finish", "late"]


class AttemptEnd:
    """The end of one attempt. `is_submitted` stays true once the finish has committed."""

    def __init__(
        self,
        view: View,
        attempt: Key[Attempt],
        spec: JobSpec,
        secrets: AttemptSecrets,
        archive: AttemptArchive,
        route: FinishRoute,
    ) -> None:
        self._view = view
        self._attempt = attempt
        self._spec = spec
        self._secrets = secrets
        self._archive = archive
        self._route = route
        self.is_submitted = False
        self.result: Literal["untold", "telling_late", "told"] = "untold"
        self.awaited: Awaited | None = None  # when its stop began; None unless it was stopped
        self.problem = ""  # of the last try to finish
        self._was_refused = False
        self._frees_gpus = False

    def free_gpus(self, now_ms: int) -> Iterator[Effect]:
        """Give up the attempt's GPUs ahead of its finish."""
        if not self._frees_gpus and (txn := release_gpus(self._view, self._attempt, now_ms)):
            self._frees_gpus = True
            yield alone(txn, EndStep(self._attempt, "free_gpus"))

    def finish(
        self, ending: job.Ending, exit_: ExitRecord | None, now_ms: int, rand: float
    ) -> Iterator[Effect]:
        """Submit the finish. If the attempt has abandoned its calls, cancel those first."""
        if self.awaited is not None and abandons_calls(ending):
            if txn := cancel_awaited(self._view, self._attempt, self.awaited, now_ms):
                self.is_submitted = True
                yield alone(txn, EndStep(self._attempt, "cancel"))
                return
            ending = naming_calls(self._view, self._attempt, self.awaited, ending)
        ending = self._archive.with_metrics(self._secrets.masked(ending, exit_))
        if txn := self._finish_txn(ending, exit_, now_ms, rand):
            self.is_submitted = True
            yield self._submit_finish(txn, ending)

    def _finish_txn(
        self, ending: job.Ending, exit_: ExitRecord | None, now_ms: int, rand: float
    ) -> Txn | None:
        view, attempt = self._view, self._attempt
        if self._spec.batch is not None and exit_ is not None and exit_.output:
            return finish_batch(view, attempt, ending, exit_.output, now_ms=now_ms, rand=rand)
        return with_hold_alert(view, job.finish(view, attempt, ending, now_ms=now_ms, rand=rand))

    def _submit_finish(self, txn: Txn, ending: job.Ending) -> Ask:
        """After a failed try, submit the finish alone, so that nothing else can hold it up."""
        tag = EndStep(self._attempt, "finish")
        if self._was_refused:
            return alone(txn, tag)
        return self._route.ask(txn, self._attempt, self._spec, ending, tag)

    def lose(self, now_ms: int, rand: float) -> Iterator[Effect]:
        """Finish the attempt as lost with its job supervisor."""
        loss = job.lost_by_own_node(self._view, self._attempt, now_ms=now_ms, rand=rand)
        if txn := with_hold_alert(self._view, loss):
            self.is_submitted = True
            yield alone(txn, EndStep(self._attempt, "finish"))

    def tell_late(self, exit_: ExitRecord | None, node: str, now_ms: int) -> Iterator[Effect]:
        """Record the result of an attempt that the other nodes had given up."""
        if self.result != "untold" or (ending := late_ending(exit_)) is None:
            return
        ending = self._secrets.masked(ending, exit_)
        if txn := job.superseded(self._view, self._attempt, ending, node=node, now_ms=now_ms):
            self.result = "telling_late"
            yield alone(txn, EndStep(self._attempt, "late"))

    def answered(self, tag: EndStep, outcome: object) -> None:
        """Note the outcome of a transaction."""
        is_committed = isinstance(outcome, Committed)
        match tag.step:
            case "cancel":
                self.is_submitted = False
            case "finish" if not is_committed:
                self.is_submitted, self._was_refused = False, True
            case "finish" | "late":
                self.result = "told" if is_committed else "untold"

    def may_retry_at_once(self, tag: EndStep) -> bool:
        """Return whether a failure may be due to what was added to a finish, or to its route."""
        return tag.step == "finish" and not self._was_refused

    def failed(self, tag: EndStep, error: BaseException) -> None:
        """Let a transaction be decided again."""
        match tag.step:
            case "free_gpus":
                self._frees_gpus = False
            case "cancel":
                self.is_submitted = False
            case "finish":
                if self._was_refused and isinstance(error, JobdError):
                    self.problem = error.message
                self.is_submitted, self._was_refused = False, True
            case "late":
                self.result = "untold"
