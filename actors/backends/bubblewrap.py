"""Call bubblewrap, which gives an isolated job its own view of the disk and of the processes.

    bwrap            the job supervisor's child; it exits with the code of the job's first process
      └─ bwrap       process 1 of the job's namespace; it adopts orphans, and its death ends them
           └─ job    the leader of its own session

Only the paths are listed here that every isolated job has. `Sandbox` adds those of an attempt.
"""

from __future__ import annotations

import errno
import os
import stat
import sys
import sysconfig
from collections.abc import Iterable
from contextlib import suppress
from functools import cache
from itertools import chain
from pathlib import Path
from typing import Final, NamedTuple

NAME: Final = "bwrap"
# A job's PATH must not choose these programs, which run before its isolation is complete.
_SYSTEM_PATH: Final = ("/usr/bin", "/bin", "/usr/local/bin", "/run/current-system/sw/bin")
_SYSTEM: Final = ("/usr", "/bin", "/sbin", "/lib", "/lib32", "/lib64", "/etc", "/opt", "/sys")
_OF_DISTRIBUTIONS: Final = ("/nix/store", "/run/current-system", "/run/opengl-driver")
_CERTIFICATES: Final = "/etc/ssl/certs"
# These can be links out of the folders above. Other links there may lead to private keys.
_OFTEN_LINKS: Final = (
    "/etc/hosts",
    "/etc/localtime",
    "/etc/resolv.conf",
    "/etc/pki/tls/certs/ca-bundle.crt",
    "/etc/ssl/ca-bundle.pem",
    "/etc/ssl/cert.pem",
    _CERTIFICATES,
    f"{_CERTIFICATES}/ca-certificates.crt",
    "/usr/local",
)
_LINKS: Final = 40  # the kernel follows no more in one path
_GPU_DEVICES: Final = ("nvidia", "nvmap", "nvhost", "nvgpu", "dxg", "kfd", "dri")
NEW_NAMESPACES: Final = ("--unshare-user", "--unshare-pid")


class Mount(NamedTuple):
    """An option of bubblewrap that puts something at `target`."""

    option: str
    source: str
    target: str


def readable(path: str) -> Mount:
    """Return the mount that shows a path, if it exists, without letting the job change it."""
    return Mount("--ro-bind-try", path, path)


def find_tool(name: str) -> str | None:
    """Return the path of a program of the system."""
    paths = (f"{folder}/{name}" for folder in _SYSTEM_PATH)
    return next((path for path in paths if os.access(path, os.X_OK)), None)


@cache
def system_paths() -> tuple[str, ...]:
    """Return the system's programs and settings, and the node's Python with JobD's code."""
    code = Path(__file__).parents[1]
    python = (sys.executable, sys.base_prefix, sys.prefix, sysconfig.get_path("purelib"))
    own = (str(code), str(code.with_name("jobd")))
    return (*_SYSTEM, *_OF_DISTRIBUTIONS, *_OFTEN_LINKS, *python, *own)


@cache
def private_settings() -> tuple[str, ...]:
    """Return the entries of /etc that this user may read, unlike most users."""
    found = []
    etc, certificates = map(os.path.realpath, ("/etc", _CERTIFICATES))
    outside = () if is_below(certificates, etc) else os.walk(certificates)
    for folder, folders, files in chain(os.walk(etc), outside):
        for name in (*folders, *files):
            with suppress(OSError):
                if not os.lstat(path := f"{folder}/{name}").st_mode & stat.S_IROTH:
                    found += [path] if os.access(path, os.R_OK) else []
                    folders[:] = [each for each in folders if each != name]
    return tuple(found)


def is_below(path: str, folder: str) -> bool:
    """Return whether a normalized path is a folder, or lies in it."""
    return path == folder or path.startswith(f"{folder.rstrip('/')}/")


class View:
    """A view of the disk. Nothing else can be read, and nothing written. Raises OSError.

    The `shown` paths can be read, except for the real paths in `hidden`. The `own` mounts are
    added to these. Every mount goes to its target's real path, because bubblewrap can't mount on a
    link. Each link on the way there is recreated, unless a mount already shows it.
    """

    def __init__(
        self, shown: Iterable[str], hidden: Iterable[str] = (), own: Iterable[Mount] = ()
    ) -> None:
        self._mounts: dict[str, Mount] = {}  # by target, the outer ones first
        way: list[Mount] = []
        reals = (_follow(path, way) for path in filter(os.path.exists, shown))
        mounts = [Mount("--proc", "", "/proc"), Mount("--dev", "", "/dev"), *_gpu_devices()]
        mounts += (readable(path) for path in reals if path != "/")
        mounts += (covers := [_cover(path) for path in filter(os.path.exists, hidden)])
        for option, source, target in own:
            real = _follow(target, way)
            mounts.append(Mount(option, real if source == target else source, real))
        for mount in sorted(mounts, key=lambda each: each.target.count("/")):
            around = self._around(mount.target)
            is_readable = around == readable(around.target)
            if mount in covers and not is_readable:
                continue
            if not (is_readable and mount == readable(mount.target)):
                self._mounts[mount.target] = mount
        self._way = [step for step in dict.fromkeys(way) if not self._has(step.target)]

    def _around(self, path: str) -> Mount:
        """Return the innermost mount that contains a real path."""
        while path and path not in self._mounts:
            path = path.rpartition("/")[0]
        return self._mounts[path] if path else Mount("--tmpfs", "", "/")

    def _has(self, path: str) -> bool:
        around = self._around(path)
        return around.source == around.target

    def link(self, path: str, folder: str) -> None:
        """Replace a second mount of a folder by a link, unless other paths lie in that mount.

        A file can be renamed only within one mount.
        """
        targets = (*self._mounts, *(step.target for step in self._way))
        is_empty = sum(is_below(each, path) for each in targets) == 1
        if is_empty and path in self._mounts and folder in self._mounts:
            self._mounts[path] = Mount("--symlink", folder, path)

    def shows(self, path: str) -> bool:
        """Return whether a path leads to the same file as on the machine."""
        way: list[Mount] = []
        try:
            real = _follow(path, way)
        except OSError:
            return False
        return self._has(real) and all(e in self._way or self._has(e.target) for e in way)

    def options(self, *, is_first: bool = True) -> list[str]:
        """Return bubblewrap's options.

        A link in a folder of the job, such as its /tmp, remains from the first command. Older
        versions of bubblewrap would fail to create it again.
        """
        way = (e for e in self._way if is_first or self._around(e.target).option != "--bind")
        words = (word for mount in (*self._mounts.values(), *way) for word in mount if word)
        return ["--unshare-ipc", "--cap-drop", "ALL", *words, "--remount-ro", "/"]


def _follow(path: str, way: list[Mount]) -> str:
    """Return the real path. Add to `way` each link that leads there and each folder before `..`."""
    real, names, links = "", path.split("/"), 0
    while names:
        name = names.pop(0)
        if name == "..":
            way.append(Mount("--dir", "", real or "/"))
            real = real.rpartition("/")[0]
        elif name not in ("", "."):
            try:
                text = os.readlink(entry := f"{real}/{name}")  # noqa: PTH115 - hot path
            except OSError:
                real = entry
                continue
            if (links := links + 1) > _LINKS:
                raise OSError(errno.ELOOP, os.strerror(errno.ELOOP), path)
            way.append(Mount("--symlink", text, entry))
            real, names = "" if text.startswith("/") else real, text.split("/") + names
    return real or "/"


def _cover(path: str) -> Mount:
    if Path(path).is_dir():
        return Mount("--tmpfs", "", path)
    return Mount("--ro-bind", os.devnull, path)


def _gpu_devices() -> list[Mount]:
    paths = (f"/dev/{name}" for name in os.listdir("/dev") if name.startswith(_GPU_DEVICES))  # noqa: PTH208
    return [Mount("--dev-bind-try", path, path) for path in paths]
