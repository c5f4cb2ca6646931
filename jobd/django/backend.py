"""Django's interface for task backends, implemented with the function of an app."""

from __future__ import annotations

import math
from datetime import UTC, datetime
from functools import lru_cache
from typing import Any, Final

from django.core.exceptions import ImproperlyConfigured

from actors.errors import Conflict, InvalidInput, NotFound
from jobd.django.entry import entry_function
from jobd.django.framework import BaseTaskBackend, missing_result, signals
from jobd.django.in_tests import is_testing, run_in_test, test_results
from jobd.django.patience import briefly
from jobd.django.task_call import call_of, ready_result
from jobd.django.transactions import uncommitted
from jobd.functions.function import JobFunction
from jobd.functions.spec_keys import name_for

_USUAL_PRIORITY: Final = 50


class Backend(BaseTaskBackend):  # type: ignore[misc]
    """Runs each task as a job in a reused worker.

    `OPTIONS` are the arguments of `jobd.App`, and `queues`, with more spec keys for each queue.
    """

    supports_async_task = True
    supports_defer = True
    supports_get_result = True
    supports_priority = True

    def __init__(self, alias: str, params: dict[str, Any]) -> None:
        super().__init__(alias, params)
        self._keys = _Keys(self.options)
        if self.queues and (unknown := self._keys.by_queue.keys() - self.queues):
            raise ImproperlyConfigured(f"add the queue {min(unknown)} to the QUEUES of {alias}")

    def enqueue(self, task: Any, args: Any, kwargs: Any) -> Any:
        """Submit a task, or have it wait for a commit. Raises the errors of `Client.submit`."""
        self.validate_task(task)
        call = call_of(task, args, kwargs)
        usual = _function(self._keys, name_for(task.func), task.queue_name, task.priority)
        at = task.run_after and task.run_after.astimezone(UTC)
        function = usual.options(trigger={"at": at}) if at and at > datetime.now(UTC) else usual
        if is_testing():
            return run_in_test(function, task, call, self._announce)
        with briefly():
            if awaited := uncommitted():
                from jobd.django.pending import PendingTask, check_options

                check_options(usual._definition)
                waiting = PendingTask(function._definition, task, call)
                waiting.submit_after(awaited, self._announce)
                return waiting.result
            result = ready_result(task, call, function.submit(**call).id)
        self._announce(result)
        return result

    def _announce(self, result: Any) -> None:
        signals.task_enqueued.send(type(self), task_result=result)

    def get_result(self, result_id: str) -> Any:
        """Return a task's result, for as long as its job is kept. Raises TaskResultDoesNotExist."""
        from jobd.django.results import stored_result  # workers need no client
        from jobd.functions.clients import blocking_client

        if is_testing():
            if result_id not in test_results:
                raise missing_result(result_id)
            return test_results[result_id]
        try:
            with briefly():
                return stored_result(blocking_client(None), str(result_id))
        except (NotFound, InvalidInput, Conflict) as error:
            raise missing_result(result_id) from error


class _Keys:
    """A backend's options as the key of a cache, because Django makes a backend for each thread."""

    def __init__(self, options: dict[str, Any]) -> None:
        self._options = options
        self.shared = dict(options)
        self.by_queue = self.shared.pop("queues", {})

    def __hash__(self) -> int:
        return len(self._options)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, _Keys) and other._options == self._options


@lru_cache(maxsize=1024)
def _function(keys: _Keys, name: str, queue: str, priority: int) -> JobFunction[..., Any, Any]:
    function = entry_function(keys.shared).options(**keys.by_queue.get(queue, {}))
    if priority:  # Django has twice as many levels, and any of them must differ from the default
        steps = math.ceil(priority / 2) if priority > 0 else math.floor(priority / 2)
        function = function.options(priority=_USUAL_PRIORITY + steps)
    return function.options(name=name, labels={"django.queue": queue})
