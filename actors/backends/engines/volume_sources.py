"""Decide which paths of this machine a container may mount, and hide JobD's data in them.

The job supervisor does this just before it creates a container.
"""

from __future__ import annotations

import os
import shlex
from collections.abc import Callable, Iterator
from fnmatch import fnmatchcase
from pathlib import Path, PurePosixPath
from typing import Final

from msgspec.structs import replace

from actors.core.supervisor.isolation import GET_HOST
from actors.core.supervisor.launch import Container, Volume
from actors.core.supervisor.volume import is_name, is_relative
from actors.errors import InvalidInput
from actors.folders.access_lists import keep_deletable

_EMPTY: Final = "run/empty"  # in the data directory


def with_checked_volumes(
    container: Container, note: Callable[[str], None] = lambda _: None
) -> Container:
    """Return a container whose volumes have real paths, and show none of JobD's data.

    `note` is told about each directory that is created. Blocks; raises InvalidInput.
    """
    volumes: list[Volume] = []
    covers: list[Volume] = []
    for volume in container.volumes:
        if volume.is_own or is_name(volume.source):
            volumes.append(volume)
            continue
        try:
            source = _source_of(volume, container, note)
            private = (*_private_paths(container), *map(Path, container.hidden))
            hidden = [path for path in private if path.is_relative_to(source)]
            if volume.selinux:
                _check_label(source, has_data=bool(hidden))
            covers += _covers(volume, source, hidden, container)
        except OSError as error:
            raise _refusal(volume, f"can't be used ({error.strerror}); {_remedy(error)}") from None
        volumes.append(replace(volume, source=str(source)))
    taken = {PurePosixPath(cover.target) for cover in covers}
    tmpfs = {at: size for at, size in container.tmpfs.items() if PurePosixPath(at) not in taken}
    return replace(container, volumes=(*volumes, *covers), tmpfs=tmpfs)


def _source_of(volume: Volume, container: Container, note: Callable[[str], None]) -> Path:
    """Return the real path of a volume's source. Raises InvalidInput, OSError."""
    if is_relative(volume.source):
        raise _refusal(
            volume,
            "is a relative path, which a node can't resolve; use an absolute path, or submit the "
            "file with `jobctl job create -f`, which resolves it",
        )
    given = os.path.expanduser(volume.source)  # noqa: PTH111 - Path's raises for an unknown user
    if given.startswith("~"):
        raise _refusal(volume, "names a user that this node doesn't have; use an absolute path")
    try:
        source = _real(given, strict=True)
    except OSError as error:
        _check_place(volume, nearest := _real(given), container)
        if not (isinstance(error, FileNotFoundError) and _may_create(volume, nearest)):
            raise
        _create(nearest)
        note(
            f"created the directory {nearest} for the volume at {volume.target}; only root and the "
            "node's user can write to it, so for another user, change its owner or set `user: root`"
        )
        source = _real(given, strict=True)
    _check_place(volume, source, container)
    return source


def _may_create(volume: Volume, source: Path) -> bool:
    """Return whether a missing source is a cache. Anywhere else, it is probably a typing error."""
    place = Path.home() if volume.source.startswith("~/") else Path.home() / ".cache"
    return not volume.read_only and source.is_relative_to(_real(place))


def _create(source: Path) -> None:
    source.mkdir(parents=True, exist_ok=True)
    keep_deletable(str(source))  # so that commands can share a cache that root has filled
    # Docker's mode lets an image's USER read a cache. Folders such as ~/.aws stay private.
    if _real(Path.home() / ".cache") in source.parents:
        source.chmod(0o755)


def _check_place(volume: Volume, source: Path, container: Container) -> None:
    if _is_private(source, container):
        raise _refusal(
            volume,
            "belongs to the node's data directory, which no container may mount; use another "
            "directory, such as ~/.cache, or a named volume",
        )
    roots = [root for root in map(_real, container.volume_roots) if source.is_relative_to(root)]
    if container.hidden and not any(_shows(root, source, container) for root in roots):
        raise _refusal(
            volume,
            "isn't in a shared folder of this node, so mounting it needs the scope host. Use a "
            f"named volume or `files` instead, or {GET_HOST}",
        )
    if not roots:
        raise _refusal(
            volume,
            "is outside the directories that containers may mount on this node "
            f"({', '.join(container.volume_roots) or 'none'}). If it is on another machine, use "
            "`files`, `artifacts` or a named volume instead. Otherwise, add it to "
            "execution.container.volume_roots on that node. For a service, `jobd install --share "
            f"{shlex.quote(str(source))}` does that",
        )


def _shows(root: Path, source: Path, container: Container) -> bool:
    """A folder may be shared inside a hidden one, such as the home."""
    between = (path for path in map(Path, container.hidden) if path.is_relative_to(root))
    return not any(map(source.is_relative_to, between))


def _is_private(source: Path, container: Container) -> bool:
    if not container.data:
        return False
    data, *elsewhere = _private_paths(container)
    if any(map(source.is_relative_to, elsewhere)):
        return True
    if not source.is_relative_to(data):
        return False
    return source == data or _is_entry(source.relative_to(data).parts[0], container)


def _private_paths(container: Container) -> Iterator[Path]:
    """Yield the data directory, and then the entries that its owner has linked to other places."""
    if container.data:
        yield _real(container.data)
        for entry in Path(container.data).iterdir():
            if _is_entry(entry.name, container) and entry.is_symlink():
                yield _real(entry)


def _is_entry(name: str, container: Container) -> bool:
    return any(fnmatchcase(name, pattern) for pattern in container.data_entries)


def _check_label(source: Path, *, has_data: bool) -> None:
    """Raise InvalidInput if a path must not get an SELinux label, which reaches all below it."""
    if _real(Path.home()).is_relative_to(source):
        raise InvalidInput(
            f"an SELinux label on {source} would lock programs such as sshd out of the home "
            "directory of the node's user; mount a directory below it"
        )
    if has_data:
        raise InvalidInput(
            f"an SELinux label on {source} would also apply to the node's data directory; mount a "
            "directory that doesn't contain it"
        )


def _covers(
    volume: Volume, source: Path, hidden: list[Path], container: Container
) -> Iterator[Volume]:
    """Yield an empty, read-only mount for each path in a volume that must be hidden.

    Another volume hides a path too, but a tmpfs doesn't: Podman copies the covered files into it.
    """
    top = PurePosixPath(volume.target)
    targets = (PurePosixPath(each.target) for each in container.volumes)
    covered = [target for target in targets if top in target.parents]
    for path in sorted(filter(Path.exists, hidden)):
        target = top / path.relative_to(source)
        if not any(map(target.is_relative_to, covered)):
            covered.append(target)
            empty = _real(container.data) / _EMPTY
            empty.mkdir(exist_ok=True)
            empty.chmod(0o555)
            cover = str(empty) if path.is_dir() else os.devnull
            yield Volume(cover, str(target), read_only=True, is_own=True)


def _real(path: str | Path, *, strict: bool = False) -> Path:
    return Path(os.path.realpath(path, strict=strict))  # `resolve` has no OSError for a loop


def _remedy(error: OSError) -> str:
    if isinstance(error, FileNotFoundError):
        return "check the path, or create it on this node first"
    if isinstance(error, PermissionError):
        return (
            "give the node's user access to it and to the directories above it. For a system "
            "service, `sudo jobd install --share DIRECTORY` does that"
        )
    return "check that path on this node"


def _refusal(volume: Volume, problem: str) -> InvalidInput:
    return InvalidInput(f"the volume's source {volume.source} {problem}")
