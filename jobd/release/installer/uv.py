"""Create environments and install locked packages with uv."""

from __future__ import annotations

import os
import re
import sys
import zipfile
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final

from .archive import DAMAGE_REMEDY
from .failure import InstallError
from .index import Sources
from .interpreter import PYTHON, check_certificates, find_python
from .programs import program, run, say
from .uv_wheel import HASH_REMEDY, NETWORK_REMEDY, locked_entry, without_login

_LOCK: Final = ".lock"  # every user may write to it, and could block uv with it
# With its defaults, uv tries for minutes to reach a server that a firewall hides.
_ONE_TRY: Final = {"UV_HTTP_RETRIES": "0", "UV_HTTP_TIMEOUT": "15"}
_WRONG_FILE: Final = re.compile(  # uv may break the line at any space
    r"(Hash mismatch for `|Because\s+)([\w.-]+)(?:\{[^}]*\})?==([\w.!+]+)(?:`|\s+has\s+no\s)"
)
_REMEDIES: Final = {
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
        self._sources = sources
        self._environment = {"UV_CACHE_DIR": str(self._work / "cache")}

    def create(
        self,
        folder: Path,
        pythons: Path,
        *,
        is_shared: bool,
        is_service: bool = False,
        may_move: bool = False,
    ) -> None:
        """Create an empty environment. If it needs its own Python, download that to `pythons`."""
        python = find_python(is_shared=is_shared)
        if python is None:
            python = self._supply_python(pythons, for_node=is_service or may_move)
        elif is_service:
            python = self._private_python(python, pythons)
        options = ["--relocatable"] if may_move else []
        self._run(
            ["venv", "--no-project", "--allow-existing", *options, "--python", python, folder],
            f"can't create an environment with {python}",
            "Repair that Python, and repeat the command.",
        )

    def install(self, folder: Path, locks: Sequence[Path], *, compiles: bool = False) -> None:
        """Install the packages of lock files.

        uv takes a version from the first source that has it. But an index such as piwheels has
        rebuilt wheels, some only for other machines. So we install such a package separately.
        """
        options = ["--compile-bytecode"] if compiles else []
        replaced = set()
        while True:
            try:
                self._install(folder, locks, options, self._sources)
                break
            except InstallError as error:
                if not (found := _WRONG_FILE.search(error.cause)):
                    raise
                text = "\n".join(lock.read_text("utf-8") for lock in locks)
                entry = locked_entry(text, found[2], found[3])
                if entry in replaced or not self._install_from_any_source(folder, entry, options):
                    if found[1].startswith("Hash"):
                        tried = map(without_login, (*self._sources.links, *self._sources.indexes))
                        error.remedy = f"{HASH_REMEDY} The installer tried {', '.join(tried)}."
                    raise
                replaced.add(entry)
        (folder / _LOCK).unlink(missing_ok=True)

    def _install_from_any_source(self, folder: Path, entry: str, options: list[str]) -> bool:
        lock = self._work / "one-package.lock"
        lock.write_text(entry, "utf-8")
        for source in self._sources.one_by_one():
            with suppress(InstallError):  # a uv.toml would bring the other sources back
                self._install(folder, [lock], [*options, "--no-deps", "--no-config"], source)
                return True
        return False

    def _install(
        self, folder: Path, locks: Sequence[Path], options: list[str], sources: Sources
    ) -> None:
        arguments: list[str | Path] = ["pip", "install", "--python", program(folder, "python")]
        # Building a package would fetch tools without a hash.
        arguments += ["--require-hashes", "--no-build", "--quiet", *options]
        # uv splits these options at spaces, so they name files in its working directory.
        arguments += [word for lock in locks for word in ("--requirements", lock.name)]
        arguments += [] if sources.indexes else ["--no-index"]
        if "UV_CACHE_DIR" in os.environ:  # a link would let the cache's owner change the files
            arguments += ["--link-mode", "copy"]
        try:
            self._run(arguments, "can't install the packages", NETWORK_REMEDY, sources)
        except InstallError as error:
            if error.remedy == NETWORK_REMEDY:
                fitting = (text for sign, text in _REMEDIES.items() if re.search(sign, error.cause))
                error.remedy = next(fitting, NETWORK_REMEDY)
            raise

    def _private_python(self, system: Path, pythons: Path) -> Path:
        """Return a Python that no upgrade of the system removes, if uv can download it."""
        self._environment.update(_ONE_TRY)
        try:
            return self._supply_python(pythons, for_node=True)
        except InstallError as error:
            say(
                f"Warning: the service uses {system}, because a private Python isn't available "
                f"({error.cause.splitlines()[-1].strip()}). If an upgrade of the system removes "
                "that version, repeat the installation."
            )
            return system
        finally:
            for name in _ONE_TRY:
                del self._environment[name]

    def _supply_python(self, pythons: Path, *, for_node: bool) -> Path:
        say(f"Downloading Python {PYTHON}...")
        self._environment["UV_PYTHON_INSTALL_DIR"] = str(pythons)
        failure = f"JobD needs Python {PYTHON}, and uv can't download it"
        version, kind = PYTHON, "all users"
        if sys.platform == "win32":  # Windows on ARM emulates x86-64
            version, kind = f"cpython-{PYTHON}-windows-x86_64-none", "x86-64"
        remedy = (
            f"Install Python {PYTHON} for {kind}, let this machine reach GitHub, or set "
            "python-install-mirror in its uv.toml."
        )
        install = ["python", "install", "--no-bin", "--no-registry", "--upgrade", version]
        find = ["python", "find", "--system", "--no-project", "--managed-python", version]
        try:  # the node's user may be unable to write bytecode there
            self._run([*install, "--compile-bytecode"] if for_node else install, failure, remedy)
        except InstallError as error:
            try:
                self._run(find, failure, remedy)  # an earlier download will do
            except InstallError:
                raise error from None
        finally:
            (pythons / _LOCK).unlink(missing_ok=True)
        python = Path(self._run(find, failure, remedy).strip())
        if for_node:
            check_certificates(python)
        return python

    def _run(
        self,
        arguments: Sequence[str | Path],
        failure: str,
        remedy: str,
        sources: Sources | None = None,
    ) -> str:
        command = [self.program, "--color", "never", "--no-progress", *arguments]
        environment = {**self._environment, **(sources or self._sources).uv_environment(os.environ)}
        return run(command, failure=failure, remedy=remedy, environment=environment, cwd=self._work)
