"""The release that this process runs, and the releases that it receives."""

from __future__ import annotations

import sys
import sysconfig
from pathlib import Path
from typing import IO, NamedTuple

from actors.errors import InvalidInput
from jobd.release.installer.failure import InstallError
from jobd.release.installer.manifest import (
    ARCHIVE_COPY,
    Manifest,
    archive_manifest,
    environment_manifest,
)


class Release(NamedTuple):
    """An installed release. `digest` is the archive's SHA-256 in hex, and `size` is in bytes."""

    archive: Path
    size: int
    digest: str
    version: str
    schema: int
    extras: tuple[str, ...]


def own_release() -> Release | None:
    """Return the release that this process runs, or None if pip installed JobD."""
    return release_in(Path(sys.prefix).resolve())


def release_in(environment: Path) -> Release | None:
    """Return the release in an environment, or None if the installer hasn't completed one there."""
    found, archive = environment_manifest(environment), environment / ARCHIVE_COPY
    if found is None or not found.digest or not archive.is_file():
        return None
    size = archive.stat().st_size
    return Release(archive, size, found.digest, found.version, found.schema, found.extras)


def read_manifest(archive: Path | IO[bytes]) -> Manifest:
    """Return an archive's version, schema and extras, and run none of its code.

    Raises InvalidInput.
    """
    try:
        return archive_manifest(archive)
    except InstallError as error:
        raise InvalidInput(error.cause, remedy=error.remedy) from None


def own_installation() -> Path | None:
    """Return the folder in which the installer keeps this environment and its successors."""
    releases = Path(sys.prefix).resolve().parent
    is_managed = releases.name == "releases" and (releases.parent / "current").exists()
    return releases.parent if is_managed and own_release() else None


def lasting_program(name: str) -> Path:
    """Return a path of `jobd`, `jobctl` or `python` that stays valid after an upgrade."""
    installation = own_installation()
    if installation is None:
        return Path(sysconfig.get_path("scripts"), name)
    return installation / "current" / "bin" / name
