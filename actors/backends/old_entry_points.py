"""The names by which the processes of 0.9.0 load the modules that are now in `actors.runners`.

pip replaces JobD's files while a node, its job supervisors and their jobs are running. Those
processes look for each module at its old path, so a few lines there lead to the new path.

They stay for release 0.10 only. Then delete this file, the modules that it lists with their
packages, and the second import of `check_imports` in `actors/core/python/app_check.py`.
"""

from __future__ import annotations

import sys
from importlib import import_module
from types import ModuleType
from typing import Final

OLD_ENTRY_POINTS: Final = (
    "actors.backends.javascript",
    "actors.backends.javascript.check",
    "actors.backends.job_supervisor",
    "actors.backends.job_supervisor.pools.kubernetes.kubeconfig",
    "actors.backends.python",
    "actors.backends.python.converting",
    "actors.backends.python.django_request",
    "actors.backends.python.durable",
    "actors.backends.python.environments.thin",
    "actors.backends.python.import_check",
    "actors.backends.python.install",
    "actors.backends.python.job_module",
    "actors.backends.python.serving",
    "actors.backends.wasm",
)


def successor_of(old: str) -> ModuleType:
    """Import today's version of a module of `python`, beside those that a job has already loaded.

    The job's modules have its state and its exception classes, so they take the new names too.
    """
    for name, module in list(sys.modules.items()):
        if name.startswith("actors.backends.python.") and name != old:
            sys.modules.setdefault(new_name(name), module)
    return import_module(new_name(old))


def new_name(old: str) -> str:
    """Return today's name of a module or a runner."""
    return old.replace("actors.backends.", "actors.runners.")
