"""Resolve and install requirements in the environment that is the working directory.

uv finds the project's `uv.toml` there. All functions raise UvError.
"""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Iterable, Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

from actors.core.python.distributions import OWN_DISTRIBUTIONS, name_of
from actors.core.python.pylock import LockSettings
from actors.core.python.variables import HASHES, INSTALLER_FILES, PYLOCK
from actors.runners.python.environments.uv import BUILD_TOOLS, UvError, run_uv

WITH_HASHES: Final = ("--requirement", INSTALLER_FILES[HASHES])
_NEVER: Final = ("jobd", *OWN_DISTRIBUTIONS)


class Request(NamedTuple):
    """The inputs of one resolution."""

    requirements: tuple[str, ...] = ()
    options: tuple[str, ...] = ()  # of uv, such as further files with requirements
    constraints: tuple[str, ...] = ()
    overrides: tuple[str, ...] = ()
    left_out: tuple[str, ...] = ()  # the names of packages that must not come from an index
    preferred: tuple[str, ...] = ()  # pins that hold wherever they fit
    hashed: tuple[str, ...] = ()  # the lines of the file in `WITH_HASHES`

    def with_options(self, options: Iterable[str]) -> Request:
        """Return a request with further options."""
        return self._replace(options=(*self.options, *options))

    def arguments(self) -> list[str]:
        """Write the files that uv needs, and return the arguments of `uv pip install`."""
        return [*self.limits(), *self.options, "--", *self.requirements]

    def limits(self) -> list[str]:
        """Write the constraints and the overrides, and return their options."""
        never = [f"{name}; sys_platform == 'never'" for name in (*_NEVER, *self.left_out)]
        options = _file_options("override", "overrides.txt", (*never, *self.overrides))
        if self.constraints:
            options += _file_options("constraint", "pins.txt", self.constraints)
        return options


def _file_options(option: str, name: str, lines: Iterable[str]) -> list[str]:
    Path(name).write_text("\n".join(lines), "utf-8")
    own = os.environ.get(f"UV_{option.upper()}", "").split()  # the option replaces this variable
    return [f"--{option}={file}" for file in (name, *own)]


def pins_of(versions: Mapping[str, str]) -> tuple[str, ...]:
    """Return requirements for exactly these versions."""
    return tuple(f"{name}=={version}" for name, version in versions.items())


def resolve(request: Request) -> None:
    """Install a request. As with pip, a hash selects among the indexes; uv tries only one."""
    if not (request.requirements or request.options):
        return
    hashed = list(request.hashed)
    while True:
        try:
            _install_in_order(request)
        except UvError as failure:
            names = re.findall(r"Hash mismatch for `([\w.-]+)==", str(failure))
            lines = [line for line in hashed if name_of(line) in names]
            if not (lines and _install_from_any_index(lines)):
                raise
            hashed = [line for line in hashed if line not in lines]
        else:
            return


def can_resolve(request: Request) -> bool:
    """Return whether the indexes have versions that fit a request."""
    try:
        install("--dry-run", *request.arguments(), is_silent=True)
    except UvError:
        return False
    return True


def _install_in_order(request: Request) -> None:
    """Install a package that imports others while it builds after those."""
    early, late = request, list[str]()
    while True:
        try:
            install(*_with_preferences(early).arguments())
            break
        except UvError as error:
            if not error.lacks_module or error.built_package in ("", *late):
                raise
            late.append(error.built_package)
        sys.stderr.write(f"Building {late[-1]} after the other packages instead\n")
        early = request._replace(
            requirements=(*request.requirements, *BUILD_TOOLS), left_out=(*request.left_out, *late)
        )
    if late:
        whole = request.with_options(f"--no-build-isolation-package={name}" for name in late)
        install(*_with_preferences(whole).arguments())


def _with_preferences(request: Request) -> Request:
    """Turn the preferred pins that fit into constraints.

    Only `uv pip compile` takes preferences, which it reads from its output file.
    """
    if not request.preferred:
        return request
    wanted, output = Path("wanted.txt"), Path("preferred.txt")
    wanted.write_text("\n".join(request.requirements), "utf-8")
    output.write_text("\n".join(request.preferred), "utf-8")
    inputs = [option for option in request.options if option != "--requirement"]
    command = ("pip", "compile", "--quiet", f"--python={Path.cwd()}", f"--output-file={output}")
    try:
        run_uv(*command, *request.limits(), *inputs, str(wanted), is_silent=True)
    except UvError:
        return request  # the installation reports the cause
    fitting = set(request.preferred).intersection(output.read_text("utf-8").split())
    return request._replace(constraints=(*request.constraints, *sorted(fitting)))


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
            install("--no-deps", "--requirement", "rebuilt.txt", variables=variables | source)
            return True
    return False


def install_locked(settings: LockSettings, hashes: str) -> None:
    """Install the files of a lock, from their own addresses or from a mirror."""
    pins, has_own_index = settings.pins, settings.has_own_index
    from_lock = ["--requirement", INSTALLER_FILES[PYLOCK]]
    from_indexes = ["--no-deps", *(WITH_HASHES if hashes else ()), "--", *pins]
    first, second = (from_indexes, from_lock) if has_own_index else (from_lock, from_indexes)
    try:
        install(*first)
    except UvError as failure:
        hashed = {line.partition("--hash")[0].strip() for line in hashes.splitlines()}
        if not has_own_index and not all(pin in hashed or " @ " in pin for pin in pins):
            raise  # an index could supply another build unnoticed
        place = "at their locked addresses" if has_own_index else "on the indexes"
        sys.stderr.write(f"Looking for the packages {place} instead\n")
        try:
            install(*second)
        except UvError:
            raise failure from None


def add_to_locked(settings: LockSettings, requirements: list[str]) -> None:
    """Install the requirements that aren't from the lock, without changing a locked package."""
    added = tuple(line for line in requirements if line not in settings.pins)
    names = set(map(name_of, added))  # an override would silently replace these requirements
    kept = tuple(line for line in settings.overrides if name_of(line) not in names)
    resolve(Request(added, constraints=tuple(settings.pins), overrides=kept))


def install(
    *arguments: str, variables: dict[str, str] | None = None, is_silent: bool = False
) -> None:
    """Run `uv pip install`."""
    command = ("pip", "install", "--python", str(Path.cwd()))
    run_uv(*command, *arguments, variables=variables, is_silent=is_silent)
