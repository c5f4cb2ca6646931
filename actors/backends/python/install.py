"""`python -m actors.backends.python.install PATH PYTHON [REQUIREMENT...]`: build an environment.

It runs in the node's interpreter. uv's progress goes to standard error, and if the installation
fails, the last line there is the reason.

The environment gets the node's own `jobd` through links. The distribution `jobd` on PyPI is another
project, so uv is told never to install it, not even for a package that requires it.
"""

from __future__ import annotations

import fcntl
import importlib.metadata
import importlib.util
import os
import re
import shutil
import subprocess
import sys
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.python import READY
from actors.backends.python.retention import remove, remove_unused
from actors.backends.syncfs import sync_file_system
from actors.core.python.distributions import OWN_DISTRIBUTIONS, name_of, own_metadata
from actors.core.python.pylock import LockSettings, settings_of, without_hashes
from actors.core.python.variables import (
    CALLER_PACKAGES,
    HASHES,
    INSTALLER_FILES,
    PYLOCK,
    REQUIREMENTS,
)
from actors.folders.system_authorities import system_authorities
from actors.folders.uv_program import find_uv

_OWN: Final = ("jobd", "actors")
# The packages that `jobd.client` imports, and the distribution of each.
CLIENT_PACKAGES: Final = {
    "msgspec": "msgspec",
    "msgpack": "msgpack",
    "zmq": "pyzmq",
    "pykka": "pykka",
    "google_crc32c": "google-crc32c",
    "sortedcontainers": "sortedcontainers",
    "typing_extensions": "typing-extensions",
    "tzdata": "tzdata",
    "dulwich": "dulwich",
    "dotenv": "python-dotenv",
}
# The packages that calls to a warm class import. Other jobs don't see them, because many libraries
# behave differently if they can import these.
_CALLER: Final = (
    *("aiohappyeyeballs", "aiohttp", "aiosignal", "attr", "click"),
    *("frozenlist", "idna", "multidict", "propcache", "yarl"),
)
_PYTHON_TOO_OLD: Final = re.compile(r"(requires|does not satisfy) Python ?>")
_WITH_HASHES: Final = ("--requirement", INSTALLER_FILES[HASHES])
_NEVER: Final = "".join(
    f"{name}; sys_platform == 'never'\n" for name in ("jobd", *OWN_DISTRIBUTIONS)
)


def main(path: Path, python: str, requirements: list[str]) -> None:
    """Build the environment unless it exists. Raises SystemExit with the reason for a failure."""
    os.environ.setdefault("UV_CACHE_DIR", str(path.with_name("cache")))
    os.environ.setdefault("UV_PYTHON_INSTALL_DIR", str(path.with_name("interpreters")))
    os.environ.setdefault("UV_PREVIEW_FEATURES", "pylock")  # or uv warns in the job's log
    if certificates := system_authorities():  # uv ignores the system's by default
        os.environ.setdefault("SSL_CERT_FILE", certificates)
    with path.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # an installer may have outlived its job supervisor
        if (path / READY).exists() and (path / "bin/python").exists():
            return
        make_room(path.parent)
        shutil.rmtree(path, ignore_errors=True)
        try:
            _build(path, python, requirements)
        except BaseException:
            remove(path)
            raise


def _build(path: Path, python: str, requirements: list[str]) -> None:
    files = {
        name: Path(file).read_bytes()
        for variable, name in INSTALLER_FILES.items()
        if (file := os.environ.get(variable))
    }
    is_own = python == sys.executable
    try:
        _uv("venv", "--no-project", "--python", python if is_own else f"{python},>=3.11", str(path))
    except SystemExit as failure:
        if is_own:
            raise
        raise SystemExit(  # the remedy comes first, because a long detail is cut off
            f"the job needs Python {python}; install it on the node and put it first on the "
            f"node's PATH, or let uv download it. {failure}"
        ) from None
    if not is_own:  # the node's compiled packages don't fit another version of Python
        requirements = [*requirements, *CLIENT_PACKAGES.values()]
        _pin_interpreter(path / "bin/python")
    os.chdir(path)  # uv splits the paths in its options at spaces
    for name, data in files.items():
        Path(name).write_bytes(data)
    hashes = files.get(INSTALLER_FILES[HASHES], b"").decode(errors="replace")
    if pylock := files.get(INSTALLER_FILES[PYLOCK], b"").decode():
        if os.environ.get(HASHES) == "":  # --no-verify-hashes has no effect on this format
            Path(INSTALLER_FILES[PYLOCK]).write_text(without_hashes(pylock), "utf-8")
        settings = settings_of(pylock)
        _install_locked(settings, hashes)
        _add_to_locked(settings, requirements)
    elif hashes:
        _resolve_hashed(requirements, hashes.splitlines())
    else:
        _resolve(requirements, ())
    (packages,) = path.glob("lib/*/site-packages")
    _add_own(packages)
    if is_own:
        (path / CALLER_PACKAGES).mkdir()
        _link(_CALLER, path / CALLER_PACKAGES)
    sync_file_system(path)  # or after a power loss, the mark could be there without the packages
    (path / READY).touch()


def _pin_interpreter(link: Path) -> None:
    """Bypass a link such as /usr/bin/python3, which a system upgrade points at another version."""
    interpreter = link.resolve()
    link.unlink()
    link.symlink_to(interpreter)


def _install_locked(settings: LockSettings, hashes: str) -> None:
    """Install the files of a lock, from their own addresses or from a mirror."""
    pins, has_own_index = settings.pins, settings.has_own_index
    from_lock = ["--requirement", INSTALLER_FILES[PYLOCK]]
    from_indexes = ["--no-deps", *(_WITH_HASHES if hashes else ()), "--", *pins]
    first, second = (from_indexes, from_lock) if has_own_index else (from_lock, from_indexes)
    try:
        _install(*first)
    except SystemExit as failure:
        hashed = {line.partition("--hash")[0].strip() for line in hashes.splitlines()}
        if not has_own_index and not all(pin in hashed or " @ " in pin for pin in pins):
            raise  # an index could supply another build unnoticed
        place = "at their locked addresses" if has_own_index else "on the indexes"
        sys.stderr.write(f"Looking for the packages {place} instead\n")
        try:
            _install(*second)
        except SystemExit:
            raise failure from None


def _add_to_locked(settings: LockSettings, requirements: list[str]) -> None:
    """Install the requirements that aren't from the lock, without changing a locked package."""
    if added := [each for each in requirements if each not in settings.pins]:
        names = set(map(name_of, added))  # an override would silently replace these requirements
        kept = [each for each in settings.overrides if name_of(each) not in names]
        Path("pins.txt").write_text("\n".join(settings.pins), "utf-8")
        own = os.environ.get("UV_CONSTRAINT", "").split()  # the option replaces this variable
        _resolve(added, [f"--constraint={file}" for file in ("pins.txt", *own)], kept)


def _resolve_hashed(requirements: list[str], hashed: list[str]) -> None:
    """Take each package from an index whose file has its hash, as pip does. uv tries only one."""
    while True:
        try:
            _resolve(requirements, _WITH_HASHES)
        except SystemExit as failure:
            names = re.findall(r"Hash mismatch for `([\w.-]+)==", str(failure))
            lines = [line for line in hashed if name_of(line) in names]
            if not (lines and _install_from_any_index(lines)):
                raise
            hashed = [line for line in hashed if line not in lines]
        else:
            return


def _install_from_any_index(lines: list[str]) -> bool:
    """Try the default index, and then each other source, for a hashed requirement."""
    Path("rebuilt.txt").write_text("\n".join(lines), "utf-8")
    variables = os.environ | {"UV_INDEX_STRATEGY": "first-index"}
    others = [{"UV_INDEX": url} for url in variables.pop("UV_INDEX", "").split()]
    links = variables.pop("UV_FIND_LINKS", "").split(",")
    others += [{"UV_FIND_LINKS": url} for url in links if url]
    for source in ({}, *others) if others else ():
        sys.stderr.write(f"Looking for {name_of(lines[0])} on another index\n")
        with suppress(SystemExit):
            _install("--no-deps", "--requirement", "rebuilt.txt", variables=variables | source)
            return True
    return False


def _resolve(
    requirements: list[str], options: Iterable[str], overrides: Iterable[str] = ()
) -> None:
    Path("overrides.txt").write_text(_NEVER + "\n".join(overrides), "utf-8")
    listed = ("--requirement", INSTALLER_FILES[REQUIREMENTS]) if os.getenv(REQUIREMENTS) else ()
    _install("--override", "overrides.txt", *listed, *options, "--", *requirements)


def _install(*arguments: str, variables: dict[str, str] | None = None) -> None:
    _uv("pip", "install", "--python", str(Path.cwd()), *arguments, variables=variables)


def _link(names: Iterable[str], packages: Path) -> None:
    for name in names:
        if (spec := importlib.util.find_spec(name)) and spec.origin:
            source = Path(spec.origin).parent if spec.parent else Path(spec.origin)
            if not (packages / source.name).exists():
                (packages / source.name).symlink_to(source)


def _add_own(packages: Path) -> None:
    """Link JobD and the packages of its client into an environment, unless it has its own."""
    _link((*_OWN, *CLIENT_PACKAGES), packages)
    for name, text in own_metadata(importlib.metadata.version("jobd-cluster")).items():
        (packages / name).parent.mkdir()
        (packages / name).write_text(text)


def _uv(*arguments: str, variables: dict[str, str] | None = None) -> None:
    """Run uv, and pass on its output. Raises SystemExit with its error on one line."""
    command = (_find_uv(), "--color", "never", *arguments)
    lines: list[str] = []
    with subprocess.Popen(  # noqa: S603
        command, env=variables, stderr=subprocess.PIPE, encoding="utf-8", errors="replace"
    ) as uv:
        for line in uv.stderr or ():
            if not line.startswith("Activate with"):
                sys.stderr.write(line)
            if len(lines) < 20 and (lines or line.lstrip().startswith(("error", "\u00d7"))):
                lines.append(line.strip(" \n\u00d7\u2502\u251c\u2570\u2500\u25b6"))
    if uv.returncode:
        message = " ".join(lines).removeprefix("error: ") or f"it exited with code {uv.returncode}"
        remedy = "set the job's `python` to a version that its packages support. "
        raise SystemExit(f"{remedy if _PYTHON_TOO_OLD.search(message) else ''}uv failed: {message}")


def _find_uv() -> str:
    if found := find_uv():
        return found
    raise SystemExit(
        "uv, which installs a job's dependencies, is missing from this node's environment; "
        "install JobD on the node again, with its own dependencies"
    )


def make_room(folder: Path) -> None:
    """Delete unused environments, and uv's cache, which holds links to the same files."""
    cache = folder / "cache"
    if remove_unused(folder, cache) and os.environ["UV_CACHE_DIR"] == str(cache):
        _uv("cache", "clean")


if __name__ == "__main__":
    try:
        main(Path(sys.argv[1]), sys.argv[2], sys.argv[3:])
    except OSError as error:
        sys.exit(f"the job's environment can't be created: {error}")
