"""Replace a Python job's `project` by pinned `dependencies` and the `files` with its code.

A node sees only those ordinary keys. So the pins name the job's environment, an edit of the code
installs nothing, and the cache key covers both. All functions raise InvalidInput.
"""

from __future__ import annotations

import hashlib
import logging
import re
from collections.abc import Callable
from functools import lru_cache
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

from actors.core.python.variables import HASHES, PROJECT
from actors.errors import InvalidInput
from jobd.files.locked_packages import (
    Packages,
    listed_packages,
    locked_packages,
    read_toml,
    refusal,
)

_log: Final = logging.getLogger("jobd.client")
_PYPROJECT: Final = "pyproject.toml"
_REQUIREMENTS: Final = "requirements.txt"
_HASHES: Final = "the hashes of its packages"
_CHOSEN_INDEX: Final = frozenset(("UV_INDEX", "UV_DEFAULT_INDEX", "UV_INDEX_URL", "UV_FIND_LINKS"))


def nearest_project(file: Path) -> Path:
    """Return the folder of the project that a file belongs to."""
    for folder in file.parents:
        if (folder / _PYPROJECT).is_file() or (folder / _REQUIREMENTS).is_file():
            return folder
    raise refusal(
        f"there is no {_PYPROJECT} or {_REQUIREMENTS} in {file.parent} or above it",
        remedy="Set `project` to the project's folder. If a job submits this function, give that "
        "job `project=True` too.",
    )


def code_folder(project: Path) -> Path:
    """Return the folder from which a project's modules are imported."""
    src = project / "src"
    return src if any(src.rglob("*.py")) and not (src / "__init__.py").exists() else project


def with_project(
    job: dict[str, Any], start: Path, send: Callable[[str, Path], str]
) -> dict[str, Any]:
    """Return a job without its `project`, a path from `start`. `send` gets a label and a folder."""
    if job.get("cwd") is not None:
        raise refusal(
            "`project` can't be combined with cwd, because JobD never writes into an existing "
            "directory",
            remedy="Leave out cwd.",
        )
    job = dict(job)
    folder = (start / job.pop("project")).resolve()
    packages = _packages_of(folder)
    tables = read_toml(folder / _PYPROJECT) if (folder / _PYPROJECT).is_file() else {}
    about = tables.get("project", {})
    module, code = (start / str(job.get("module"))).resolve(), code_folder(folder)
    if module.is_relative_to(code) and not start.resolve().is_relative_to(code):
        job["module"] = module.relative_to(code).as_posix()  # src/shop/a.py is the module shop.a
    identity = f"{about.get('name', '')}=={about.get('version', '')}"
    keys = _keys_of(packages._replace(folders=(*packages.folders, folder)), job)
    keys["environment"][PROJECT] = identity
    if hashes := packages.hashes.encode():  # they are too many for a spec
        name = f".jobd-hashes-{hashlib.sha256(hashes).hexdigest()[:32]}.txt"
        with TemporaryDirectory() as temporary:
            Path(temporary, name).write_bytes(hashes)
            keys["files"].append({"set": send(_HASHES, Path(temporary)), "source": _HASHES})
        keys["environment"][HASHES] = name
    return with_defaults(job, keys | {"python": _python_of(folder, about)})


def with_script_lock(job: dict[str, Any], script: Path) -> dict[str, Any]:
    """Return a job with the pins of `uv lock --script`, if its script has them.

    Nobody asked for that lock file, so a job that can't use it runs without, after a warning.
    """
    script = script.absolute()
    if (
        not (lock := script.with_name(f"{script.name}.lock")).is_file()
        or "# /// script" not in job["code"]
    ):
        return job
    if job.get("dependencies") or job.get("project"):
        _warn_of_unlocked(f"the job has other dependencies, which may conflict with {lock}.")
        return job
    try:
        packages = locked_packages(lock, script)
    except InvalidInput as error:
        _warn_of_unlocked(f"{error.message}. {error.remedy}")
        return job
    return with_defaults(job, {"dependencies": list(packages.requirements)})


@lru_cache(maxsize=16)
def _warn_of_unlocked(cause: str) -> None:
    _log.warning("the script's locked versions are not used, because %s", cause)


def with_defaults(job: dict[str, Any], keys: dict[str, Any]) -> dict[str, Any]:
    """Return a job whose own values extend or replace these. The node refuses malformed values."""
    merged = dict(job)
    for key, value in keys.items():
        if not value:
            continue
        if (own := job.get(key)) is None:
            merged[key] = value
        elif isinstance(value, dict) and isinstance(own, dict):
            merged[key] = value | own
        elif isinstance(value, list) and isinstance(own, list | tuple):
            merged[key] = [*value, *own]
    return merged


def _packages_of(folder: Path) -> Packages:
    is_listed = (folder / _REQUIREMENTS).is_file()
    if (folder / _PYPROJECT).is_file():
        for root in (folder, *(() if is_listed else folder.parents)):  # a workspace has one lock
            if (root / "uv.lock").is_file():
                return locked_packages(root / "uv.lock", folder / _PYPROJECT)
    if is_listed:
        return listed_packages(folder / _REQUIREMENTS)
    raise refusal(
        f"{folder} has neither a {_PYPROJECT} with a uv.lock nor a {_REQUIREMENTS}",
        remedy=f"Run `uv lock` in your project, or export its dependencies to {_REQUIREMENTS}.",
    )


def _python_of(folder: Path, about: dict[str, Any]) -> Any:
    file = folder / ".python-version"
    pinned = file.is_file() and re.search(r"(?m)^3\.\d+", file.read_text("utf-8", "replace"))
    return pinned[0] if pinned else about.get("requires-python")


def _keys_of(packages: Packages, job: dict[str, Any]) -> dict[str, Any]:
    variables = job.get("environment")
    has_index = isinstance(variables, dict) and not _CHOSEN_INDEX.isdisjoint(variables)
    folders = dict.fromkeys(map(code_folder, packages.folders))
    return {
        "dependencies": list(packages.requirements),
        "files": [{"source": str(each), "target": "."} for each in folders],
        "environment": {} if has_index else _index_variables(packages),
    }


def _index_variables(packages: Packages) -> dict[str, str]:
    remedy = "Set UV_INDEX or UV_FIND_LINKS in the job's `environment`."
    for url in (*packages.indexes, *packages.default_indexes):
        if not re.match(r"([\w.-]+=)?https?://[^/@]+(/|$)", url):
            problem = "is local or has credentials, so it isn't sent"
            raise refusal(f"the index {url.rpartition('@')[2]} {problem}", remedy=remedy)
    variables = {}
    match packages.default_indexes:
        case [url]:
            variables["UV_DEFAULT_INDEX"] = url
        case [one, other, *_]:
            problem = "but no [[tool.uv.index]] says which comes first"
            raise refusal(f"the lock file uses {one} and {other}, {problem}", remedy=remedy)
    if packages.indexes:
        variables["UV_INDEX"] = " ".join(packages.indexes)
        # These indexes come before PyPI, but PyTorch's also has old versions of PyPI's packages.
        variables["UV_INDEX_STRATEGY"] = "unsafe-first-match"
    return variables
