"""Deploy the tasks of a Django project as an app, so that the site can call them by name."""

from __future__ import annotations

import sys
from functools import partial
from importlib import import_module
from typing import Any

from django.conf import settings
from django.utils.module_loading import autodiscover_modules

from actors.errors import InvalidInput
from jobd.django.backend import Backend
from jobd.django.framework import task_backends, task_classes
from jobd.django.task_call import key_mark
from jobd.functions.app_deployment import say, store_version
from jobd.functions.app_version import Task, Version
from jobd.functions.clients import blocking_client
from jobd.functions.spec_keys import name_for


def deploy_backend(alias: str) -> None:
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
        fixed = {"task": path, "takes_context": task.takes_context, "backend": alias}
        usual = queues.get(task.queue_name) or backend.function_of(task.queue_name)._definition
        name = f"{backend.app_name}-{name_for(task.func)}"[:63]
        version.add_task(path, Task(name, fixed, usual, queues))
    check = "__import__('jobd.django.task_call').django.task_call.try_tasks"
    store_version(backend.app_name, version, f"{check}({list(tasks)!r}, {key_mark()!r})")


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
