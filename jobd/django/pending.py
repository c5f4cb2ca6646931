"""Hold a task until its transactions have committed, or it would read the data from before them.

Its result needs an id at once. That id is the submission's idempotency key, which a node uses as
the job's id while it is recent. After a long transaction, a job with its own code has it in a
label instead, and a call by name changes the id of its result.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import suppress
from copy import deepcopy
from typing import Any, Final
from weakref import WeakValueDictionary

from actors.errors import ActorUnavailable, Conflict, JobdError, OutcomeUnknown
from actors.model.ids import id_time_ms
from jobd.client.operation import mint_key
from jobd.client.retry import KEY_LIFE_S, briefly
from jobd.django.submission import ByName, WithCode
from jobd.django.task_call import ready_result, update
from jobd.django.transactions import after_commits

# By id. On a rollback, Django drops its callbacks, which are the only other references.
pending: Final[WeakValueDictionary[str, PendingTask]] = WeakValueDictionary()


class PendingTask:
    """A task whose code is uploaded at once, so that most errors still undo the transaction."""

    def __init__(self, submission: ByName | WithCode, task: Any, call: dict[str, Any]) -> None:
        self.result = ready_result(task, deepcopy(call), mint_key(None))
        self._send = submission.prepare(call | {"id": self.result.id})

    def submit_after(self, connections: list[Any], announce: Callable[[Any], None]) -> None:
        """Submit the task when the last of these connections commits, and announce its result."""

        def committed() -> None:
            with briefly():
                try:
                    self._release()
                except JobdError as error:
                    error.add_note(f"This happened to {self.result.task.name} after the commit.")
                    _release_others(connections, error)
                    raise

        self._awaited, self._announce = connections.copy(), announce
        pending[self.result.id] = self
        after_commits(self._awaited, committed)

    def _release(self) -> None:
        del pending[self.result.id]
        self._submit()
        self._announce(self.result)

    def _submit(self) -> None:
        promised = self.result.id
        if time.time() - id_time_ms(promised) / 1000 < KEY_LIFE_S / 2:
            with suppress(Conflict):  # a busy cluster stops accepting an id sooner
                # With `idempotency` among the options, this may be an earlier job.
                update(self.result, "READY", id=self._send(promised))
                return
        update(self.result, "READY", id=self._send(None))


def _release_others(connections: list[Any], error: JobdError) -> None:
    """Submit the other tasks of a commit, because Django drops its callbacks after an error."""
    ended = [[each] for each in connections if not each.in_atomic_block]
    others = (reference() for reference in pending.valuerefs())  # threads add tasks meanwhile
    for task in [each for each in others if each and each._awaited in ended]:
        if isinstance(error, ActorUnavailable | OutcomeUnknown):  # each task would wait as long
            del pending[task.result.id]
        else:
            with suppress(JobdError):
                task._release()
                continue
        error.add_note(f"The task {task.result.task.name} wasn't enqueued either.")
