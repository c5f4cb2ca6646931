"""Deploy the tasks of a Django project as an app, so that the site can call them by name."""

from __future__ import annotations

import inspect
import sys
from functools import partial
from importlib import import_module
from typing import Any, Final

from django.conf import settings
from django.utils.module_loading import autodiscover_modules

from actors.core.python.signatures import signature_of
from actors.errors import InvalidInput
from jobd.django.backend import Backend
from jobd.django.framework import task_backends, task_classes
from jobd.django.task_call import key_mark
from jobd.functions.app_deployment import say, store_version
from jobd.functions.app_version import DeployOptions, Task, Version
from jobd.functions.clients import blocking_client
from jobd.functions.spec_keys import name_for

_VARIABLE: Final = (inspect.Parameter.VAR_POSITIONAL, inspect.Parameter.VAR_KEYWORD)


def deploy_backend(alias: str, options: DeployOptions) -> None:
    """Record all tasks of the project for a backend. Raises JobdError."""
    if alias not in task_backends() or not isinstance(backend := task_backends()[alias], Backend):
        raise InvalidInput(
            f"the setting TASKS has no backend {alias} of the class jobd.django.Backend",
            remedy="Name your settings and the backend's alias, as in `site.settings:default`.",
        )
    tasks = _declared_tasks()
    version = Version(blocking_client(None), backend.app_name, partial(say, backend.app_name))
    queues = {each: backend.function_of(each)._definition for each in backend.declared_queues}
    for path, task in tasks.items():
        fixed = {"task": path, "takes_context": task.takes_context, "backend": alias, "id": ""}
        defaults = {"queue_name": task.queue_name, "priority": task.priority, "run_after": None}
        usual = queues.get(task.queue_name) or backend.function_of(task.queue_name)._definition
        name = f"{backend.app_name}-{name_for(task.func)}"[:63]
        version.add_task(path, Task(name, defaults, fixed, _schema_of(task), usual, queues))
    check = "__import__('jobd.django.task_call').django.task_call.try_tasks"
    store_version(backend.app_name, version, options, f"{check}({list(tasks)!r}, {key_mark()!r})")


def _schema_of(task: Any) -> dict[str, Any]:
    """Return the schema of the inputs whose `args` and `kwargs` fit a task's parameters."""
    signature = signature_of(task.func, follow_wrapped=False)
    parameters = list(signature.parameters.values())[task.takes_context :]
    kinds = {each.kind for each in parameters}
    named = [each for each in parameters if each.kind not in _VARIABLE]
    positional = [each for each in named if each.kind is not each.KEYWORD_ONLY]
    args = {} if inspect.Parameter.VAR_POSITIONAL in kinds else {"maxItems": len(positional)}
    kwargs = {"properties": {each.name: {} for each in named}, "additionalProperties": False}
    given = []
    for i, each in enumerate(named):
        if each.default is each.empty:
            ways: list[Any] = [{"kwargs": {"required": [each.name]}}]
            ways += [{"args": {"minItems": i + 1}}] if each in positional else []
            given.append({"anyOf": [{"properties": way} for way in ways]})
    parts = {"args": args, "kwargs": {} if inspect.Parameter.VAR_KEYWORD in kinds else kwargs}
    return {"properties": parts} | ({"allOf": given} if given else {})


def _declared_tasks() -> dict[str, Any]:
    """Return the tasks in the `tasks` modules of installed apps, and in all that views import."""
    autodiscover_modules("tasks")
    if urls := getattr(settings, "ROOT_URLCONF", None):
        import_module(urls)
    modules = [each for each in sys.modules.copy().values() if type(each) is type(sys)]
    values = (value for module in modules for value in vars(module).copy().values())
    kinds = task_classes()
    tasks = {each.module_path: each for each in values if issubclass(type(each), kinds)}
    return dict(sorted(tasks.items()))
