"""Read the packages that a lock file of uv or a `requirements.txt` asks for.

All functions raise InvalidInput.
"""

from __future__ import annotations

import codecs
import json
import logging
import re
import shutil
import subprocess
import tomllib
from collections.abc import Iterable, Iterator
from functools import lru_cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final, NamedTuple

from actors.core.python.pylock import without_hashes
from actors.errors import InvalidInput
from actors.folders.uv_program import find_uv
from jobd.files.package_indexes import Indexes, locked_indexes

_log: Final = logging.getLogger("jobd.client")
_EXPORT: Final = (
    *("export", "--no-python-downloads", "--no-header", "--color=never"),
    "--prune=jobd-cluster",  # the node supplies it
)
_LOCAL_SOURCES: Final = frozenset(("directory", "editable", "virtual"))
_BUILD_SETTING: Final = re.compile(
    r"no-binary|no-build-isolation|extra-build|config-settings|build-constraint"
)
_UNHASHED_FILE: Final = re.compile(r'(?m)^(?: +|sdist = )\{ url = "[^"]+"(?!.*\bhash = )')
_LOCAL_REGISTRY: Final = re.compile(r'(?<=\{ registry = )"(?!\w+://)([^"]*)"')
_PLACEHOLDER: Final = "0" * 64
_CONSTRAINT: Final = ("-c", "--constraint")
_OPTION: Final = re.compile(r"(--[\w-]+|-\w)?[\s=]*(.*)")
_HASH: Final = re.compile(r"\s+--hash[=\s]\S+")


class Packages(NamedTuple):
    """Requirements, the folders of local projects, and the indexes that have the packages."""

    requirements: tuple[str, ...]
    folders: tuple[Path, ...] = ()
    indexes: Indexes = Indexes()
    hashes: str = ""  # the requirements that have hashes, in the format of `requirements.txt`
    constraints: str = ""  # in the same format
    pylock: str = ""  # the files of the requirements, in the format of `pylock.toml`
    overrides: tuple[str, ...] = ()


def read_toml(file: Path) -> dict[str, Any]:
    """Return the tables of a file."""
    try:
        return tomllib.loads(_read(file))
    except tomllib.TOMLDecodeError as error:
        raise InvalidInput(f"{file} is not TOML: {error}") from None


def locked_packages(lock: Path, owner: Path, choices: tuple[str, ...] = ()) -> Packages:
    """Return the packages that are locked for a `pyproject.toml` or a script.

    `choices` are uv's options for extras and groups.
    """
    return _locked(lock, owner, choices, (lock.stat().st_mtime_ns, owner.stat().st_mtime_ns))


@lru_cache(maxsize=16)
def _locked(lock: Path, owner: Path, choices: tuple[str, ...], _version: object) -> Packages:
    is_script = owner.name != "pyproject.toml"
    dev = () if "--group=dev" in choices else ("--no-dev",)
    options: tuple[str, ...] = () if is_script else ("--no-emit-project", *choices, *dev)
    packages = _packages(_lines(_export(lock, owner, "--locked", *options), (lock,)), lock)
    entries = read_toml(lock).get("package", ())
    pins = {each.partition(" ")[0] for each in packages.requirements}
    registries = [
        each["source"]["registry"]
        for each in entries
        if f"{each['name']}=={each.get('version')}" in pins and "registry" in each["source"]
    ]
    own = _script_settings(owner) if is_script else _settings(owner.parent)
    workspace = own if is_script else _settings(lock.parent)
    if unused := sorted(filter(_BUILD_SETTING.match, workspace)):
        _log.warning("nodes build packages without these settings of uv: %s", ", ".join(unused))
    local = [each["name"] for each in entries if _LOCAL_SOURCES & each["source"].keys()]
    options += tuple(f"--no-emit-package={name}" for name in local)  # they are sent as files
    return packages._replace(
        indexes=locked_indexes(registries, (own, workspace)),
        pylock=_pylock(lock, owner, options) if pins else "",
        overrides=tuple(_overrides(workspace)),
    )


def _pylock(lock: Path, owner: Path, options: tuple[str, ...]) -> str:
    """Export a copy with placeholders for missing hashes, or uv would download all those files."""
    text = _UNHASHED_FILE.sub(rf'\g<0>, hash = "sha256:{_PLACEHOLDER}"', _read(lock))
    text = _LOCAL_REGISTRY.sub(
        lambda path: json.dumps((lock.parent / path[1]).as_posix(), ensure_ascii=False), text
    )
    with TemporaryDirectory() as folder:
        copy = Path(folder, owner.relative_to(lock.parent))
        copy.parent.mkdir(parents=True, exist_ok=True)
        shutil.copyfile(owner, copy)
        shutil.copyfile(lock.with_name(owner.name), Path(folder, owner.name))
        Path(folder, lock.name).write_bytes(text.encode())
        try:
            pylock = _export(lock, copy, "--frozen", "--offline", "--format=pylock.toml", *options)
        except InvalidInput as error:
            _log.warning(
                "the job gets the locked versions, but maybe other builds or further packages. "
                "Upgrade uv, because the addresses in %s",
                error.message,
            )
            return ""
    # The job's `python` decides, which may be another version or leave the patch release open.
    pylock = re.sub(r"(?m)^requires-python = .*\n", "", pylock)
    return without_hashes(pylock, _PLACEHOLDER)


def _export(lock: Path, owner: Path, *options: str) -> str:
    if (uv := find_uv()) is None:
        raise InvalidInput(f"{lock} can't be read without uv", remedy="Run `pip install uv`.")
    script = () if owner.name == "pyproject.toml" else (f"--script={owner.name}",)
    done = subprocess.run(  # noqa: S603
        (uv, *_EXPORT, *script, *options),
        cwd=owner.parent,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        encoding="utf-8",
        errors="replace",
        check=False,
    )
    if not done.returncode:
        return done.stdout
    cause = " ".join(done.stderr.split("error: ", 1)[-1].split())[:1000]
    if re.match(r"(Extra|Group)s? `|invalid value .* for '--(extra|group)", cause):
        raise InvalidInput(cause, remedy=f"Compare the job's extras and groups with {owner}.")
    problem = f"doesn't match {owner.name}" if "--locked" in cause else f"can't be used: {cause}"
    command = " ".join(("uv lock", *script))
    raise InvalidInput(f"{lock} {problem}", remedy=f"Run `{command}` in {owner.parent}.")


def _settings(folder: Path) -> dict[str, Any]:
    table: dict[str, Any] = read_toml(folder / "pyproject.toml").get("tool", {}).get("uv", {})
    return table | (read_toml(file) if (file := folder / "uv.toml").is_file() else {})


def _script_settings(script: Path) -> dict[str, Any]:
    from actors.core.spec.job_types.requirements import script_block

    try:
        return dict(tomllib.loads(script_block(_read(script))).get("tool", {}).get("uv", {}))
    except ValueError as error:
        raise InvalidInput(f"{script}: {error}") from None


def _overrides(settings: dict[str, Any]) -> Iterator[str]:
    for key, marker in ("override", ""), ("exclude", "; sys_platform == 'never'"):
        listed = settings.get(f"{key}-dependencies", ())
        yield from (each + marker for each in listed if isinstance(each, str))


def listed_packages(file: Path) -> Packages:
    """Return the packages of a `requirements.txt`, and of the files that it includes."""
    return _packages(_lines(_read(file), (file,)), file)


def _lines(text: str, files: tuple[Path, ...], plain: str = "") -> Iterator[tuple[str, str]]:
    """Yield the option and the value of each line. `files` is the chain of includes.

    A line without an option gets `plain`, which is `-c` in a file of constraints.
    """
    for line in re.sub(r"\\\r?\n", " ", text).splitlines():
        option, value = _OPTION.findall(re.sub(r"(^|\s)#.*", "", line).strip())[0]
        if option in _CONSTRAINT and re.match(r"https?://[^/@]+/", value):
            yield "-c", f"-c {value}"  # the node downloads it
        elif option in ("-r", "--requirement", *_CONSTRAINT):
            if (included := (files[-1].parent / value).resolve()) not in files:
                kind = "-c" if option in _CONSTRAINT else ""
                yield from _lines(_read(included), (*files, included), kind)
        elif option or value:
            yield option or plain, value


def _packages(lines: Iterable[tuple[str, str]], file: Path) -> Packages:
    requirements, folders, extra, links, hashed, constraints = [], [], [], [], [], []
    default = ""
    for option, line in lines:
        value = _HASH.sub("", line)
        local = file.parent / value.partition(" ;")[0]
        if option in ("-i", "--index-url"):
            default = value
        elif option == "--extra-index-url":
            extra.append(value)
        elif option in ("-f", "--find-links"):
            links.append(value)
        elif option == "-c":
            constraints.append(line)
        elif not option and not re.match(r"[./]|[\w+]+:", value):
            requirements.append(value)
            if value != line:
                hashed.append(line)
        elif option in ("", "-e", "--editable") and local.is_dir():
            folders.append(local.resolve())
        else:
            raise InvalidInput(
                f"a node can't install `{f'{option} {value}'.strip()}` from {file}",
                remedy="Use a package from an index, `NAME @ URL`, or the folder of a project.",
            )
    indexes = Indexes(tuple(extra), default, tuple(links))
    return Packages(
        tuple(requirements), tuple(folders), indexes, "\n".join(hashed), "\n".join(constraints)
    )


def _read(file: Path) -> str:
    try:
        data = file.read_bytes()
        is_wide = data.startswith((codecs.BOM_UTF16_LE, codecs.BOM_UTF16_BE))  # from PowerShell
        return data.decode("utf-16" if is_wide else "utf-8-sig")
    except (OSError, UnicodeDecodeError) as error:
        raise InvalidInput(f"{file} can't be read: {error}") from None
