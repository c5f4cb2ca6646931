"""Give a container its input and files as mounts, and read its output and artifacts from them.

A container controls all that is below a mount, so no link there is followed, and only regular files
are opened. They are read after the container's last process has ended.

Files with an absolute `target` are mounted entry by entry, so the target itself keeps the image's
permissions. The copy of a writable volume is mounted whole, so that its new files can be read.
"""

from __future__ import annotations

import os
import shutil
import tarfile
from collections.abc import Callable, Sequence
from pathlib import Path, PurePosixPath
from typing import BinaryIO, Final

from actors.backends.chunk_store import ChunkReader
from actors.backends.cri.messages import Mount
from actors.backends.disks.disk import refusing
from actors.backends.job_folders.sent_files import Stamp, stamp_of
from actors.backends.job_folders.work_files import write_files
from actors.core.files.layout import CONTAINER_WORK
from actors.core.files.listing import FileEntry
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import MOUNTED
from actors.core.supervisor.launch import Launch, Work
from actors.errors import JobdError
from actors.folders.archives import time_in_archive
from actors.folders.collecting import add_artifacts
from actors.limits import CRI_FILE_MOUNTS
from actors.runners.job_supervisor.containers.cri.directories import share
from actors.runners.job_supervisor.containers.engine import CopyError
from actors.runners.job_supervisor.containers.environment import INPUT, OUTPUT
from actors.runners.job_supervisor.containers.problems import CannotStartError
from actors.runners.job_supervisor.containers.work import WORK, files_of, normal_path
from actors.runners.job_supervisor.output_copy import output_size, stand_in_output

_FILES: Final = "files"
_OWN: Final = os.path.dirname(OUTPUT)  # noqa: PTH120 - a path in the container


class _GivenUpError(Exception):
    """Ends the writing of files that nobody needs any more."""


def files_root(disk: Path, directory: Path) -> Path:
    """Return the folder that stands for a container's root, before or after `move_files`."""
    moved = directory / MOUNTED
    return moved if moved.exists() else disk / _FILES


def copy_paths(work: Work) -> list[str]:
    """Return where the copies of a job's writable volumes are in its container."""
    return [normal_path(path) for path, _ in work.changes]


def move_files(disk: Path, directory: Path) -> None:
    """Move a working directory into its attempt's directory on the node. Raises OSError."""
    if (disk / _FILES / CONTAINER_WORK).exists():
        (disk / _FILES).chmod(0o700)  # other users can pass through the new parent
        (disk / _FILES).rename(directory / MOUNTED)


def own_mount(disk: Path, launch: Launch) -> Mount:
    """Write $JOBD_INPUT and an empty $JOBD_OUTPUT, for any user. Raises OSError."""
    directory = share(disk / _OWN[1:])
    for path, mode, data in ((OUTPUT, 0o666, b""), (INPUT, 0o444, launch.input_json)):
        if data is not None:
            (disk / path[1:]).write_bytes(data)
            (disk / path[1:]).chmod(mode)
    return Mount(_OWN, str(directory), selinux_relabel=True)


def file_mounts(
    disk: Path, work: Work, volumes: Sequence[Mount], is_given_up: Callable[[], bool]
) -> list[Mount]:
    """Write a job's files, for any user. Raises CannotStartError, OSError."""
    entries, top = files_of(work), disk / _FILES
    paths = mounted_paths(entries, [volume.target for volume in volumes], copy_paths(work))

    def check() -> None:
        if is_given_up():
            raise _GivenUpError

    try:
        with refusing("the working directory"):
            write_files(entries, top, ChunkReader(Path(work.chunks)).read, check)
    except _GivenUpError:
        return []
    except JobdError as error:
        raise CannotStartError(f"its files can't be copied: {error.message}", "files") from None
    for entry in entries:
        if entry.kind == "directory":
            share(top / entry.path)
        elif entry.kind == "file":
            (top / entry.path).chmod(0o777 if entry.is_executable else 0o666)
        time_s = time_in_archive(entry)  # marks it as sent
        os.utime(top / entry.path, (time_s, time_s), follow_symlinks=False)
    return [Mount(f"/{path}", str(top / path), selinux_relabel=True) for path in paths]


def mounted_paths(
    entries: Sequence[FileEntry], volumes: Sequence[str], copies: Sequence[str] = ()
) -> list[str]:
    """Return the paths among a job's files that become mounts. Raises CannotStartError.

    A folder with an absolute target may exist in the image, such as `/etc`. A mount would hide the
    image's files there, so each entry of that folder is mounted by itself.
    """
    parents = {entry.path: entry.path.rpartition("/")[0] for entry in entries}
    tops = {path for path, parent in parents.items() if parent not in parents}
    opened = tops & {*parents.values()} - {CONTAINER_WORK, *(path[1:] for path in copies)}
    mounted = [e for e in entries if e.path in tops - opened or parents[e.path] in opened]
    if len(mounted) > CRI_FILE_MOUNTS:
        raise _refusal(f"more than {CRI_FILE_MOUNTS} entries directly in absolute targets")
    for entry in mounted:
        if entry.kind == "link":  # the engine would follow it on this machine
            raise _refusal(f"the link /{entry.path} directly in an absolute target")
        path = PurePosixPath("/", entry.path)
        if str(path) != WORK and any(map(path.is_relative_to, volumes)):
            raise _refusal(f"{path}, which is inside a volume")
    return [entry.path for entry in mounted]


def _refusal(what: str) -> CannotStartError:
    return CannotStartError(
        f"this node's containerd can't take `files` with {what}; use a relative `target`", "files"
    )


def fetch_output(disk: Path, path: Path, most: int) -> None:
    """Copy $JOBD_OUTPUT to a path, as `Handle.fetch_output` describes. Raises OSError."""
    source = disk / OUTPUT[1:]
    if (size_bytes := output_size(source)) and not stand_in_output(path, size_bytes, most):
        shutil.copyfile(source, path, follow_symlinks=False)


def write_artifacts(
    top: Path,
    patterns: Patterns,
    file: BinaryIO,
    is_wanted: Callable[[str, Stamp], bool] = lambda _path, _stamp: True,
) -> None:
    """Write the wanted matches to a tar archive. Raises CopyError, OSError."""
    try:
        with tarfile.open(fileobj=file, mode="w") as archive:
            add_artifacts(archive, top, patterns, lambda e: is_wanted(e.path, stamp_of(e.stat)))
    except JobdError as error:
        raise CopyError(error.message) from None
