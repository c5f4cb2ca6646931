"""Read the packages that a lock file of uv asks for.

All functions raise InvalidInput.
"""

from __future__ import annotations

import json
import re
import shutil
import subprocess
import tomllib
from collections.abc import Iterator
from functools import lru_cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

from actors.core.python.distributions import OWN_DISTRIBUTIONS
from actors.core.python.install_settings import InstallSettings
from actors.core.python.pylock import without_hashes
from actors.errors import InvalidInput
from actors.folders.uv_program import find_uv
from actors.model.notice import Notice
from jobd.files.projects.listed_packages import Packages, packages_in
from jobd.files.projects.package_indexes import locked_indexes
from jobd.files.projects.project_files import read_text, read_toml
from jobd.files.projects.uv_settings import locked_settings
from jobd.notices import report_once

_EXPORT: Final = (
    *("export", "--no-python-downloads", "--no-header", "--color=never"),
    *(f"--prune={name}" for name in OWN_DISTRIBUTIONS),
)
_LOCAL_SOURCES: Final = frozenset(("directory", "editable", "virtual"))
_UNHASHED_FILE: Final = re.compile(r'(?m)^(?: +|sdist = )\{ url = "[^"]+"(?!.*\bhash = )')
_LOCAL_REGISTRY: Final = re.compile(r'(?<=\{ registry = )"(?!\w+://)([^"]*)"')
_PLACEHOLDER: Final = "0" * 64


def locked_packages(
    lock: Path, owner: Path, choices: tuple[str, ...] = (), *, has_default_groups: bool = False
) -> Packages:
    """Return the packages that are locked for a `pyproject.toml` or a script.

    `choices` are uv's options for extras and groups.
    """
    if not (has_default_groups or "--group=dev" in choices):
        choices += ("--no-dev",)
    packages = _locked(lock, owner, choices, (lock.stat().st_mtime_ns, owner.stat().st_mtime_ns))
    table = _settings(lock.parent) if owner.name == "pyproject.toml" else _script_settings(owner)
    return packages._replace(settings=InstallSettings(locked_settings(table)))


@lru_cache(maxsize=16)
def _locked(lock: Path, owner: Path, choices: tuple[str, ...], _version: object) -> Packages:
    is_script = owner.name != "pyproject.toml"
    options: tuple[str, ...] = () if is_script else ("--no-emit-project", *choices)
    packages = packages_in(_export(lock, owner, "--locked", *options), lock)
    entries = read_toml(lock).get("package", ())
    pins = {each.partition(" ")[0] for each in packages.requirements}
    registries = [
        each["source"]["registry"]
        for each in entries
        if f"{each['name']}=={each.get('version')}" in pins and "registry" in each["source"]
    ]
    own = _script_settings(owner) if is_script else _settings(owner.parent)
    workspace = own if is_script else _settings(lock.parent)
    local = [each["name"] for each in entries if _LOCAL_SOURCES & each["source"].keys()]
    options += tuple(f"--no-emit-package={name}" for name in local)  # they are sent as files
    return packages._replace(
        indexes=locked_indexes(registries, (own, workspace)),
        pylock=_pylock(lock, owner, options) if pins else "",
        has_jobd=any(each["name"] in OWN_DISTRIBUTIONS for each in entries),
        is_locked=True,
        overrides=tuple(_overrides(workspace)),
    )


def _pylock(lock: Path, owner: Path, options: tuple[str, ...]) -> str:
    """Export a copy with placeholders for missing hashes, or uv would download all those files."""
    text = _UNHASHED_FILE.sub(rf'\g<0>, hash = "sha256:{_PLACEHOLDER}"', read_text(lock))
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
            text = "the job gets the locked versions, but maybe other builds or further packages"
            remedy = f"Upgrade uv, because the addresses in {error.message}"
            report_once(Notice("builds_not_locked", text, remedy))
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
    from actors.core.spec.requirements import script_block

    try:
        return dict(tomllib.loads(script_block(read_text(script))).get("tool", {}).get("uv", {}))
    except ValueError as error:
        raise InvalidInput(f"{script}: {error}") from None


def _overrides(settings: dict[str, Any]) -> Iterator[str]:
    for key, marker in ("override", ""), ("exclude", "; sys_platform == 'never'"):
        listed = settings.get(f"{key}-dependencies", ())
        yield from (each + marker for each in listed if isinstance(each, str))
