"""Hold a task until its transactions have committed, or it would read the data from before them.

Its result needs an id at once. That id is the submission's idempotency key, which a node uses as
the job's id while it is recent. After a long transaction, the job has it in a label instead.
"""

from __future__ import annotations

import time
from collections.abc import Callable
from contextlib import suppress
from copy import deepcopy
from typing import Any, Final
from weakref import WeakValueDictionary

from actors.errors import Conflict
from actors.model.ids import id_time_ms
from jobd.client.operation import mint_key
from jobd.client.retry import KEY_LIFE_S
from jobd.django.task_call import ready_result, update
from jobd.functions.call import submit_spec
from jobd.functions.definition import Definition

RESULT_LABEL: Final = "django.result"
# By id. On a rollback, Django drops its callbacks, which are the only other references.
pending: Final[WeakValueDictionary[str, PendingTask]] = WeakValueDictionary()


class PendingTask:
    """A task whose code is uploaded at once, so that most errors still undo the transaction."""

    def __init__(self, definition: Definition, task: Any, call: dict[str, Any]) -> None:
        self.result = ready_result(task, deepcopy(call), mint_key(None))
        self._definition = definition
        named = definition.signature.input_of((), call | {"id": self.result.id}, definition.form)
        self._spec = definition.call_spec(named)
        definition.prepared(self._spec)

    def submit_after(self, connections: list[Any], announce: Callable[[Any], None]) -> None:
        """Submit the task when the last of these connections commits, and announce its result."""
        left = len(connections)

        def committed() -> None:
            nonlocal left
            if not (left := left - 1):
                del pending[self.result.id]
                self._submit()
                announce(self.result)

        pending[self.result.id] = self
        for connection in connections:
            connection.on_commit(committed)

    def _submit(self) -> None:
        spec, promised = self._spec, self.result.id
        if time.time() - id_time_ms(promised) / 1000 < KEY_LIFE_S / 2:
            with suppress(Conflict):  # a busy cluster stops accepting an id sooner
                # With `idempotency` among the options, this may be an earlier job.
                update(self.result, "READY", id=submit_spec(self._definition, spec, promised).id)
                return
        submit_spec(self._definition, spec | {"labels": spec["labels"] | {RESULT_LABEL: promised}})
