"""An installation: its environments, the link to the current one, and the commands on PATH.

releases/NAME/   an environment
current          a link to one of them; on Windows, a file with its name
bin/, release.zip   links through `current`; on Windows, copies
"""

from __future__ import annotations

import hashlib
import os
import re
import shutil
import sys
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from .archive import Archive
from .cleaning import remove_unused
from .environment import sync
from .failure import InstallError
from .manifest import ARCHIVE_COPY, archive_manifest, environment_manifest
from .programs import program, say

COMMANDS: Final = ("jobd", "jobctl")


class Installation(NamedTuple):
    """The folder of an installation, and the folder on PATH that gets its commands."""

    root: Path
    commands: Path

    def folder_for(self, archive: Archive, extras: Iterable[str]) -> Path:
        """Return the folder for the environment of a release with these extras."""
        key = hashlib.sha256(" ".join([archive.digest, *sorted(extras)]).encode()).hexdigest()
        return self.root / "releases" / f"{archive.manifest.version}-{key[:12]}"

    def current(self) -> Path | None:
        """Return the environment that the commands run, unless this is the first installation."""
        link = self.root / "current"
        try:
            name = link.read_text("utf-8") if sys.platform == "win32" else os.readlink(link)
        except FileNotFoundError:
            return None
        return self.root / name

    def has_user_service(self) -> bool:
        """Return whether this user's service runs a node from this installation."""
        config = Path(os.environ.get("XDG_CONFIG_HOME") or Path.home() / ".config")
        with suppress(OSError):
            unit = (config / "systemd" / "user" / "jobd.service").read_bytes()
            # The unit may escape characters of the home folder.
            return b"/share/jobd/current/" in unit and (self.root / "current").exists()
        return False

    def newer_than(self, archive: Archive) -> tuple[Path, str] | None:
        """Return the installed archive and its version, if that version is later."""
        copy = self.root / ARCHIVE_COPY
        with suppress(InstallError):  # nothing is installed
            version = archive_manifest(copy).version
            if _numbers(version) > _numbers(archive.manifest.version):
                return copy, version
        return None

    def kept_extras(self, archive: Archive) -> set[str]:
        """Return the installed extras that a release still offers."""
        current = self.current()
        if current is None:
            installed = self._pip_packages()
            needs = {extra: archive.requirements(extra) for extra in archive.manifest.extras}
            return {extra for extra, names in needs.items() if names and names <= installed}
        found = environment_manifest(current)
        extras = set(found.extras if found else ())
        for extra in sorted(extras - set(archive.manifest.extras)):
            say(f"Warning: JobD {archive.manifest.version} no longer has the extra {extra}.")
        return extras & set(archive.manifest.extras)

    def switch_to(self, folder: Path) -> None:
        """Make the commands run an environment."""
        name = folder.relative_to(self.root)
        if sys.platform == "win32":
            for command in COMMANDS:
                _copy(program(folder, command), self.commands / f"{command}.exe")
            _copy(folder / ARCHIVE_COPY, self.root / ARCHIVE_COPY)
            (self.root / "current.new").write_text(str(name), "utf-8")
            (self.root / "current.new").replace(self.root / "current")
            return
        _link(self.root / "current", name)
        _link(self.root / ARCHIVE_COPY, Path("current", ARCHIVE_COPY))
        for command in COMMANDS:
            # This replaces the script of a pip installation, which a unit may still name.
            own, on_path = self.root / "bin" / command, self.commands / command
            _link(own, Path("..", "current", "bin", command))
            if on_path.exists() and on_path.resolve() != own.resolve():
                saved = on_path.replace(saved_command(on_path))
                say(f"Moved the earlier {on_path} to {saved}.")
            _link(on_path, own)
        sync(self.root)

    def clean(self, keep: Iterable[Path | None]) -> None:
        """Delete the other environments, unless processes run from them."""
        remove_unused(self.root / "releases", [folder for folder in keep if folder])

    def pip_notice(self, archive: Archive, extras: Iterable[str]) -> str:
        """Describe the remains of an installation that pip made in the same folder, if any."""
        installed = self._pip_packages()
        if not installed:
            return ""
        own = {"jobd", "jobd-cluster", "pip", "wheel"}.union(
            *map(archive.packages, (None, *extras))
        )
        notice = (
            f"Kept pip's packages in {self.root / 'lib'}, because running jobs may use them. "
            "You can delete that folder after the next reboot."
        )
        if others := ", ".join(sorted(installed - own)):
            notice += (
                f"\nWarning: the new environment lacks these packages from there: {others}. "
                "A Python job that imports them must list them as its dependencies."
            )
        return notice

    def path_notice(self) -> str:
        """Explain how to make the shell find this installation's `jobctl`, unless it does."""
        found = shutil.which("jobctl")
        if found and Path(found).resolve().parent in (
            (self.commands / "jobctl").resolve().parent,
            self.commands.resolve(),
        ):
            return ""
        problem = f"Your PATH finds {found} first" if found else "`jobctl` is not on your PATH"
        if sys.platform == "win32":
            return (
                f"{problem}. Add {self.commands} to Path under "
                '"Edit environment variables for your account", and open a new terminal.'
            )
        line = f'export PATH="{self.commands}:$PATH"'
        return f"{problem}. Run this, and add it to your shell's profile:\n  {line}"

    def _pip_packages(self) -> set[str]:
        found = self.root.glob("lib/python3*/site-packages/*.dist-info")
        return {re.sub(r"[_.]+", "-", path.name.partition("-")[0]).lower() for path in found}


SYSTEM: Final = Installation(Path("/usr/local/jobd"), Path("/usr/local/bin"))


def user_installation() -> Installation:
    """Return this user's installation, which has the same place on every operating system."""
    local = Path.home() / ".local"
    return Installation(local / "share" / "jobd", local / "bin")


def saved_command(command: Path) -> Path:
    """Return the place of another program that had a command's path before the installation."""
    return command.with_name(f"{command.name}.saved")


def _numbers(version: str) -> list[int]:
    """Return the numbers of a version, without a suffix such as `rc1`."""
    return [int(number) for number in re.findall(r"\d+", re.split(r"[^\d.]", version)[0])]


def _link(path: Path, target: Path) -> None:
    """Replace a file by a link in one step."""
    path.parent.mkdir(parents=True, exist_ok=True)
    new = path.with_name(f".{path.name}.new")
    new.unlink(missing_ok=True)
    new.symlink_to(target)
    new.replace(path)


def _copy(source: Path, path: Path) -> None:
    """Replace a file by a copy. Windows can rename a running program, but can't replace it."""
    path.parent.mkdir(parents=True, exist_ok=True)
    for old in path.parent.glob(f".{path.name}.*"):
        with suppress(OSError):
            old.unlink()
    new = path.with_name(f".{path.name}.new")
    shutil.copyfile(source, new)
    try:
        new.replace(path)
    except PermissionError:
        path.rename(path.with_name(f".{path.name}.{os.getpid()}"))
        new.replace(path)
