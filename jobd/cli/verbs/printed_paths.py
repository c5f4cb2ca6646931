"""Turn the copies in a stored definition back into the paths from which this machine sent them.

The paths are absolute, so that the spec works wherever you save it.
"""

from __future__ import annotations

import json
import posixpath
from contextlib import suppress
from pathlib import Path
from typing import Any, Final

from actors.core.python.variables import FROM_PROJECT
from actors.core.spec.yaml_writer import as_yaml
from actors.errors import InvalidInput, InvalidSpec, TooLarge
from jobd.client.resuming import project_entries, with_project_key, without_script_needs
from jobd.files.local_paths import jobs_in, map_jobs
from jobd.files.module_name import name_in_job
from jobd.files.projects.project import LOCK_LABEL, top_of
from jobd.files.sendings import Sending, Sendings
from jobd.files.sizes import some_of
from jobd.files.spec_values import read_spec_values
from jobd.files.stored_copies import Copy, build_copy, code_copy, copies_in, entry_copy

_COMMENT: Final = "# This spec has stored copies, which don't follow your edits, of: "


def with_paths(text: str, name: str) -> str:
    """Return a definition's text with paths instead of copies. A comment names the other copies."""
    try:
        stored = read_spec_values(text.encode())
    except (InvalidSpec, TooLarge):  # a newer node's
        return text
    sendings = Sendings(name)
    spec = map_jobs(stored, lambda job: _with_paths(job, sendings))
    if spec != stored:
        text = as_yaml([spec])
    labels = {copy.label for job in jobs_in(spec) for copy in copies_in(job)}
    if not labels or text.startswith(_COMMENT):
        return text
    return f"{_COMMENT}{json.dumps(some_of(labels))[1:-1]}\n{text}"


def _with_paths(job: dict[str, Any], sendings: Sendings) -> dict[str, Any]:
    job = _with_large_script(_with_project(job, sendings), sendings)
    if (copy := build_copy(job)) and (sending := sendings.of(copy)):
        build = {key: value for key, value in job["build"].items() if key != "set"}
        job = job | {"build": build | {"context": sending.path}}
    if job.get("files"):
        job = job | {"files": [_entry_with_path(entry, sendings) for entry in job["files"]]}
    return _with_wasm_module(_with_module(job, sendings))


def _with_module(job: dict[str, Any], sendings: Sendings) -> dict[str, Any]:
    """Replace a module's stored code by its path.

    The code stays if that path would rename the module, or would add a lock file's pins again.
    """
    if not (copy := code_copy(job)) or not (sending := sendings.of(copy)):
        return job
    file = Path(sending.path)
    if name_in_job(job, file, Path()) != copy.label or Path(f"{file}.lock").exists():
        return job
    own = without_script_needs(job) if job.get("type") == "python" else job
    dropped = {"code", "modules", *(key for key in ("dependencies", "python") if not own.get(key))}
    return {key: value for key, value in own.items() if key not in dropped} | {"module": str(file)}


def _with_large_script(job: dict[str, Any], sendings: Sendings) -> dict[str, Any]:
    """Replace the file set that holds a large script by the script's path."""
    for entry in job.get("files") or ():
        if (copy := entry_copy(entry)) and (sent := sendings.of(copy)) and sent.is_large_script:
            others = [other for other in job["files"] if other is not entry]
            kept = {key: value for key, value in job.items() if key not in ("files", "modules")}
            return kept | {"module": sent.path} | ({"files": others} if others else {})
    return job


def _with_wasm_module(job: dict[str, Any]) -> dict[str, Any]:
    match job:
        case {"type": "wasm", "module": str(module), "files": [first, *others]}:
            path = first if isinstance(first, str) else ""
            if Path(path).name == module:
                without_files = {key: value for key, value in job.items() if key != "files"}
                return without_files | {"module": path} | ({"files": others} if others else {})
    return job


def _with_project(job: dict[str, Any], sendings: Sendings) -> dict[str, Any]:
    """A command's project is its first entry, whereas a Python job gets its dependencies first."""
    entries = filter(None, map(entry_copy, project_entries(job)))
    code = [copy for copy in entries if copy.label != LOCK_LABEL]
    candidates = code[:1] if job.get("type") == "command" else code[::-1]
    copy = max(candidates, key=lambda each: bool(sendings.marks_of(each)), default=None)
    if not copy or not (sending := sendings.of(copy)):
        return job
    path = Path(sending.path)
    project = sending.project or str(path if job["type"] == "command" else top_of(path))
    variables = {FROM_PROJECT: sendings.marks_of(copy)} | job["environment"]
    with suppress(InvalidInput):  # without marks, the project has to be read
        return with_project_key(job | {"environment": variables}, project)
    return job


def _entry_with_path(entry: Any, sendings: Sendings) -> Any:
    if not (copy := entry_copy(entry)) or not (sending := sendings.of(copy)):
        return entry
    target = posixpath.join(copy.target, sending.name) if sending.name else copy.target or "."
    if target == Path(sending.path).name:
        return sending.path
    return {"source": sending.path, "target": target}


def with_stored_labels(spec: Any, stored: dict[str, Any], name: str) -> Any:
    """Return a sent spec in which the printed paths have their old labels again.

    A label is only a note, but a node would count an absolute path in place of `.` as a change.
    """
    sendings = Sendings(name)
    labels = {
        _place(copy, sending): copy.label
        for job in jobs_in(stored)
        for copy in copies_in(job)
        if (sending := sendings.of(copy))
    }

    def relabelled(holder: Any, key: str, copy: Copy | None) -> Any:
        if copy is None:
            return holder
        return holder | {key: labels.get((copy.key, copy.label, copy.target), copy.label)}

    def change(job: dict[str, Any]) -> dict[str, Any]:
        if copy := build_copy(job):
            job = job | {"build": relabelled(job["build"], "context", copy)}
        if not job.get("files"):
            return job
        return job | {"files": [relabelled(e, "source", entry_copy(e)) for e in job["files"]]}

    return map_jobs(spec, change)


def _place(copy: Copy, sending: Sending) -> tuple[str, str, str]:
    return copy.key, sending.path, copy.target
