"""Replace a job's `project` by pinned `dependencies` and the `files` with its code and lock.

A node sees only those ordinary keys. So the pins name the job's environment, an edit of the code
installs nothing, and the cache key covers both. A command gets the folder as it is, whereas a
Python job gets the folders from which modules are imported. All functions raise InvalidInput.
"""

from __future__ import annotations

import hashlib
import os
from collections.abc import Callable
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, Final

from actors import limits
from actors.core.python.install_settings import settings_text
from actors.core.python.pylock import LockSettings, with_settings
from actors.core.python.variables import (
    CONSTRAINTS,
    FROM_PROJECT,
    HASHES,
    INSTALLER_FILES,
    PROJECT,
    PROJECT_CHOICES,
    PROJECT_PYTHON,
    PYLOCK,
    REQUIREMENTS,
    SETTINGS,
)
from actors.errors import InvalidInput
from actors.model.notice import Notice, Refusal
from jobd.files.cache_files import cache_of, save
from jobd.files.projects.command_project import command_keys, without_copy
from jobd.files.projects.declared_packages import file_to_build, listed_packages, with_own_packages
from jobd.files.projects.listed_packages import Packages
from jobd.files.projects.project_files import tables_of, workspace_root
from jobd.files.projects.project_marks import marks_of
from jobd.files.projects.project_python import python_of
from jobd.files.projects.project_warnings import warn_of_foreign_indexes, warn_of_own_index
from jobd.notices import report_once

_PYPROJECT: Final = "pyproject.toml"
_REQUIREMENTS: Final = "requirements.txt"
LOCK_LABEL: Final = "the list of its packages"
_OTHER_LOCKS: Final = ("poetry.lock", "pdm.lock")
_OTHER_LISTS: Final = {  # with the titles of their recipes
    "environment.yml": "Use a Conda environment",
    "environment.yaml": "Use a Conda environment",
    "Dockerfile": "Use a Dockerfile",
}
_CHOSEN_INDEX: Final = frozenset(("UV_INDEX", "UV_DEFAULT_INDEX", "UV_INDEX_URL", "UV_FIND_LINKS"))


def is_project(folder: Path) -> bool:
    """Return whether a folder is the top of a project."""
    return (folder / _PYPROJECT).is_file() or (folder / _REQUIREMENTS).is_file()


def requirements_file(folder: Path) -> str | None:
    """Return the name of the file from which a command gets a folder's packages, if it has one."""
    names = ("uv.lock", _REQUIREMENTS, _PYPROJECT, "setup.py")
    return next((name for name in names if (folder / name).is_file()), None)


def nearest_project(file: Path) -> Path:
    """Return the folder of the project that a file belongs to."""
    for folder in file.parents:
        if is_project(folder):
            return folder
    raise InvalidInput(
        f"there is no {_PYPROJECT} or {_REQUIREMENTS} in {file.parent} or above it",
        remedy="List the packages that you import in requirements.txt, run `uv lock`, or set "
        "`project` to another folder. If a job submits this function, give that job "
        "`project=True` too.",
    )


def code_folder(project: Path) -> Path:
    """Return the folder from which a project's modules are imported."""
    src = project / "src"
    return src if any(src.rglob("*.py")) and not (src / "__init__.py").exists() else project


def top_of(code: Path) -> Path:
    """Return the project whose modules are imported from a folder."""
    return code.parent if code.name == "src" and is_project(code.parent) else code


def take_choices(job: dict[str, Any]) -> tuple[str, ...]:
    """Remove `extras` and `groups` from a job, and return them as options of uv."""
    choices = set()
    for key, option in ("extras", "--extra"), ("groups", "--group"):
        names = job.pop(key, None) or ()
        if not isinstance(names, list | tuple) or not all(type(name) is str for name in names):
            raise InvalidInput(f"`{key}` must be a list of names, not {names!r}")
        choices |= {f"{option}={name}" for name in names}
    return tuple(sorted(choices))


def with_project(
    job: dict[str, Any], start: Path, send: Callable[[str, Path], str], *, continues: bool = False
) -> dict[str, Any]:
    """Return a job without its `project`, a path from `start`. `send` gets a label and a folder.

    A command that `continues` in a workspace may follow a container, so it needs no packages.
    """
    if job.get("type") == "container":
        return _with_folder(job, start)
    if job.get("cwd") is not None:
        raise InvalidInput(
            "`project` can't be combined with cwd, because JobD never writes into an existing "
            "directory",
            remedy="Leave out cwd.",
        )
    job, is_command = dict(job), job.get("type") == "command"
    written = os.fspath(job.pop("project"))
    folder = _folder_at(written, start)
    has_chosen = job.get("extras") is not None
    choices = take_choices(job)
    packages = packages_of(folder, choices, is_command=is_command, may_be_none=continues)
    _check_count(folder, packages)
    if requirements_file(folder) not in ("uv.lock", _REQUIREMENTS) and not packages.is_locked:
        _check_other_locks(folder, job)
    if not packages.is_locked and _CHOSEN_INDEX.isdisjoint(_variables_of(job)):
        warn_of_foreign_indexes(folder, packages)
    tables = tables_of(folder)
    conflicts = tables.get("tool", {}).get("uv", {}).get("conflicts", ())
    variants = sorted({each["extra"] for among in conflicts for each in among if "extra" in each})
    if variants and not has_chosen:
        text = f"the job gets none of the project's extras {', '.join(variants)}"
        remedy = "Choose with `extras` or --extra, or set `extras` to []"
        report_once(Notice("extras_not_chosen", text, remedy))
    if is_command:
        job = without_copy(job, start, folder)
        files, variables = command_keys(packages, folder, written)
    else:
        job = _with_imported_module(job, start, folder)
        files, variables = _python_keys(packages, folder)
    keys = _keys_of(packages, job, send)
    keys["files"][:0] = files
    keys["environment"] |= variables | ({PROJECT_CHOICES: " ".join(choices)} if choices else {})
    job, resumed_python = _without_variable(job, PROJECT_PYTHON)
    local_python = ""
    keys["python"] = None
    if job.get("python") is None:
        keys["python"], local_python = python_of(folder, resumed_python)
    if job.get("checkpoint") is not None or job.get("workspace"):  # other jobs can't be resumed
        keys["environment"][FROM_PROJECT] = marks_of(job, keys)
    if local_python:  # it gets no mark, so that a resume keeps it
        keys["environment"][PROJECT_PYTHON] = local_python
    if is_command and job.get("dependencies") is None:
        job["dependencies"] = []  # even without packages, it has an environment
    return with_defaults(job, keys)


def _with_folder(job: dict[str, Any], start: Path) -> dict[str, Any]:
    """Return a container that gets its project's files. It has the packages of its image."""
    job = dict(job)
    written = os.fspath(job.pop("project"))
    folder = (start / os.path.expanduser(written)).resolve()  # noqa: PTH111 - never raises
    return with_defaults(
        without_copy(job, start, folder), {"files": [{"source": written, "target": "."}]}
    )


def _variables_of(job: dict[str, Any]) -> dict[str, Any]:
    """Return a job's own variables. The node refuses a malformed `environment`."""
    return job["environment"] if isinstance(job.get("environment"), dict) else {}


def _without_variable(job: dict[str, Any], name: str) -> tuple[dict[str, Any], str | None]:
    """Return a job without a variable, and the value that it had."""
    variables = dict(_variables_of(job))
    if name not in variables:
        return job, None
    value = str(variables.pop(name))
    return job | {"environment": variables}, value


def _with_imported_module(job: dict[str, Any], start: Path, folder: Path) -> dict[str, Any]:
    """Return a Python job in which src/shop/a.py is the module shop.a."""
    module, code = (start / str(job.get("module"))).resolve(), code_folder(folder)
    if code != folder and not job.get("function"):
        text = "a Python job gets only the contents of src/, as its working directory"
        remedy = (
            "To keep the project's layout, run a command instead: "
            "`jobctl run --project . -- python SCRIPT`"
        )
        report_once(Notice("only_src_sent", text, remedy))
    if module.is_relative_to(code) and not start.resolve().is_relative_to(code):
        return job | {"module": module.relative_to(code).as_posix()}
    return job


def _python_keys(packages: Packages, folder: Path) -> tuple[list[dict[str, str]], dict[str, str]]:
    """Return the entries of `files` and the variables for a Python job's project."""
    for each in () if packages.is_locked else packages.folders:
        if file := file_to_build(each):
            text = (
                f"a Python job may lack dependencies of {each / file}, because its project "
                "isn't built"
            )
            remedy = f"Add them to {_REQUIREMENTS}, or run `uv lock`"
            report_once(Notice("dependency_not_installed", text, remedy))
    about = tables_of(folder).get("project", {})
    folders = dict.fromkeys(map(code_folder, (*packages.folders, folder)))
    files = [{"source": str(each), "target": "."} for each in folders]
    return files, {PROJECT: f"{about.get('name', '')}=={about.get('version', '')}"}


def with_script_lock(job: dict[str, Any], script: Path) -> dict[str, Any]:
    """Return a job with the packages of `uv lock --script`, if its script has a lock file."""
    script = script.absolute()
    if (
        not (lock := script.with_name(f"{script.name}.lock")).is_file()
        or "# /// script" not in job["code"]
    ):
        return job
    if job.get("dependencies") or job.get("project"):
        cause = f"the job has other dependencies, which may conflict with {lock}"
        _refuse_unlocked(cause, "Declare them in the script, and run `uv lock --script`")
        return job
    from jobd.files.projects.locked_packages import locked_packages

    try:
        packages = locked_packages(lock, script)
    except InvalidInput as error:
        _refuse_unlocked(error.message, error.remedy or "Run `uv lock --script` again")
        return job
    keys: dict[str, Any] = {"dependencies": list(packages.requirements)}
    try:
        keys |= _script_keys(packages, job) if packages.requirements else {}
    except InvalidInput as error:
        text = f"the job gets the versions in {lock}, but maybe other builds: {error.message}"
        remedy = "change that if the job needs exactly the locked files"
        report_once(Notice("builds_not_locked", text, remedy))
    return with_defaults(job, keys)


def _script_keys(packages: Packages, job: dict[str, Any]) -> dict[str, Any]:
    """Return the keys that send a script's lock as local files, which are uploaded later."""
    if job.get("cwd") is not None:
        raise InvalidInput("the lock can't be sent to a job with cwd")
    variables, contents = _installer_inputs(packages, job)
    folder = cache_of("script-locks")
    for name, data in contents.items():
        save(folder / name, data)
        if not os.access(folder / name, os.R_OK):
            raise InvalidInput(f"{folder} isn't writable")
    files = [{"source": str(folder / name), "target": name} for name in contents]
    return {"files": files, "environment": variables}


def _refuse_unlocked(cause: str, remedy: str) -> None:
    text = f"the script's locked versions are not used, because {cause}"
    report_once(Refusal("lock_not_used", text, remedy))


def with_defaults(job: dict[str, Any], keys: dict[str, Any]) -> dict[str, Any]:
    """Return a job whose own values extend or replace these. The node refuses malformed values."""
    merged = dict(job)
    if job.get("python") is not None:  # it replaces the project's preference too
        keys, _ = _without_variable(keys, PROJECT_PYTHON)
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


def packages_of(
    folder: Path, choices: tuple[str, ...], *, is_command: bool, may_be_none: bool = False
) -> Packages:
    """Return a project's packages, with the extras and groups among the `choices`."""
    if not folder.is_dir():
        raise InvalidInput(f"the project {folder} is not a folder", remedy="Use `.` for this one.")
    is_listed = (folder / _REQUIREMENTS).is_file()
    if (owner := folder / _PYPROJECT).is_file():
        for root in (
            folder,
            *(() if is_listed else [workspace_root(folder)]),
        ):  # a workspace has one lock
            if (lock := root / "uv.lock").is_file():
                from jobd.files.projects.locked_packages import locked_packages

                return locked_packages(lock, owner, choices, has_default_groups=is_command)
    extras = [each.removeprefix("--extra=") for each in choices if each.startswith("--extra=")]
    is_declared = "project" in tables_of(folder) or file_to_build(folder)
    if len(extras) < len(choices) or (extras and not is_declared):
        raise InvalidInput(
            f"these extras and groups need a uv.lock, but {folder} has none",
            remedy="Run `uv lock` in your project."
            if owner.is_file()
            else f"Declare them in a {_PYPROJECT}, or leave them out.",
        )
    if not (is_listed or is_declared or may_be_none):
        _check_no_other_list(folder, is_command=is_command)
    if is_listed and not (is_command or extras):
        return listed_packages(folder / _REQUIREMENTS)
    if not is_command and not is_listed and file_to_build(folder):
        raise InvalidInput(
            f"{folder} has neither a uv.lock nor a {_REQUIREMENTS}, and a Python job isn't built",
            remedy="Run `uv lock`, or run a command: `jobctl run --project . -- python SCRIPT`.",
        )
    return with_own_packages(folder, extras)


def check_listed_packages(job: dict[str, Any], start: Path) -> None:
    """Refuse a `requirements.txt` that is too long for a job. Only uv could count a lock file."""
    folder = _folder_at(job["project"], start)
    if job.get("type") != "container" and requirements_file(folder) == _REQUIREMENTS:
        _check_count(folder, listed_packages(folder / _REQUIREMENTS))


def _folder_at(written: str, start: Path) -> Path:
    return (start / os.path.expanduser(written)).resolve()  # noqa: PTH111 - never raises


def _check_count(folder: Path, packages: Packages) -> None:
    if (count := len(packages.requirements)) > limits.PYTHON_DEPENDENCIES:
        raise InvalidInput(
            f"{folder / (requirements_file(folder) or '')} needs {count:,} packages, but a job can "
            f"have at most {limits.PYTHON_DEPENDENCIES:,} (PYTHON_DEPENDENCIES)",
            remedy="List only the packages that the job needs, or build an image with --build.",
        )


def _check_other_locks(folder: Path, job: dict[str, Any]) -> None:
    """Refuse the lock file of another tool, unless the job runs that tool itself."""
    command = str([job.get(key) for key in ("shell", "cmd", "args")])
    for name in _OTHER_LOCKS:
        if (folder / name).is_file() and name.removesuffix(".lock") not in command:
            text = f"the job doesn't get the versions in {name}"
            report_once(Refusal("lock_not_used", text, f"export them to {_REQUIREMENTS}"))


def _check_no_other_list(folder: Path, *, is_command: bool) -> None:
    """Object to a project that doesn't list its packages in any way that JobD can read."""
    problem = f"{folder} has no uv.lock, {_REQUIREMENTS}, {_PYPROJECT} or setup.py with packages"
    remedy = f"List the packages that you import in {_REQUIREMENTS}"
    if "poetry" in tables_of(folder).get("tool", {}):
        raise InvalidInput(
            f"only Poetry can read the dependencies in {folder / _PYPROJECT}",
            remedy=f"Move them to its table [project], or run `poetry export -o {_REQUIREMENTS}`.",
        )
    for name, recipe in _OTHER_LISTS.items():
        if (folder / name).is_file():
            raise InvalidInput(problem, remedy=f'{remedy}, or see "{recipe}" in the manual.')
    if not is_command:
        raise InvalidInput(problem, remedy=f"{remedy}, or run `uv lock`.")


def _keys_of(
    packages: Packages, job: dict[str, Any], send: Callable[[str, Path], str]
) -> dict[str, Any]:
    """Return the keys that bring a project's packages to a job."""
    variables, contents = _installer_inputs(packages, job)
    files = []
    if contents:
        with TemporaryDirectory() as temporary:
            for name, data in contents.items():
                Path(temporary, name).write_bytes(data)
            files.append({"set": send(LOCK_LABEL, Path(temporary)), "source": LOCK_LABEL})
    return {"dependencies": list(packages.requirements), "files": files, "environment": variables}


def _installer_inputs(
    packages: Packages, job: dict[str, Any]
) -> tuple[dict[str, str], dict[str, bytes]]:
    """Return the variables for the node's installer, and the contents of the files they name."""
    own = _variables_of(job)
    has_index = not _CHOSEN_INDEX.isdisjoint(own)
    if not has_index and (unsendable := packages.indexes.unsendable()):
        raise InvalidInput(
            f"the index {unsendable[0]} is local or has credentials, so it isn't sent",
            remedy="Set UV_INDEX or UV_FIND_LINKS in the job's `environment`.",
        )
    variables = {} if has_index else packages.indexes.variables()
    if has_index:
        warn_of_own_index(packages, own)
    if "index-strategy" in packages.settings.uv:  # the variable would replace the project's choice
        variables.pop("UV_INDEX_STRATEGY", None)
    if packages.constraints:
        variables["UV_CONSTRAINT"] = INSTALLER_FILES[CONSTRAINTS]
    if packages.has_prereleases:
        variables["UV_PRERELEASE"] = "allow"
    texts = {HASHES: packages.hashes, CONSTRAINTS: packages.constraints}  # too large for a spec
    texts[REQUIREMENTS] = packages.other_lines
    texts[SETTINGS] = settings_text(packages.settings)
    if packages.pylock and not own.get(HASHES):  # a job's own hashes replace those of the lock
        settings = LockSettings(packages.requirements, packages.overrides, has_index)
        texts[PYLOCK] = with_settings(packages.pylock, settings)
    contents = {}
    for variable, text in texts.items():
        if data := text.encode():
            stem, suffix = INSTALLER_FILES[variable].split(".")
            variables[variable] = f".jobd-{stem}-{hashlib.sha256(data).hexdigest()[:32]}.{suffix}"
            contents[variables[variable]] = data
    return variables, contents
