"""Create the volumes of commands and Python jobs in the homes of those jobs."""

from __future__ import annotations

import os
import pwd
from collections.abc import Mapping, Sequence
from contextlib import ExitStack, suppress
from pathlib import Path, PurePosixPath
from typing import NamedTuple

from actors.backends.disks.disk import refusing
from actors.core.files.listing import FileEntry
from actors.core.files.volumes import CACHES, VOLUME_PREFIX, linked_volumes
from actors.core.supervisor.isolation import ISOLATED_HOMES, isolation_scope
from actors.errors import InvalidInput
from actors.model.spec import JobSpec
from actors.model.volume import ISOLATED, USER


class _Home(NamedTuple):
    path: Path
    is_trusted: bool  # its jobs have the node's own rights, so the node may follow their links
    owner: pwd.struct_passwd | None = None  # unless that is the node's user


class HomeVolumes:
    """Implements `VolumeStore`."""

    def __init__(self, data: Path, *, isolates_all: bool) -> None:
        self._isolated_homes = {k: data.absolute() / home for k, home in ISOLATED_HOMES.items()}
        self._isolates_all = isolates_all

    def create(self, spec: JobSpec, sent: Sequence[FileEntry] = ()) -> dict[str, str]:
        """Create a job's volumes with the `sent` folders in them. Return their paths by target."""
        paths = {}
        for target, name in linked_volumes(spec).items():
            home = self._home_of(spec)
            volume = PurePosixPath(CACHES, VOLUME_PREFIX + name)
            paths[target] = str(home.path / volume)
            try:
                _create_folder(home, volume)
                for folder in _folders_below(target, sent):
                    with suppress(NotADirectoryError):  # a job has put a file or a link there
                        _create_folder(home, volume / folder)
            except OSError as error:
                raise InvalidInput(
                    f"the volume {name} can't be created at {paths[target]} ({error.strerror}); "
                    f"make {home.path / CACHES} a real folder to which the job's user can write"
                ) from None
        return paths

    def link(self, paths: Mapping[str, str], top: Path) -> None:
        """Put the links to volumes into a working directory."""
        for target, path in paths.items():
            with refusing("the working directory"):
                (top / target).parent.mkdir(parents=True, exist_ok=True)
                (top / target).symlink_to(path)

    def names(self, scope: str) -> list[str]:
        """Return the names of the volumes in a scope. Raises OSError."""
        user = scope.removeprefix(USER) if scope.startswith(USER) else None
        try:
            home = self._find_home(user, scope)
            names = [each.name for each in (home.path / CACHES).iterdir()]
        except (FileNotFoundError, NotADirectoryError, RuntimeError):  # the last: it has no home
            return []
        return [e.removeprefix(VOLUME_PREFIX) for e in names if e.startswith(VOLUME_PREFIX)]

    @refusing("the job's home")
    def _home_of(self, spec: JobSpec) -> _Home:
        home = self._find_home(spec.user, isolation_scope(spec))
        if home.path in self._isolated_homes.values():
            home.path.mkdir(0o700, parents=True, exist_ok=True)
        return home

    def _find_home(self, name: str | None, scope: str) -> _Home:
        if scope in self._isolated_homes:
            return _Home(self._isolated_homes[scope], is_trusted=False)
        if self._isolates_all:
            return _Home(self._isolated_homes[ISOLATED], is_trusted=False)
        if (user := _other_user(name)) is not None:
            return _Home(Path(user.pw_dir), is_trusted=False, owner=user)
        return _Home(Path.home(), is_trusted=True)


def _other_user(name: str | None) -> pwd.struct_passwd | None:
    """Return the user to whom a job switches. If it can't, its spawn fails and says why."""
    if name is None or os.geteuid() != 0:
        return None
    try:
        user = pwd.getpwnam(name)
    except KeyError:
        return None
    return None if user.pw_uid == 0 else user


def _folders_below(target: str, entries: Sequence[FileEntry]) -> list[str]:
    folders = (entry.path for entry in entries if entry.kind == "directory")
    return [path.removeprefix(f"{target}/") for path in folders if path.startswith(f"{target}/")]


def _create_folder(home: _Home, path: PurePosixPath) -> None:
    """Create a folder of a home, and the folders above it. Raises OSError."""
    flags = os.O_DIRECTORY if home.is_trusted else os.O_DIRECTORY | os.O_NOFOLLOW
    with ExitStack() as opened:
        folder = os.open(home.path, os.O_DIRECTORY)
        opened.callback(os.close, folder)
        for name in path.parts:
            is_new = _make_directory(name, folder)
            folder = os.open(name, flags, dir_fd=folder)
            opened.callback(os.close, folder)
            if is_new and home.owner is not None:
                os.fchown(folder, home.owner.pw_uid, home.owner.pw_gid)


def _make_directory(name: str, parent: int) -> bool:
    try:
        os.mkdir(name, 0o700, dir_fd=parent)
    except FileExistsError:
        return False
    return True
