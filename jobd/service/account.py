"""Create the service's user, and let root act as that user."""

from __future__ import annotations

import grp
import multiprocessing
import os
import pwd
import stat
import subprocess
from collections.abc import Callable
from concurrent.futures import ProcessPoolExecutor
from contextlib import suppress
from pathlib import Path
from typing import Final, TypeVar

from actors.errors import ConfigError
from jobd.system.user_folders import SYSTEM_USER

_T = TypeVar("_T")
ENGINE_GROUP: Final = "docker"
_CAMERA_GROUP: Final = "video"  # on openSUSE, Gentoo and Jetson boards, it also owns the GPUs
_GPU_DEVICES: Final = ("/dev/nvidiactl", "/dev/nvmap", "/dev/kfd", "/dev/dri/renderD128")
_SERVICE_PATH: Final = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"


def service_groups() -> dict[str, int]:
    """Return the groups of this machine that may use Docker and GPUs, with their IDs."""
    found = {}
    for name in (ENGINE_GROUP, "render", _CAMERA_GROUP):
        with suppress(KeyError):
            gid = grp.getgrnam(name).gr_gid
            if name != _CAMERA_GROUP or any(_needs_group(each, gid) for each in _GPU_DEVICES):
                found[name] = gid
    return found


def _needs_group(device: str, gid: int) -> bool:
    try:
        status = Path(device).stat()
    except OSError:
        return False
    return status.st_gid == gid and not status.st_mode & stat.S_IWOTH


def system_user() -> pwd.struct_passwd | None:
    """Return the user of the system service, if it exists."""
    try:
        return pwd.getpwnam(SYSTEM_USER)
    except KeyError:
        return None


def create_system_user(home: Path) -> pwd.struct_passwd:
    """Create the user of the system service. Raises ConfigError."""
    options = ("--system", "--user-group", "--no-create-home", "--shell", "/usr/sbin/nologin")
    remedy = f"Create a system user named {SYSTEM_USER} yourself, and try again."
    administer("useradd", *options, "--home-dir", str(home), SYSTEM_USER, remedy=remedy)
    return pwd.getpwnam(SYSTEM_USER)


def remove_system_user() -> None:
    """Undo `create_system_user`. Raises ConfigError."""
    administer("userdel", SYSTEM_USER)


def administer(*command: str, remedy: str = "") -> None:
    """Run one of the system's programs, whatever root's PATH is. Raises ConfigError."""
    try:
        subprocess.run(  # noqa: S603 - fixed programs
            command, env={"PATH": _SERVICE_PATH}, capture_output=True, text=True, check=True
        )
    except (OSError, subprocess.CalledProcessError) as error:
        cause = str(getattr(error, "stderr", "") or error).strip()
        raise ConfigError(f"{command[0]} failed: {cause}", remedy=remedy) from None


def as_owner_of(data: Path, work: Callable[[], _T]) -> _T:
    """Return the result of `work`, which root runs as the owner of a data directory.

    The work then has the permissions, groups and environment of the system service, and it creates
    no file that the node can't open.
    """
    user = None
    with suppress(FileNotFoundError, KeyError):
        user = pwd.getpwuid(data.stat().st_uid)
    if os.geteuid() != 0 or user is None or user.pw_uid == 0:
        return work()
    context = multiprocessing.get_context("fork")
    with ProcessPoolExecutor(1, context, initializer=_become, initargs=(user,)) as pool:
        return pool.submit(work).result()


def _become(user: pwd.struct_passwd) -> None:
    groups = os.getgrouplist(user.pw_name, user.pw_gid)
    if user.pw_name == SYSTEM_USER:
        groups += service_groups().values()
    os.setgroups(groups)
    os.setgid(user.pw_gid)
    os.setuid(user.pw_uid)
    os.chdir("/")
    os.environ.clear()
    os.environ.update(HOME=user.pw_dir, PATH=_SERVICE_PATH)
