"""The `files` of a pipeline's steps, and the sets that they name."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any

from actors.core.dag.template import refs_in
from actors.core.files.listing import is_digest
from actors.core.files.references import gain
from actors.core.job.files.file_sets import unsent
from actors.core.records.content import Change
from actors.core.spec.problems import format_path
from actors.core.store.view import View
from actors.errors import InvalidSpec, Problem
from actors.model.pipeline import PipelineSpec


def entries_of(job: Mapping[str, Any], key: str) -> Iterator[tuple[int, str]]:
    """Yield the position and the value of each entry of a written job's `files` with this key."""
    files = job.get("files")
    for i, entry in enumerate(files if isinstance(files, list) else ()):
        if isinstance(entry, dict) and isinstance(entry.get(key), str):
            yield i, entry[key]


def _context_set(job: Mapping[str, Any]) -> str:
    build = job.get("build")
    return str(build.get("set") or "") if isinstance(build, dict) else ""


def sets_of(spec: PipelineSpec) -> list[str]:
    """Return the file sets that a definition refers to. A run fills in other sets itself."""
    named = [value for step in spec.steps for _, value in entries_of(step.job, "set")]
    named += [_context_set(step.job) for step in spec.steps]
    return list(dict.fromkeys(filter(is_digest, named)))


def refer_to_sets(view: View, owner: str, spec: PipelineSpec) -> Change:
    """Return the references of the definition at the key `owner` to the sets that were sent.

    Raises InvalidSpec for a path of the client's machine, and NotFound for an unknown set.
    """
    for step in spec.steps:
        place = ("finally" if step.is_final else "jobs", step.name)
        if step.job.get("build") is not None and not _context_set(step.job):
            problem = unsent("the folder of the build")
            raise InvalidSpec([Problem(format_path((*place, "build")), 0, 0, problem)])
        files = step.job.get("files")
        for entry in files if isinstance(files, list) else ():
            path = entry if isinstance(entry, str) else not entry.get("set") and entry.get("source")
            if path and not any(refs_in(path)):
                where = format_path((*place, "files"))
                raise InvalidSpec([Problem(where, 0, 0, unsent(path))])
    return gain(view, owner, sets_of(spec), sent=True)
