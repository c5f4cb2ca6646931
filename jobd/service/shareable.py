"""Choose the folders that `jobd install` shares with jobs, and refuse those that are dangerous.

A container runs as root and may write to its volumes. Sharing a folder of the system, or a folder
with credentials, would therefore hand the machine to everyone who may submit jobs.
"""

from __future__ import annotations

import os
import pwd
import sys
from collections.abc import Mapping
from pathlib import Path
from typing import Final

import click

from actors.errors import ConfigError
from jobd.cli.base.output import is_attended
from jobd.service.layout import Layout

_SYSTEM: Final = (
    *("/bin", "/boot", "/dev", "/etc", "/lib", "/lib64", "/proc", "/run", "/sbin", "/snap", "/sys"),
    *("/usr", "/var/lib", "/var/log", "/var/spool"),
)
_REMOVABLE_DISKS: Final = "/run/media"
_COMMON: Final = ("/home", "/tmp", "/var/tmp")  # noqa: S108 - only their subfolders may be shared
_CREDENTIALS: Final = frozenset({".aws", ".config", ".docker", ".gnupg", ".kube", ".ssh"})
_FIRST_PERSON_UID: Final = 1000
_QUESTION: Final = (
    "Jobs can use a folder of this machine, for example for datasets. Everyone who may submit\n"
    "jobs can then read and change its files. Enter a folder to share, or nothing to share none"
)


def shareable(text: str, layout: Layout, environment: Mapping[str, str]) -> Path:
    """Return the real path of a folder that may be shared. Raises ConfigError."""
    if text.partition("/")[0] == "~":  # sudo has replaced HOME
        text = f"~{environment.get('SUDO_USER', '')}{text[1:]}"
    try:
        folder = Path(os.path.realpath(os.path.expanduser(text), strict=True))  # noqa: PTH111
        cause = "" if text and folder.is_dir() else "it is not a folder"
        str(folder).encode()  # the configuration has to name it
    except UnicodeEncodeError:
        cause = "its path isn't valid UTF-8"
    except (OSError, ValueError) as error:
        cause = str(getattr(error, "strerror", error))
    if cause:
        raise ConfigError(f"{text!r} can't be shared: {cause}")
    if danger := _danger(folder, layout):
        raise ConfigError(
            f"{folder} can't be shared, because it {danger}",
            remedy="Share a folder that holds only data for jobs, such as ~/datasets. To take the "
            f"risk, add it to execution.container.volume_roots in {layout.config} yourself.",
        )
    return folder


def ask_for_folders(layout: Layout, environment: Mapping[str, str]) -> tuple[Path, ...]:
    """Ask for a folder to share, unless nobody is there to answer."""
    while is_attended(on_stdout=True):
        if not (text := click.prompt(_QUESTION, default="", show_default=False).strip()):
            break
        try:
            return (shareable(text, layout, environment),)
        except ConfigError as error:
            click.echo(f"{error.message}. {error.remedy}".rstrip() + "\n")
    return ()


def _danger(folder: Path, layout: Layout) -> str:
    def contains(path: str) -> bool:
        return Path(os.path.realpath(path)).is_relative_to(folder)

    def overlaps(path: str) -> bool:
        return contains(path) or folder.is_relative_to(os.path.realpath(path))

    if any(map(overlaps, _SYSTEM)) and not folder.is_relative_to(_REMOVABLE_DISKS):
        return "has files of the operating system"
    homes = (u.pw_dir for u in pwd.getpwall() if u.pw_uid == 0 or u.pw_uid >= _FIRST_PERSON_UID)
    if any(map(contains, (str(Path.home()), *filter(os.path.isdir, homes)))):
        return "includes a whole home directory, with its keys and logins"
    if any(map(contains, _COMMON)):
        return "is used by all users of this machine"
    if not _CREDENTIALS.isdisjoint(folder.parts):
        return "has keys or logins"
    if any(map(overlaps, (layout.load_config().node.data, str(layout.config), sys.prefix))):
        return "has JobD's own data, configuration or programs"
    return ""
