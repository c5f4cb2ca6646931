"""Build the spec of a resume from the old job's spec, for both the library and `jobctl`."""

from __future__ import annotations

import os
from collections.abc import Mapping, Sequence
from functools import partial
from pathlib import Path
from typing import Any

from actors.core.files.listing import read_page, read_root
from actors.core.python.local_projects import BUILD_FILES
from actors.core.python.variables import (
    LOCAL_PROJECTS,
    OUTER_PROJECTS,
    PROJECT,
    PROJECT_CHOICES,
    PROJECT_PYTHON,
)
from actors.core.text.unmatched import failed_for_results
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow
from jobd.client.operation import body_of
from jobd.client.sent_again import (
    StrPath,
    absolute,
    is_sent_by,
    sent_paths,
    with_fresh_copies,
    with_sent,
)
from jobd.client.spec_changes import changed
from jobd.files.local_paths import entries_with
from jobd.files.spec_values import read_spec_values


def inherited_spec(job_id: str, keys: Mapping[str, Any]) -> Flow[dict[str, Any]]:
    """Return the spec from which a resume of a job starts, for `with_changes` with these keys."""
    reply = yield Ops.get_job_source(job_id, resume=True)
    spec = dict(read_spec_values(reply["source"].encode()))
    if isinstance(build := spec.get("build"), dict):
        build.pop("no_cache", None)  # or the packages could change under the checkpoint
    paths = [each for each in (*_local_paths(keys), keys.get("project")) if each]
    yield from _name_files(spec.get("files", []), paths)
    if keys.get("artifacts") and failed_for_results((yield Ops.get_job(job_id))):
        spec["artifacts"] = yield from _without_unmatched(job_id, spec["artifacts"])
    return spec


def _without_unmatched(job_id: str, artifacts: Any) -> Flow[dict[str, Any]]:
    """Drop the paths that have failed a job. Its resume names others, which correct them."""
    tasks = (yield Ops.list_results(job_id))["items"]
    unmatched = set.intersection(*(set(task["unmatched"]) for task in tasks)) if tasks else set()
    written = artifacts if isinstance(artifacts, dict) else {"paths": artifacts}
    paths = [
        e for e in written["paths"] if (e if isinstance(e, str) else e["path"]) not in unmatched
    ]
    return written | {"paths": paths}


def files_to_send(spec: Mapping[str, Any], paths: Sequence[StrPath]) -> Flow[list[Any]]:
    """Return the entries of `files` that put local paths where a stored spec has their copies."""
    saved = [dict(entry) for entry in spec.get("files", ())]
    yield from _name_files(saved, paths)
    files = saved
    for path in paths:
        files = with_sent(files, path)
    return [entry for entry in files if entry not in saved]


def _name_files(files: list[Any], paths: Sequence[StrPath]) -> Flow[None]:
    """Add its `name` in the job to the entry of each single file that the paths send again."""
    for entry in files:
        is_file = "set" in entry and absolute(source := entry.get("source", "")).is_file()
        if is_file and any(is_sent_by(source, path) for path in paths):
            entry["name"] = yield from _name_in(entry["set"])


def _name_in(digest: str) -> Flow[str]:
    """Return the name of a set's only file. Its spec no longer shows whether it was renamed."""
    root = read_root(digest, (yield Ops.get_listing_chunk(digest, digest).reading(body_of)))
    if root.summary.files != 1:
        return ""
    page = yield Ops.get_listing_chunk(digest, root.pages[0][0]).reading(body_of)
    return read_page(page)[0].path


def _local_paths(keys: Mapping[str, Any]) -> list[StrPath]:
    return [each for each in keys.get("files") or () if isinstance(each, str | os.PathLike)]


def with_changes(old: dict[str, Any], keys: Mapping[str, Any]) -> dict[str, Any]:
    """Return an inherited spec with these keys, and without the keys that they make stale."""
    if old["type"] == "python" and "code" in keys:
        old = without_script_needs(old)
    if project := resent_project(old, keys):
        from jobd.files.projects.project import code_folder

        old, keys = _without_project(old, project), {**keys, "project": project}
        code = code_folder(Path(project)) if keys.get("type", old["type"]) == "python" else project
        old["files"] = with_fresh_copies(old.get("files", []), code)
    spec = changed(old, keys)
    if sent_paths(old) and spec.get("files"):  # only `with_sent` reads the names
        spec["files"] = [_without_name(each) for each in spec["files"]]
    return spec


def with_project_again(printed: dict[str, Any], project: StrPath) -> dict[str, Any]:
    """Return a spec from `get --spec` in which a project replaces the stored copies of its files.

    Unlike a resume, the new job also takes the project's current version of Python.
    """
    if printed["type"] == "python" and printed.get("code"):  # the node adds those needs again
        printed = without_script_needs(printed)
    spec = with_changes(printed, {"project": project})
    if not _has_project(printed):
        return spec
    return changed(spec, {"environment": {PROJECT_PYTHON: None}})


def with_project_key(stored: dict[str, Any], project: str) -> dict[str, Any]:
    """Return a stored spec with `project` in place of its pins, variables and files."""
    spec = changed(_without_project(stored, project), {"environment": {PROJECT_PYTHON: None}})
    empty = {key for key in ("dependencies", "environment", "files", "python") if not spec[key]}
    return {key: value for key, value in spec.items() if key not in empty} | {"project": project}


def _without_name(entry: Any) -> Any:
    return {k: v for k, v in entry.items() if k != "name"} if isinstance(entry, dict) else entry


def resent_project(old: dict[str, Any], keys: Mapping[str, Any]) -> StrPath | None:
    """Return the project to read again: that of `keys`, or the old one if they send its lists."""
    if "project" not in keys and (folder := _container_folder(old)):
        if _context_of(keys) and _context_of(old) == folder["source"]:
            return _context_of(keys)  # or the workspace's old files would hide the new build's
        same = (path for path in _local_paths(keys) if absolute(path) == absolute(folder["source"]))
        return next(same, None)
    if "project" in keys or not _has_project(old):
        return keys.get("project")
    from jobd.files.projects.project import requirements_file, top_of

    paths, sources = _local_paths(keys), [each["source"] for each in project_entries(old)]
    tops = sources[:1] if old["type"] == "command" else [top_of(Path(e)) for e in sources[::-1]]
    if not any(os.path.isdir(top) for top in tops):  # noqa: PTH112 - it came from another machine
        tops = [path for path in paths if absolute(path) == absolute(".")]
    for top in sorted(tops, key=lambda top: absolute(top) not in map(absolute, paths)):
        lists = [Path(top, name) for name in ("requirements.txt", "uv.lock", *BUILD_FILES)]
        if requirements_file(Path(top)) and any(is_sent_by(e, p) for e in lists for p in paths):
            return str(top)
    return None


def _container_folder(spec: dict[str, Any]) -> dict[str, Any] | None:
    """Return the entry of `files` that has the folder of a container's workspace, if any."""
    if spec["type"] != "container" or not spec.get("workspace"):
        return None
    files = (each for each in spec.get("files", ()) if isinstance(each, dict))
    return next((each for each in files if each.keys() == {"set", "source"}), None)


def _context_of(job: Mapping[str, Any]) -> StrPath | None:
    build = job.get("build")
    return build.get("context") if isinstance(build, dict) else build


def without_script_needs(spec: dict[str, Any]) -> dict[str, Any]:
    """Remove the requirements that the node has copied from the script's own block."""
    from actors.core.spec.requirements import script_needs

    needs = script_needs(spec.get("code") or "", spec.get("environment"))
    own = [each for each in spec.get("dependencies", ()) if each not in needs.dependencies]
    python = None if spec.get("python") == needs.python else spec.get("python")
    return spec | {"dependencies": own, "python": python}


def _has_project(spec: dict[str, Any]) -> bool:
    return not {PROJECT, LOCAL_PROJECTS}.isdisjoint(spec.get("environment") or ())


def project_entries(spec: dict[str, Any]) -> list[dict[str, Any]]:
    """Return the entries of `files` for which `project` stood (`files/projects/project.py`)."""
    if not _has_project(spec):
        return []
    from jobd.files.projects.project import LOCK_LABEL

    files = entries_with("set", spec)
    at_top = [each for each in files if "target" not in each and each.get("source")]
    lock = [each for each in at_top if each["source"] == LOCK_LABEL]
    if LOCAL_PROJECTS in spec["environment"]:
        return [*at_top[:1], *filter(_is_outer_project, files), *lock]
    return [*filter(_is_code_folder, at_top), *lock]


def _is_outer_project(entry: Mapping[str, Any]) -> bool:
    return bool(entry.get("target", "").startswith(f"{OUTER_PROJECTS}/"))


def _is_code_folder(entry: Mapping[str, Any]) -> bool:
    """A project's code is sent by its absolute path, which may be that of another machine."""
    return Path(entry["source"]).is_absolute() and not os.path.isfile(entry["source"])  # noqa: PTH113


def _without_project(spec: dict[str, Any], project: StrPath) -> dict[str, Any]:
    """Remove the pins and the code for which `project` stood."""
    from jobd.files.projects.project import packages_of
    from jobd.files.projects.project_marks import own_values

    if folder := _container_folder(spec):
        return spec | {"files": [each for each in spec["files"] if each != folder]}
    if not _has_project(spec):
        return dict(spec)
    entries = project_entries(spec)
    chosen: dict[str, list[str]] = {}
    options = tuple(spec["environment"].get(PROJECT_CHOICES, "").split())
    for option in options:
        kind, _, name = option.removeprefix("--").partition("=")
        chosen.setdefault(f"{kind}s", []).append(name)
    files = [each for each in spec.get("files", ()) if each not in entries]
    kind = {"is_command": spec["type"] == "command", "may_be_none": "workspace" in spec}
    current = partial(packages_of, absolute(project), options, **kind)
    return spec | chosen | own_values(spec, current) | {"files": files}
