"""Get uv for the build of a release.

The project names no package index. An archive records the default of the uv that built it. Before
there is an archive, pip finds the index, unless the machine's settings name one.
"""

from __future__ import annotations

import importlib.util
import os
import shutil
import ssl
import sys
import sysconfig
from pathlib import Path
from typing import Final

from jobd.release.installer.environment import without_python_settings
from jobd.release.installer.failure import InstallError
from jobd.release.installer.index import find_sources
from jobd.release.installer.programs import run, say
from jobd.release.installer.uv import Uv
from jobd.release.installer.uv_wheel import NETWORK_REMEDY, download_uv, locked_entry

_NO_PIP: Final = "Install pip, or set PIP_INDEX_URL to a package index, and repeat the command."


def first_uv(lock: str, work: Path) -> Uv:
    """Download the locked uv into a folder. Raises InstallError."""
    say("Downloading uv...")
    sources = find_sources(os.environ, default_index="")
    if "" not in sources.indexes:
        return Uv(download_uv(lock, sources, work), sources)
    (work / "uv.lock").write_text(locked_entry(lock, "uv"), "utf-8")
    options = ["--require-hashes", "--only-binary=:all:", "--no-cache-dir", "--requirement=uv.lock"]
    if certificates := sources.certificates or ssl.get_default_verify_paths().cafile:
        options.append(f"--cert={certificates}")
    run(
        [sys.executable, *_pip(work), "download", "--disable-pip-version-check", *options],
        failure="can't download uv",
        remedy=NETWORK_REMEDY,
        environment=without_python_settings(),
        cwd=work,
    )
    (wheel,) = work.glob("uv-*.whl")
    return Uv(wheel, sources)


def _pip(work: Path) -> list[str]:
    """Return the arguments with which Python runs pip, and install nothing."""
    if importlib.util.find_spec("pip"):
        return ["-m", "pip"]
    bundled = Path(sysconfig.get_path("stdlib"), "ensurepip", "_bundled")
    wheels = [*bundled.glob("pip-*.whl"), *Path("/usr/share/python-wheels").glob("pip-*.whl")]
    return [str((wheels[0] if wheels else _debian_pip(work / "apt")) / "pip")]


def _debian_pip(folder: Path) -> Path:
    """Unpack Debian's wheel of pip, which its Python leaves out. apt checks its signature."""
    if not shutil.which("apt-get"):
        raise InstallError("this Python has no pip to download uv with", _NO_PIP)
    (folder / "lists" / "partial").mkdir(parents=True)
    apt = ["apt-get", "-o", f"Dir::State::Lists={folder / 'lists'}", "-o", f"Dir::Cache={folder}"]
    failure = "this Python has no pip, and apt can't download it"
    for arguments in (["update"], ["download", "python3-pip-whl"]):
        run([*apt, *arguments], failure=failure, remedy=_NO_PIP, cwd=folder)
    (package,) = folder.glob("*.deb")
    run(["dpkg-deb", "--extract", package, folder], failure=failure, remedy=_NO_PIP)
    return next(folder.glob("usr/share/python-wheels/pip-*.whl"))
