"""Create environments and install locked packages with uv."""

from __future__ import annotations

import os
import re
import sys
import zipfile
from collections.abc import Sequence
from pathlib import Path
from typing import Final

from .archive import DAMAGE_REMEDY
from .failure import InstallError
from .index import Sources
from .interpreter import SUPPLIED, SUPPORTED, find_python
from .programs import program, run, say
from .uv_wheel import NETWORK_REMEDY

_LOCK: Final = ".lock"  # every user may write to it, and could block uv with it
_REMEDIES: Final = {
    "Hash mismatch": "A download was damaged or altered. Repeat the command.",
    r"Failed to \w+\W+jobd[-_]cluster": DAMAGE_REMEDY,
    "has no usable wheels": "That package has no wheel for this machine. Install JobD with pip.",
}


class Uv:
    """The program in a wheel of uv. It works, and keeps its cache, in the wheel's folder."""

    def __init__(self, wheel: Path, sources: Sources) -> None:
        self._work = wheel.parent
        name = "uv.exe" if sys.platform == "win32" else "uv"
        self.program = self._work / name
        with zipfile.ZipFile(wheel) as members:
            (member,) = (each for each in members.namelist() if each.endswith(f"/scripts/{name}"))
            self.program.write_bytes(members.read(member))
        self.program.chmod(0o755)
        self._has_index = bool(sources.indexes)
        self._environment = {
            "UV_CACHE_DIR": str(self._work / "cache"),
            **sources.uv_environment(os.environ),
        }

    def create(self, folder: Path, pythons: Path, *, is_shared: bool) -> None:
        """Create an empty environment. If it needs a newer Python, download that to `pythons`."""
        python = find_python(is_shared=is_shared) or self._supply_python(pythons)
        self._run(
            ["venv", "--no-project", "--allow-existing", "--python", python, folder],
            f"can't create an environment with {python}",
            "Repair that Python, and repeat the command.",
        )

    def install(self, folder: Path, locks: Sequence[Path], *, compiles: bool = False) -> None:
        """Install the packages of lock files. Building one would fetch tools without a hash."""
        arguments: list[str | Path] = ["pip", "install", "--python", program(folder, "python")]
        arguments += ["--require-hashes", "--no-build", "--quiet"]
        # uv splits these options at spaces, so they name files in its working directory.
        arguments += [word for lock in locks for word in ("--requirements", lock.name)]
        arguments += ["--compile-bytecode"] if compiles else []
        arguments += [] if self._has_index else ["--no-index"]
        if "UV_CACHE_DIR" in os.environ:  # a link would let the cache's owner change the files
            arguments += ["--link-mode", "copy"]
        try:
            self._run(arguments, "can't install the packages", NETWORK_REMEDY)
        except InstallError as error:
            if error.remedy == NETWORK_REMEDY:
                fitting = (text for sign, text in _REMEDIES.items() if re.search(sign, error.cause))
                error.remedy = next(fitting, NETWORK_REMEDY)
            raise
        (folder / _LOCK).unlink(missing_ok=True)

    def _supply_python(self, pythons: Path) -> Path:
        say(f"Downloading Python {SUPPLIED}...")
        self._environment["UV_PYTHON_INSTALL_DIR"] = str(pythons)
        failure = f"JobD needs Python {SUPPORTED[0]} to {SUPPORTED[-1]}, and uv can't download it"
        remedy = "Install such a Python for all users, or set UV_PYTHON_INSTALL_MIRROR."
        self._run(["python", "install", "--no-bin", "--no-registry", SUPPLIED], failure, remedy)
        (pythons / _LOCK).unlink(missing_ok=True)
        find = ["python", "find", "--system", "--no-project", "--managed-python", SUPPLIED]
        return Path(self._run(find, failure, remedy).strip())

    def _run(self, arguments: Sequence[str | Path], failure: str, remedy: str) -> str:
        command = [self.program, "--color", "never", "--no-progress", *arguments]
        return run(
            command, failure=failure, remedy=remedy, environment=self._environment, cwd=self._work
        )
