"""Give each call of a function the database connections that Django gives a request.

A worker outlasts its connections, which a restart of the database or a failed call may break.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from functools import cache
from importlib import import_module
from pathlib import Path
from typing import Any

from actors.core.python.variables import PROJECT
from actors.runners.python.django_storage import (
    protect_storages,
    refuse_stray_files,
    unsent_folders,
)


@contextmanager
def request() -> Iterator[None]:
    """Close broken and expired connections before and after a call."""
    folders = _protected_folders()
    _tidy_threads()
    try:
        yield
    finally:
        _tidy_threads()
        refuse_stray_files(folders)


@cache
def _protected_folders() -> list[Path]:
    """Protect the job's copy of a project, and return the folders that must stay empty."""
    if PROJECT not in os.environ:
        return []
    import_module("django.db.backends.signals").connection_created.connect(_protect_copy)
    protect_storages()
    return unsent_folders()


def _tidy_threads() -> None:
    _tidy()
    if sync := sys.modules.get("asgiref.sync"):
        executor = sync.SyncToAsync.single_thread_executor  # runs the queries of async functions
        if executor._threads:
            executor.submit(_tidy).result()


def _tidy() -> None:
    if (db := sys.modules.get("django.db")) and sys.modules["django.conf"].settings.configured:
        db.reset_queries()
        db.close_old_connections()


def _protect_copy(connection: Any, **_: object) -> None:
    """Make a SQLite file in the job's copy of the project read-only, or writes would be lost."""
    is_file = connection.vendor == "sqlite" and not connection.is_in_memory_db()
    if is_file and Path(connection.settings_dict["NAME"]).resolve().is_relative_to(Path.cwd()):
        connection.connection.execute("PRAGMA query_only = ON")
