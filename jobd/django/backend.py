"""Django's interface for task backends, implemented with the function of an app."""

from __future__ import annotations

import math
from datetime import UTC, datetime
from functools import lru_cache
from typing import Any, Final

from django.core.exceptions import ImproperlyConfigured

from actors.core.python.app_name import APP
from actors.core.python.durable import running
from actors.errors import Conflict, InvalidInput, NotFound
from jobd.django.entry import entry_function
from jobd.django.framework import BaseTaskBackend, missing_result, signals
from jobd.django.in_tests import is_testing, run_in_test, test_results
from jobd.django.task_call import call_of, entry_of, ready_result
from jobd.django.transactions import uncommitted
from jobd.functions.app_keys import AppKeys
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
        at = at if at and at > datetime.now(UTC) else None
        function = usual.options(trigger={"at": at}) if at else usual
        if is_testing():
            return run_in_test(function, task, call, self._announce)
        from jobd.client.retry import briefly  # workers need no client
        from jobd.django.pending import PendingTask
        from jobd.django.submission import ByName, WithCode

        submission: ByName | WithCode
        if self._app.calls_by_name and running.attempt is None:
            queue = task.queue_name if task.queue_name in self.declared_queues else None
            chosen = {"queue": queue, "priority": _priority(task.priority), "at": at}
            submission = ByName(self.app_name, task.module_path, chosen)
        else:
            submission = WithCode(function._definition, usual._definition)
        with briefly():
            if awaited := uncommitted():
                waiting = PendingTask(submission, task, call)
                waiting.submit_after(awaited, self._announce)
                return waiting.result
            result = ready_result(task, call, submission.submit(call))
        self._announce(result)
        return result

    @property
    def _app(self) -> AppKeys:
        app: AppKeys = _entry(self._keys)._keys[APP]
        app.members.setdefault(entry_of(self.alias), {})
        return app

    @property
    def app_name(self) -> str:
        """The name under which the project is deployed."""
        return self._app.name

    @property
    def declared_queues(self) -> list[str]:
        """The queues that a call by name may choose."""
        return sorted({*self.queues, *self._keys.by_queue})

    def function_of(self, queue: str) -> JobFunction[..., Any, Any]:
        """Return the function that runs the tasks of a queue."""
        return _function(self._keys, "task", queue, 0)

    def _announce(self, result: Any) -> None:
        signals.task_enqueued.send(type(self), task_result=result)

    def save_metadata(self, *_: object) -> None:
        """Raise NotImplementedError. Only django-tasks 0.11 has this method, and requires it."""
        raise NotImplementedError("JobD doesn't store a task's metadata; use jobd.report instead")

    def get_result(self, result_id: str) -> Any:
        """Return a task's result, for as long as its job is kept. Raises TaskResultDoesNotExist."""
        from jobd.client.retry import briefly  # workers need no client
        from jobd.django.results import stored_result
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


@lru_cache(maxsize=16)
def _entry(keys: _Keys) -> JobFunction[..., Any, Any]:
    return entry_function(keys.shared)


@lru_cache(maxsize=1024)
def _function(keys: _Keys, name: str, queue: str, priority: int) -> JobFunction[..., Any, Any]:
    function = _entry(keys).options(**keys.by_queue.get(queue, {}))
    if priority:
        function = function.options(priority=_priority(priority))
    return function.options(name=name, labels={"django.queue": queue})


def _priority(priority: int) -> int | None:
    """Django has twice as many levels, and any of them must differ from the default."""
    steps = math.ceil(priority / 2) if priority > 0 else math.floor(priority / 2)
    return _USUAL_PRIORITY + steps if priority else None
