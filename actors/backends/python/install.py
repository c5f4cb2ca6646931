"""`python -m actors.backends.python.install PATH PYTHON [REQUIREMENT...]`: build an environment.

It runs in the node's interpreter. uv's progress goes to standard error, and if the installation
fails, the last line there is the reason.

The environment of a Python job gets the node's own `jobd` through links, and so does that of a
command whose project requires JobD. The distribution `jobd` on PyPI is another project, so uv is
told never to install it, not even for a package that requires it.
"""

from __future__ import annotations

import fcntl
import importlib.metadata
import importlib.util
import os
import re
import shutil
import sys
from collections.abc import Iterable
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.backends.python import READY
from actors.backends.python.environments.local_builds import install_local
from actors.backends.python.environments.retention import remove, remove_unused
from actors.backends.python.environments.uv import (
    BUILD_TOOLS,
    UvError,
    configure_uv,
    python_version,
    run_uv,
)
from actors.backends.syncfs import sync_file_system
from actors.core.python.distributions import OWN_DISTRIBUTIONS, name_of, own_metadata
from actors.core.python.local_projects import LocalProject, projects_in
from actors.core.python.pylock import LockSettings, settings_of, without_hashes
from actors.core.python.variables import (
    CALLER_PACKAGES,
    HASHES,
    INSTALLER_FILES,
    LOCAL_PROJECTS,
    PROJECT_FOLDER,
    PYLOCK,
    REQUIREMENTS,
    WITH_CLIENT,
)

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
_WITH_HASHES: Final = ("--requirement", INSTALLER_FILES[HASHES])
_NEVER: Final = ("jobd", *OWN_DISTRIBUTIONS)


def main(path: Path, python: str, requirements: list[str]) -> None:
    """Build the environment unless it exists. Raises SystemExit with the reason for a failure."""
    configure_uv(path)
    with path.with_suffix(".lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)  # an installer may have outlived its job supervisor
        if (path / READY).exists() and (path / "bin/python").exists():
            return
        try:
            make_room(path.parent)
            shutil.rmtree(path, ignore_errors=True)
            _build(path, python, requirements)
        except UvError as error:
            raise SystemExit(error.reason(path)) from None
        finally:
            if not (path / READY).exists():
                remove(path)


def _build(path: Path, python: str, requirements: list[str]) -> None:
    files = {
        name: Path(file).read_bytes()
        for variable, name in INSTALLER_FILES.items()
        if (file := os.environ.get(variable))
    }
    is_own, is_command = python == sys.executable, LOCAL_PROJECTS in os.environ
    has_client = not is_command or bool(os.environ.get(WITH_CLIENT))
    _create(path, python, ">=3.11" if has_client else "")
    if has_client and not is_own:  # the node's compiled packages don't fit another Python
        requirements = [*requirements, *CLIENT_PACKAGES.values()]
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
    elif requirements or os.getenv(REQUIREMENTS):
        _resolve(requirements, ())
    (packages,) = path.glob("lib/*/site-packages")
    if is_command:
        for project in projects_in(os.environ[LOCAL_PROJECTS]):
            _add_declared(project, requirements)
        _add_pip(packages)
    if has_client:
        _add_own(packages)
    if has_client and is_own:
        (path / CALLER_PACKAGES).mkdir()
        _link(_CALLER, path / CALLER_PACKAGES)
    sync_file_system(path)  # or after a power loss, the mark could be there without the packages
    (path / READY).touch()


def _create(path: Path, python: str, floor: str) -> None:
    if python == sys.executable:
        run_uv("venv", "--no-project", "--python", python, str(path))
        return
    try:
        run_uv("venv", "--no-project", "--python", f"{python},{floor}".rstrip(","), str(path))
    except UvError as error:
        raise SystemExit(  # the remedy comes first, because a long detail is cut off
            f"the job needs Python {python}; install it on the node and put it first on the "
            f"node's PATH, or let uv download it. uv failed: {error}"
        ) from None
    _pin_interpreter(path / "bin/python")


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
    except UvError as failure:
        hashed = {line.partition("--hash")[0].strip() for line in hashes.splitlines()}
        if not has_own_index and not all(pin in hashed or " @ " in pin for pin in pins):
            raise  # an index could supply another build unnoticed
        place = "at their locked addresses" if has_own_index else "on the indexes"
        sys.stderr.write(f"Looking for the packages {place} instead\n")
        try:
            _install(*second)
        except UvError:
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
        except UvError as failure:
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
        with suppress(UvError):
            _install("--no-deps", "--requirement", "rebuilt.txt", variables=variables | source)
            return True
    return False


def _resolve(
    requirements: list[str], options: Iterable[str], overrides: Iterable[str] = ()
) -> None:
    """Install requirements. A package that imports others while it builds comes after those."""
    options, overrides, late = tuple(options), tuple(overrides), list[str]()
    while True:
        try:
            tools = BUILD_TOOLS if late else ()
            _install(*_arguments([*requirements, *tools], options, overrides, late))
            break
        except UvError as error:
            if not error.lacks_module or error.built_package in ("", *late):
                raise
            late.append(error.built_package)
            sys.stderr.write(f"Building {late[-1]} after the other packages instead\n")
    if late:
        options += tuple(f"--no-build-isolation-package={name}" for name in late)
        _install(*_arguments(requirements, options, overrides))


def _arguments(
    requirements: list[str],
    options: Iterable[str],
    overrides: Iterable[str] = (),
    left_out: Iterable[str] = (),
) -> list[str]:
    """Return uv's arguments for these requirements and the job's listed ones."""
    never = [f"{name}; sys_platform == 'never'" for name in (*_NEVER, *left_out)]
    Path("overrides.txt").write_text("\n".join((*never, *overrides)), "utf-8")
    listed = ("--requirement", INSTALLER_FILES[REQUIREMENTS]) if os.getenv(REQUIREMENTS) else ()
    return ["--override", "overrides.txt", *listed, *options, "--", *requirements]


def _add_declared(project: LocalProject, requirements: list[str]) -> None:
    """Install the dependencies of a local project, if only its build can list them."""
    if not project.declared_in:
        return
    folder = Path(os.environ[PROJECT_FOLDER], project.path)
    options = [f"--requirement={folder / project.declared_in}"]
    options += [f"--extra={name}" for name in project.extras]
    try:
        install_local(Path.cwd(), folder, _arguments(requirements, options))
    except UvError:
        if not project.is_optional:
            raise
        sys.stderr.write(
            f"warning: the dependencies in {project.declared_in} can't be installed, so jobs get "
            "only the packages in requirements.txt\n"
        )


def _add_pip(packages: Path) -> None:
    """Add the tools that `python -m venv` would, without changing a package of the project."""
    tools = ["pip"]
    if python_version(Path.cwd()) in ("3.8", "3.9", "3.10", "3.11"):
        tools.append("setuptools<81")  # later versions lack pkg_resources
    if missing := [each for each in tools if not (packages / name_of(each)).exists()]:
        try:
            _install("--quiet", *missing)
        except UvError:
            sys.stderr.write("warning: pip isn't on the job's indexes, so use `uv pip` instead\n")


def _install(*arguments: str, variables: dict[str, str] | None = None) -> None:
    run_uv("pip", "install", "--python", str(Path.cwd()), *arguments, variables=variables)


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


def make_room(folder: Path) -> None:
    """Delete unused environments, and uv's cache, which holds links to the same files."""
    cache = folder / "cache"
    if remove_unused(folder, cache) and os.environ["UV_CACHE_DIR"] == str(cache):
        run_uv("cache", "clean")


if __name__ == "__main__":
    try:
        main(Path(sys.argv[1]), sys.argv[2], sys.argv[3:])
    except OSError as error:
        sys.exit(f"the job's environment can't be created: {error}")
