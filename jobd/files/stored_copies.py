"""Find the copies of local files in a spec: file sets with a path beside them, and modules."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Literal, NamedTuple

from actors.core.files.listing import digest_of, is_digest
from actors.model.build import DOCKERFILE
from jobd.files.local_paths import jobs_in


class Copy(NamedTuple):
    """The copy under one `key` of a job. `label` is its path as the sender has written it."""

    key: Literal["files", "build", "code"]
    digest: str
    label: str
    target: str = ""  # its folder in the job
    dockerfile: str = ""


def has_copies(spec: Any) -> bool:
    """Return whether a job, or any step of a pipeline, has a copy."""
    return any(copy for job in jobs_in(spec) for copy in copies_in(job))


def copies_in(job: dict[str, Any]) -> Iterator[Copy]:
    """Yield a job's copies, of which the later replace the earlier. A node's form works too."""
    if isinstance(backend := job.get("backend"), dict):
        job = job | backend
    files = job.get("files")
    entries = files if isinstance(files, list | tuple) else ()
    yield from filter(None, (build_copy(job), *map(entry_copy, entries), code_copy(job)))


def entry_copy(entry: Any) -> Copy | None:
    """Return the copy in an entry of `files`. Datasets, artifacts and commits have no path."""
    match entry:
        case {"set": str(digest), "source": str(label)} if label and is_digest(digest):
            return Copy("files", digest, label, str(entry.get("target") or ""))
    return None


def build_copy(job: dict[str, Any]) -> Copy | None:
    """Return the copy of the folder that a job builds."""
    match job:
        case {"build": {"set": str(digest), **build}} if is_digest(digest):
            label, dockerfile = build.get("context") or ".", build.get("dockerfile") or DOCKERFILE
            return Copy("build", digest, str(label), dockerfile=str(dockerfile))
    return None


def code_copy(job: dict[str, Any]) -> Copy | None:
    """Return the copy of a job's module, which includes the modules that it imports."""
    match job:
        case {"code": str(code), "module": str(label)} if code and label:
            imported = job["modules"].items() if isinstance(job.get("modules"), dict) else ()
            sources = ascii((code, sorted(map(ascii, imported))))
            return Copy("code", digest_of(sources.encode()), label)
    return None
