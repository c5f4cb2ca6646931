"""Install a checkout from its wheel, with compiled bytecode and its own copy of each library."""

from __future__ import annotations

import shutil
import subprocess
import tempfile
from pathlib import Path

from tests.bench.environments import interpreter
from tests.environments.install.archives import wheel_of_checkout


def install(checkout: Path, name: str) -> Path:
    """Install into the cached environment of this name, and return that environment's Python."""
    (base,) = checkout.glob("scripts/**/requirements.lock")  # in `locks` only after 0.6.0
    locks = base.read_text() + (base.parent / "extras" / "wasm.lock").read_text()
    packages = tuple(line.rstrip(" \\") for line in locks.splitlines() if "==" in line)
    python = interpreter(name, packages)
    pip = [python, "-m", "pip", "install", "-qq", "--disable-pip-version-check", "--no-deps"]
    installed = Path(python).parents[1] / "installed.whl"  # the same sources give the same wheel
    with tempfile.TemporaryDirectory() as scratch:
        wheel = wheel_of_checkout(Path(scratch), checkout)
        is_installed = installed.exists() and installed.read_bytes() == wheel.read_bytes()
        if not is_installed:
            installed.unlink(missing_ok=True)
            subprocess.run([*pip, "--force-reinstall", wheel], cwd=scratch, check=True)
            shutil.copyfile(wheel, installed)
    return Path(python)
