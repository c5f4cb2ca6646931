"""Write the secrets in an attempt's `files`, and delete them before anyone else reads its folder.

Their paths are listed on the disk first, so that they are also deleted after a crash.
"""

from __future__ import annotations

import os
import shutil
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.disks.disk import sync_path
from actors.core.files.work_port import FILES, SECRETS
from actors.errors import InvalidInput

_LIST: Final = ".paths"  # no secret has this name


def write_secret_files(directory: Path, values: Mapping[str, str]) -> None:
    """Write values at their paths in an attempt's working directory. Raises InvalidInput."""
    top = (directory / FILES).resolve()
    files = {(top / path).parent.resolve() / Path(path).name: path for path in values}
    for file, path in files.items():
        if not file.is_relative_to(top) or file.is_dir() or any(map(Path.is_file, file.parents)):
            raise InvalidInput(f"other files are in the way of {path}; change the secret's target")
    (directory / SECRETS).mkdir(0o700)
    listed = directory / SECRETS / _LIST
    listed.write_bytes(b"\0".join(bytes(file.relative_to(top)) for file in files))
    for each in (listed, listed.parent, directory):
        sync_path(each)
    for file, path in files.items():
        file.parent.mkdir(0o700, parents=True, exist_ok=True)
        file.unlink(missing_ok=True)
        _write(file, values[path], 0o600)


def write_mounted_secrets(directory: Path, values: Mapping[str, str], user: str | None) -> None:
    """Write the secrets that a container mounts, by name.

    A node can't give a file to a container's `user`. Then only the folder around it is private.
    """
    is_owner = (user or "0").partition(":")[0] in ("0", "root", str(os.geteuid()))
    (directory / SECRETS).mkdir(0o700)
    for name, value in values.items():
        _write(directory / SECRETS / name, value, 0o600 if is_owner else 0o644)


def secret_paths(directory: Path) -> list[str]:
    """Return where the secrets are in a working directory."""
    try:
        listed = (directory / SECRETS / _LIST).read_bytes()
    except FileNotFoundError:  # a container has no list
        return []
    return list(filter(None, os.fsdecode(listed).split("\0")))


def delete_secret_files(directory: Path) -> None:
    """Delete an attempt's secrets, without following a link out of its working directory."""
    if not (directory / SECRETS).exists():
        return
    top = directory.resolve() / FILES
    with suppress(FileNotFoundError):
        for path in secret_paths(directory):
            folder = Path(os.path.realpath((top / path).parent))
            if folder.is_relative_to(top) and folder.is_dir():
                if not os.access(folder, os.W_OK | os.X_OK):
                    folder.chmod(0o700)
                with suppress(FileNotFoundError, IsADirectoryError):
                    (folder / Path(path).name).unlink()
                sync_path(folder)
    with suppress(FileNotFoundError):  # another task was faster
        shutil.rmtree(directory / SECRETS)


def _write(file: Path, value: str, mode: int) -> None:
    file.touch(0o600, exist_ok=False)
    file.write_bytes(value.encode())
    file.chmod(mode)
