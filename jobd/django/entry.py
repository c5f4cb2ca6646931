"""The one job function that runs all tasks of a project, so that they share their workers."""

from __future__ import annotations

import os
import re
import sys
from functools import cache
from importlib import import_module
from importlib.machinery import SourceFileLoader
from importlib.util import module_from_spec, spec_from_loader
from pathlib import Path
from typing import Any, Final

import django
from django.core.exceptions import ImproperlyConfigured

from actors.core.python.django_folders import storage_locations
from actors.core.python.function_name import DJANGO_ENTRY
from jobd.functions.app import App
from jobd.functions.function import JobFunction

FUNCTION: Final = DJANGO_ENTRY
_SETTINGS: Final = "DJANGO_SETTINGS_MODULE"
_MODULE: Final = "jobd_django_entry"
_CODE: Final = f"""\
def {FUNCTION}(**call):
    from jobd.django.task_call import run_call

    return run_call(call)
"""


class _Loader(SourceFileLoader):
    """Loads the function's module as if it were a file beside manage.py."""

    def get_data(self, path: str) -> bytes:
        return _CODE.encode()


def entry_function(options: dict[str, Any]) -> JobFunction[..., Any, Any]:
    """Return the function with a backend's spec keys. Raises ImproperlyConfigured."""
    if not (settings := os.environ.get(_SETTINGS)):
        raise ImproperlyConfigured(f"JobD's workers need your settings, so set {_SETTINGS}")
    keys = dict(options)
    package = re.sub(r"[^a-z0-9_]", "", settings.partition(".")[0].lower()).strip("_")[:31]
    app = _app(keys.pop("name", package or "django"), settings, keys.pop("deployed", False))
    return app.job(_plain_function(settings), **keys)


@cache
def _app(name: str, settings: str, deployed: bool) -> App:
    # Django 6 needs a newer Python than a node may have.
    version = f"3.{sys.version_info.minor}" if django.VERSION[0] >= 6 else None
    variables = {_SETTINGS: settings}
    keys: dict[str, Any] = {"project": True, "setup": "django:setup", "python": version}
    return App(name, deployed=deployed, environment=variables, **keys)


@cache
def _plain_function(settings: str) -> Any:
    if _MODULE not in sys.modules:  # a job has it already
        file = Path(str(import_module(settings).__file__)).absolute()
        root = file.parents[settings.count(".") + (file.stem == "__init__")]
        _leave_out_uploads(root)
        loader = _Loader(_MODULE, str(root / f"{_MODULE}.py"))
        spec = spec_from_loader(_MODULE, loader)
        assert spec is not None
        loader.exec_module(module := module_from_spec(spec))
        sys.modules.setdefault(_MODULE, module)
    return getattr(sys.modules[_MODULE], FUNCTION)


def _leave_out_uploads(root: Path) -> None:
    from jobd.files.choosing.ignore import data_folders

    for folder in (Path(each).resolve() for each in storage_locations()):
        if not (root.resolve().is_relative_to(folder) or (folder / "__init__.py").exists()):
            data_folders.add(folder)
