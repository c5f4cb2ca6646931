"""Read the packages that a lock file of uv or a `requirements.txt` asks for.

All functions raise InvalidInput.
"""

from __future__ import annotations

import re
import subprocess
import tomllib
from collections.abc import Iterable, Iterator
from functools import lru_cache
from pathlib import Path
from typing import Any, Final, NamedTuple

from actors.errors import InvalidInput
from actors.folders.uv_program import find_uv

_EXPORT: Final = (
    *("export", "--locked", "--no-python-downloads", "--color=never"),
    "--prune=jobd-cluster",  # the node supplies it
)
_OPTION: Final = re.compile(r"(--[\w-]+|-\w)?[\s=]*(.*)")
_HASH: Final = re.compile(r"\s+--hash[=\s]\S+")


class Packages(NamedTuple):
    """Requirements, the folders of local projects, and the indexes that have the packages."""

    requirements: tuple[str, ...]
    folders: tuple[Path, ...] = ()
    indexes: tuple[str, ...] = ()  # each is a URL or NAME=URL; they are searched first
    default_indexes: tuple[str, ...] = ()
    hashes: str = ""  # the requirements that have hashes, in the format of `requirements.txt`


def refusal(message: str, *, remedy: str = "") -> InvalidInput:
    """Return an error whose remedy also appears in the traceback of a `submit`."""
    error = InvalidInput(message, remedy=remedy)
    if remedy:
        error.add_note(remedy)
    return error


def read_toml(file: Path) -> dict[str, Any]:
    """Return the tables of a file."""
    try:
        return tomllib.loads(_read(file))
    except tomllib.TOMLDecodeError as error:
        raise refusal(f"{file} is not TOML: {error}") from None


def locked_packages(lock: Path, owner: Path) -> Packages:
    """Return the packages that are locked for a `pyproject.toml` or a script."""
    return _exported(lock, owner, (lock.stat().st_mtime_ns, owner.stat().st_mtime_ns))


@lru_cache(maxsize=16)
def _exported(lock: Path, owner: Path, _version: object) -> Packages:
    if (uv := find_uv()) is None:
        raise refusal(f"{lock} can't be read without uv", remedy="Run `pip install uv`.")
    script = () if owner.name == "pyproject.toml" else (f"--script={owner.name}",)
    done = subprocess.run(  # noqa: S603
        (uv, *_EXPORT, *(script or ("--no-dev", "--no-emit-project"))),
        cwd=owner.parent,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        encoding="utf-8",
        errors="replace",
        check=False,
    )
    if done.returncode:
        cause = " ".join(done.stderr.split("error: ", 1)[-1].split())[:1000]
        problem = (
            f"doesn't match {owner.name}" if "--locked" in cause else f"can't be used: {cause}"
        )
        command = " ".join(("uv lock", *script))
        raise refusal(f"{lock} {problem}", remedy=f"Run `{command}` in {owner.parent}.")
    packages = _packages(_lines(done.stdout, (lock,)), lock)
    pins = {each.partition(" ")[0] for each in packages.requirements}
    used = {
        each["source"]["registry"].rstrip("/")
        for each in read_toml(lock).get("package", ())
        if f"{each['name']}=={each.get('version')}" in pins and "registry" in each["source"]
    }
    declared = {} if script else dict(_declared_indexes(owner, lock.with_name(owner.name)))
    return packages._replace(
        indexes=tuple(named for url, named in declared.items() if url in used),
        default_indexes=tuple(sorted(used - declared.keys())),
    )


def _declared_indexes(*projects: Path) -> Iterator[tuple[str, str]]:
    """Yield each URL, and the URL with the name that selects uv's variables for credentials."""
    for file in projects:
        for index in read_toml(file).get("tool", {}).get("uv", {}).get("index", ()):
            if not index.get("default"):
                url = index.get("url", "").rstrip("/")
                yield url, f"{index['name']}={url}" if "name" in index else url


def listed_packages(file: Path) -> Packages:
    """Return the packages of a `requirements.txt`, and of the files that it includes."""
    return _packages(_lines(_read(file), (file,)), file)


def _lines(text: str, files: tuple[Path, ...]) -> Iterator[tuple[str, str]]:
    """Yield the option and the value of each line. `files` is the chain of includes."""
    for line in text.replace("\\\n", " ").splitlines():
        option, value = _OPTION.findall(re.sub(r"(^|\s)#.*", "", line).strip())[0]
        if option in ("-r", "--requirement"):
            if (included := (files[-1].parent / value).resolve()) not in files:
                yield from _lines(_read(included), (*files, included))
        elif option or value:
            yield option, value


def _packages(lines: Iterable[tuple[str, str]], file: Path) -> Packages:
    requirements, folders, indexes, defaults, hashed = [], [], [], [], []
    for option, line in lines:
        value = _HASH.sub("", line)
        local = file.parent / value.partition(" ;")[0]
        if option in ("-i", "--index-url"):
            defaults.append(value)
        elif option == "--extra-index-url":
            indexes.append(value)
        elif not option and not re.match(r"[./]|[\w+]+:", value):
            requirements.append(value)
            if value != line:
                hashed.append(line)
        elif option in ("", "-e", "--editable") and local.is_dir():
            folders.append(local.resolve())
        else:
            raise refusal(
                f"a node can't install `{f'{option} {value}'.strip()}` from {file}",
                remedy="Use a package from an index, `NAME @ URL`, or the folder of a project.",
            )
    return Packages(
        tuple(requirements), tuple(folders), tuple(indexes), tuple(defaults[-1:]), "\n".join(hashed)
    )


def _read(file: Path) -> str:
    try:
        return file.read_text("utf-8-sig")
    except (OSError, UnicodeDecodeError) as error:
        raise refusal(f"{file} can't be read: {error}") from None
