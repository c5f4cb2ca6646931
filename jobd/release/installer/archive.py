"""A release archive: a zip file that Python can run, with JobD's wheel and its lock files.

    release.json                  `format`, `version`, `schema` and the offered `extras`
    __main__.py, jobd_installer/  the installer
    the wheel                     JobD with its admin UI
    requirements.lock, extras/    the version and hashes of each dependency, for every platform
    default-index.txt             uv's default package index, for machines that configure none

An earlier node relies on only two things: it reads `release.json`, and it runs
`python ARCHIVE --environment DIR [--extra NAME]...`. That command leaves `bin/jobd`, `bin/python`,
`release.zip` and, last, a `release.json` with the `digest` and the installed `extras`.
"""

from __future__ import annotations

import fnmatch
import hashlib
import io
import re
import zipfile
import zlib
from collections.abc import Iterable
from pathlib import Path
from typing import Final

from .failure import InstallError
from .manifest import archive_manifest

BASE_LOCK: Final = "requirements.lock"
DEFAULT_INDEX: Final = "default-index.txt"
DAMAGE_REMEDY: Final = "Download or build the release again."


def extra_lock(extra: str) -> str:
    """Return the name of the lock file with the packages that an extra adds."""
    return f"extras/{extra}.lock"


class Archive:
    """An archive in memory, so that nobody can change it between its check and its use."""

    def __init__(self, content: bytes) -> None:
        self.content = content
        self.digest = hashlib.sha256(content).hexdigest()
        self.manifest = archive_manifest(io.BytesIO(content))
        self._members = zipfile.ZipFile(io.BytesIO(content))
        self.wheel = "".join(name for name in self._members.namelist() if name.endswith(".whl"))

    def read(self, name: str) -> bytes:
        """Return a member. Raises InstallError."""
        try:
            return self._members.read(name)
        except (KeyError, zipfile.BadZipFile, zlib.error) as error:
            raise InstallError(f"the release is damaged: {error}", DAMAGE_REMEDY) from None

    def checked_extras(self, extras: Iterable[str]) -> tuple[str, ...]:
        """Return the names in order. Raises InstallError unless the release offers them all."""
        chosen = tuple(sorted(set(extras)))
        for extra in chosen:
            if extra not in self.manifest.extras:
                raise InstallError(
                    f"JobD {self.manifest.version} has no extra named {extra!r}",
                    f"Choose from {', '.join(self.manifest.extras)}.",
                )
        return chosen

    def save_requirements(self, extras: Iterable[str], folder: Path) -> list[Path]:
        """Write JobD's wheel and the lock files to a folder, and return the lock files."""
        wheel = self._wheel()
        (folder / self.wheel).write_bytes(wheel)
        own = f"./{self.wheel} --hash=sha256:{hashlib.sha256(wheel).hexdigest()}\n"
        locks = {"jobd.lock": own.encode(), BASE_LOCK: self.read(BASE_LOCK)}
        locks.update({f"extra-{extra}.lock": self.read(extra_lock(extra)) for extra in extras})
        for name, content in locks.items():
            (folder / name).write_bytes(content)
        return [folder / name for name in locks]

    def packages(self, extra: str | None) -> set[str]:
        """Return the names in the lock file of an extra, or of the base."""
        lock = self.read(BASE_LOCK if extra is None else extra_lock(extra)).decode()
        return set(re.findall(r"(?m)^([\w.-]+)==", lock))

    def requirements(self, extra: str) -> set[str]:
        """Return the names of the packages that an extra asks for."""
        with zipfile.ZipFile(io.BytesIO(self._wheel())) as files:
            (about,) = fnmatch.filter(files.namelist(), "*.dist-info/METADATA")
            pattern = rf'(?m)^Requires-Dist: ([\w.-]+).*extra == "{re.escape(extra)}"'
            return set(re.findall(pattern, files.read(about).decode().replace("_", "-")))

    def _wheel(self) -> bytes:
        content = self.read(self.wheel)
        if not zipfile.is_zipfile(io.BytesIO(content)):
            raise InstallError(f"the release is damaged: {self.wheel} is no wheel", DAMAGE_REMEDY)
        return content
