"""Give each call of a function the database connections that Django gives a request.

A worker outlasts its connections, which a restart of the database or a failed call may break.
"""

from __future__ import annotations

import functools
import os
import sys
import types
from collections.abc import Awaitable, Callable
from importlib import import_module
from pathlib import Path
from typing import Any

from actors.backends.python.django_storage import (
    protect_storages,
    refuse_stray_files,
    unsent_folders,
)
from actors.core.python.variables import PROJECT


def as_request(function: Callable[..., Any]) -> Callable[..., Any]:
    """Return a function that closes broken and expired connections before and after each call."""
    folders: list[Path] = []
    if PROJECT in os.environ:
        import_module("django.db.backends.signals").connection_created.connect(_protect_copy)
        protect_storages()
        folders = unsent_folders()

    @functools.wraps(function, updated=())
    def call(*args: Any, **kwargs: Any) -> Any:
        _tidy()
        try:
            result = function(*args, **kwargs)
        finally:
            _tidy()
            refuse_stray_files(folders)
        return _awaited(result, folders) if type(result) is types.CoroutineType else result

    return call


async def _awaited(result: Awaitable[Any], folders: list[Path]) -> Any:
    tidy = sys.modules["asgiref.sync"].sync_to_async(_tidy)  # in the thread that runs queries
    await tidy()
    try:
        return await result
    finally:
        await tidy()
        refuse_stray_files(folders)


def _tidy() -> None:
    if (db := sys.modules.get("django.db")) and sys.modules["django.conf"].settings.configured:
        db.reset_queries()
        db.close_old_connections()


def _protect_copy(connection: Any, **_: object) -> None:
    """Make a SQLite file in the job's copy of the project read-only, or writes would be lost."""
    is_file = connection.vendor == "sqlite" and not connection.is_in_memory_db()
    if is_file and Path(connection.settings_dict["NAME"]).resolve().is_relative_to(Path.cwd()):
        connection.connection.execute("PRAGMA query_only = ON")
