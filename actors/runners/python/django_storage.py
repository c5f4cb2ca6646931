"""Keep Django's file storages from mistaking the job's copy of a project for the site's files."""

from __future__ import annotations

from functools import cache
from importlib import import_module
from pathlib import Path
from typing import Any, Final, NoReturn

from actors.core.python.django_folders import storage_locations

_reported: Final[set[tuple[Path, int]]] = set()  # so that later calls aren't blamed for these files


@cache
def unsent_folders() -> list[Path]:
    """Return the storages' folders that are inside the copy, and had no files at the first call."""
    return [each for each in _folders() if each.is_relative_to(Path.cwd()) and not _files_in(each)]


def refuse_stray_files(folders: list[Path]) -> None:
    """Fail a call that has written to these folders without a storage, as with `open`."""
    found = {(file, file.stat().st_mtime_ns) for each in folders for file in _files_in(each)}
    if new := found - _reported:
        _reported.update(new)
        _refuse(min(new)[0])


def _folders() -> set[Path]:
    return {Path(each).resolve() for each in storage_locations()}


def _files_in(folder: Path) -> list[Path]:
    return [each for each in folder.rglob("*") if each.is_file()] if folder.exists() else []


def _refuse(file: Path) -> NoReturn:
    # Not an OSError, which callers take for a missing file.
    raise import_module("django.core.exceptions").ImproperlyConfigured(
        f"{file.parent.name}/{file.name} is in the job's temporary copy of your project, not "
        "among your site's files; set MEDIA_ROOT, or the storage's location, to a fixed "
        "path that the site and the nodes share (without BASE_DIR), or use remote storage"
    )


def protect_storages() -> None:
    """Refuse changes to the copy, and searches for uploads in it. Storages have no signals."""
    storage = import_module("django.core.files.storage").FileSystemStorage
    path, save, delete, open_file = storage.path, storage._save, storage.delete, storage._open
    copy, folders = Path.cwd(), _folders()

    def check(self: Any, name: str) -> None:
        if (file := Path(path(self, name)).resolve()).is_relative_to(copy):
            _refuse(file)

    def checked_path(self: Any, name: str) -> Any:
        found = path(self, name)
        folder = Path(self.location).resolve()
        has_uploads = folder in folders or not self.base_location
        if folder in unsent_folders() or (has_uploads and not Path(found).exists()):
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
