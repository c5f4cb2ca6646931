"""Supply msgspec, which converts a function's values, if the uploaded copy doesn't fit a worker.

As a program, this module installs msgspec into the worker's cache.
"""

from __future__ import annotations

import fcntl
import importlib.util
import shutil
import subprocess
import sys
from pathlib import Path
from typing import Final

from actors.folders.uv_program import find_uv
from actors.runners.ray_gateway import PACKAGES, ROOT
from actors.runners.ray_gateway.worker import cache_folder

_MSGSPEC: Final = "msgspec>=0.23"


def folder() -> Path:
    """Return the folder with JobD's packages for this interpreter. It may not exist."""
    uploaded = ROOT / PACKAGES
    return uploaded if (uploaded / "msgspec").exists() else cache_folder(PACKAGES)


def has_msgspec() -> bool:
    """Return whether a job with this interpreter can import msgspec."""
    return folder().exists() or importlib.util.find_spec("msgspec") is not None


def _install(target: Path) -> None:
    draft, uv = Path(f"{target}.draft"), find_uv()
    pip = [sys.executable, "-m", "pip", "install"]
    installer = [uv, "pip", "install", "--python", sys.executable] if uv else pip
    target.parent.mkdir(0o700, parents=True, exist_ok=True)
    with Path(f"{target}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not target.exists():
            shutil.rmtree(draft, ignore_errors=True)
            subprocess.run([*installer, "--target", draft, _MSGSPEC], check=True)  # noqa: S603
            draft.rename(target)


if __name__ == "__main__":
    try:
        _install(folder())
    except (OSError, subprocess.CalledProcessError) as error:
        sys.exit(
            f"{error}\nthe function's annotations need msgspec, which the Ray worker could not "
            "install; run `pip install msgspec` on the workers"
        )
