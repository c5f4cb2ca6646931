"""Keep Django's file storages from mistaking the job's copy of a project for the site's files."""

from __future__ import annotations

from functools import cache
from importlib import import_module
from pathlib import Path
from typing import Any


@cache
def protect_storages() -> None:
    """Refuse changes to the copy, and searches for uploads in it. Storages have no signals."""
    storage = import_module("django.core.files.storage").FileSystemStorage
    settings = import_module("django.conf").settings
    path, save, delete, open_file = storage.path, storage._save, storage.delete, storage._open
    copy = Path.cwd()

    def check(self: Any, name: str) -> None:
        if (file := Path(path(self, name)).resolve()).is_relative_to(copy):
            # Not an OSError, which callers take for a missing file.
            raise import_module("django.core.exceptions").ImproperlyConfigured(
                f"{file.relative_to(copy)} is in the job's temporary copy of your project, not "
                "among your site's files; set MEDIA_ROOT, or the storage's location, to a fixed "
                "path that the site and the nodes share (without BASE_DIR), or use remote storage"
            )

    def checked_path(self: Any, name: str) -> Any:
        found = path(self, name)
        if self.base_location == settings.MEDIA_ROOT and not Path(found).exists():
            check(self, name)
        return found

    def checked_save(self: Any, name: str, content: Any) -> Any:
        check(self, name)
        return save(self, name, content)

    def checked_delete(self: Any, name: str) -> None:
        check(self, name or "")
        delete(self, name)

    def checked_open(self: Any, name: str, mode: str = "rb") -> Any:
        if mode.strip("rbt"):
            check(self, name)
        return open_file(self, name, mode)

    storage.path, storage._save = checked_path, checked_save
    storage.delete, storage._open = checked_delete, checked_open
