"""Find the local paths in a spec, without loading the code that packs and sends files."""

from __future__ import annotations

import os
from collections.abc import Callable, Mapping
from typing import Any

from actors.core.text.artifact_paths import as_collected
from jobd.files.large_script import large_modules
from jobd.notices import ignoring

_Change = Callable[[str, str | None], object]  # receives a source and its target


def has_local_paths(spec: Any) -> bool:
    """Return whether a spec may name any path of this machine."""
    found: list[object] = []

    def look(job: dict[str, Any]) -> dict[str, Any]:
        found.append(unlisted_module(job) or large_modules(job) or has_project(job))
        found.append(local_build(job) or names_workspace(job) or _names_env_file(job))
        return map_files(job, lambda _written, _target: found.append(True))

    map_jobs(spec, look)
    return any(found)


def has_env_files(spec: Any) -> bool:
    """Return whether a spec names an env file, also in the `defaults` of a pipeline."""
    return any(map(_names_env_file, jobs_in(spec)))


def _names_env_file(job: dict[str, Any]) -> bool:
    defaults = job.get("defaults")
    return bool(env_files_of(job) or (isinstance(defaults, dict) and env_files_of(defaults)))


def env_files_of(job: dict[str, Any]) -> tuple[str, ...]:
    """Return the paths in a job's `env_file`, unless it is malformed."""
    if not (given := job.get("env_file")) or "jobs" in job:
        return ()
    paths = given if isinstance(given, list | tuple) else [given]
    is_valid = all(isinstance(path, str | os.PathLike) for path in paths)
    return tuple(map(os.fspath, paths)) if is_valid else ()


def has_project(job: dict[str, Any]) -> bool:
    """Return whether a job names a local project. That of a container is its workspace."""
    is_path = isinstance(job.get("project"), str | os.PathLike)
    if job.get("type") == "container":
        return is_path and "workspace" in job
    return is_path and job.get("type") in ("command", "python")


def names_workspace(job: dict[str, Any]) -> bool:
    """Return whether a job's `workspace` is a local folder, and not yet an id."""
    return isinstance(job.get("workspace"), str | os.PathLike)


def local_build(job: dict[str, Any]) -> dict[str, Any]:
    """Return the keys of a job's `build` if it names a local folder, or else an empty mapping."""
    build = job.get("build")
    if build is None or job.get("type") != "container":
        return {}
    given = build if isinstance(build, dict) else {"context": build}
    keys: dict[str, Any] = {"context": "."}
    for key, value in given.items():
        if value is not None:
            keys[key] = os.fspath(value) if isinstance(value, os.PathLike) else value
    are_paths = all(isinstance(keys.get(key, ""), str) for key in ("context", "dockerfile"))
    return keys if are_paths and "set" not in keys else {}


def unlisted_module(job: dict[str, Any]) -> str:
    """Return the module of a WebAssembly job, unless an entry of its `files` names that path."""
    module, files = job.get("module"), job.get("files") or ()
    is_path = isinstance(module, str | os.PathLike)
    if job.get("type") != "wasm" or not is_path or not isinstance(files, list | tuple):
        return ""
    module = os.fspath(job["module"])
    sources = [entry.get("source") if isinstance(entry, dict) else entry for entry in files]
    return "" if module in sources else module


def artifact_paths(job: dict[str, Any]) -> list[str]:
    """Return the patterns of a job's artifacts as they arrive, except for those that go to S3."""
    given = job.get("artifacts")
    paths = given.get("paths") if isinstance(given, dict) else given
    if not isinstance(paths, list | tuple):
        return []
    return [as_collected(path) for path in paths if isinstance(path, str)]


def changes_of(job: Mapping[str, Any]) -> dict[str, str]:
    """Return where the changes to a valid spec's relative volumes arrive, by their targets."""
    given = job.get("artifacts")
    changes = given.get("changes", ()) if isinstance(given, dict) else ()
    return {each["path"]: each["to"] for each in changes}


def entries_with(key: str, job: dict[str, Any]) -> list[dict[str, Any]]:
    """Return the entries of a job's `files` that have some text under a key."""
    files = job.get("files")
    if not isinstance(files, list | tuple):
        return []
    return [entry for entry in files if isinstance(entry, dict) and isinstance(entry.get(key), str)]


def jobs_in(spec: Any) -> list[dict[str, Any]]:
    """Return a spec itself, and the jobs or steps in it."""
    jobs = []

    def note(job: dict[str, Any]) -> dict[str, Any]:
        jobs.append(job)
        return job

    map_jobs(spec, note)
    return jobs


def map_sources(spec: Any, change: _Change) -> Any:
    """Return a spec in which each local entry of `files` is changed."""
    return map_jobs(spec, lambda job: map_files(job, change))


def map_jobs(spec: Any, change: Callable[[dict[str, Any]], Any]) -> Any:
    """Return a job, a pipeline, a batch of jobs or a hook with itself and each job changed.

    Anything malformed stays as it is, for the node to refuse. The notices that `change` reports
    are about that job, so its `ignore` applies.
    """
    if not isinstance(spec, dict):
        return spec

    def each(job: Any) -> Any:
        if not isinstance(job, dict):
            return job
        with ignoring(spec), ignoring(job):
            return change(job)

    changed = dict(each(spec))
    for key in ("jobs", "finally"):
        if isinstance(jobs := spec.get(key), dict):
            changed[key] = {name: each(job) for name, job in jobs.items()}
        elif isinstance(jobs, list):
            changed[key] = [each(job) for job in jobs]
    if "job" in spec:
        changed["job"] = each(spec["job"])
    if isinstance(script := spec.get("js"), dict) and "type" not in script:  # a hook implies it
        changed["js"] = each(script | {"type": "js"})
        del changed["js"]["type"]
    return changed


def map_files(job: dict[str, Any], change: _Change) -> dict[str, Any]:
    """Return a job in which each local entry of `files` is changed."""
    if not isinstance(job.get("files"), list | tuple):
        return job
    return job | {"files": [_map_entry(entry, change) for entry in job["files"]]}


def _map_entry(entry: Any, change: _Change) -> Any:
    given = entry if isinstance(entry, dict) else {"source": entry}
    source, target = given.get("source"), given.get("target")
    is_local = isinstance(source, str | os.PathLike) and isinstance(target, str | None)
    if is_local and given.keys() <= {"source", "target"}:
        return change(os.fspath(given["source"]), target)
    return entry
