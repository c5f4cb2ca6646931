"""Django's tasks framework, or its backport `django-tasks` if the project uses that."""

from __future__ import annotations

import sys
from functools import cache
from importlib import import_module
from importlib.util import find_spec
from typing import Any, Final

from django.conf import settings

_IS_BACKPORT: Final = not find_spec("django.tasks") or (
    settings.configured and "django_tasks" in settings.INSTALLED_APPS
)
_PACKAGE: Final = "django_tasks" if _IS_BACKPORT else "django.tasks"
if not (find_spec(_PACKAGE) and find_spec(f"{_PACKAGE}.base")):
    raise ImportError("jobd.django needs Django 6, or the package django-tasks 0.9 or later")

base: Final = import_module(f"{_PACKAGE}.base")
signals: Final = import_module(f"{_PACKAGE}.signals")
BaseTaskBackend: Final = import_module(f"{_PACKAGE}.backends.base").BaseTaskBackend
# Before 0.12, django-tasks had another name for this status. Only 0.11 had metadata.
SUCCESSFUL: Final = "SUCCESSFUL" if hasattr(base.TaskResultStatus, "SUCCESSFUL") else "SUCCEEDED"
HAS_METADATA: Final = "metadata" in base.TaskResult.__dataclass_fields__


def task_backends() -> Any:
    """Return the project's backends by their aliases."""
    return import_module(_PACKAGE).task_backends


def task_classes() -> tuple[type, ...]:
    """Return the class `Task` of each loaded framework."""
    modules = (sys.modules.get(f"{name}.base") for name in ("django.tasks", "django_tasks"))
    return tuple(each.Task for each in modules if each)


def missing_result(result_id: str) -> Exception:
    """Return a TaskResultDoesNotExist of each loaded framework, since a project may use both."""
    modules = (sys.modules.get(f"{name}.exceptions") for name in ("django.tasks", "django_tasks"))
    return _joined(*(each.TaskResultDoesNotExist for each in modules if each))(result_id)


@cache
def _joined(first: type[Exception], *others: type[Exception]) -> type[Exception]:
    return type(first.__name__, (first, *others), {}) if others else first
