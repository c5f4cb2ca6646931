"""Explain the failure of a step that lacks an artifact of another step."""

from __future__ import annotations

import posixpath
from collections.abc import Iterator
from typing import TYPE_CHECKING

from actors.core.files.patterns import Patterns
from jobd.cli.base.client import Client
from jobd.cli.base.screen_reads import available_items, if_available
from jobd.cli.specs.unsent_files import missed_words
from jobd.client.endpoints import Ops
from jobd.files.local_paths import artifact_paths

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson, RunDetailJson


def missing_artifact_hint(client: Client, run: RunDetailJson, job: JobDetailJson, log: str) -> str:
    """Return the cause and the remedy if a step's log misses another step's artifact, or ""."""
    paths = [posixpath.normpath(word) for word in missed_words(log) if word.strip("./")]
    if not paths or not _takes_files(job):
        return ""
    name = (job["step"] or "").partition("/")[0]
    for source, source_job in _unused_sources(run, job, name):
        if path := _first_artifact(client, source_job, paths):
            entry = f"{{step: {source}}}"
            edit = f"`files: [{entry}]` to {name}"
            if job["spec"].get("files"):  # a step can't have that key twice
                edit = f"`{entry}` to the `files` of {name}"
            return (
                f"{path} is an artifact of the step {source}, but {name} didn't get it. "
                f"Add {edit}, and apply the pipeline again."
            )
    return ""


def _takes_files(job: JobDetailJson) -> bool:
    from actors.core.pipeline_spec.files import without_place  # it loads every job type

    return "files" not in without_place(job["spec"])


def _unused_sources(run: RunDetailJson, job: JobDetailJson, name: str) -> Iterator[tuple[str, str]]:
    """Yield the name and the job of each step whose artifacts a step could take, but doesn't."""
    used = {entry.get("job") for entry in job["spec"].get("files", ())}
    for step in run["graph"]:
        comes_later = step["is_final"] or name in step["needs"]
        if comes_later or step["state"] != "succeeded":
            continue
        if step["job"] and step["job"] not in used:
            yield step["name"], step["job"]


def _first_artifact(client: Client, job_id: str, paths: list[str]) -> str:
    """The patterns come first, because only the job's node can list what they have matched."""
    job = if_available(client, Ops.get_job(job_id))
    patterns = Patterns(artifact_paths(job["spec"]) if job else ())
    for path in filter(patterns.covers, dict.fromkeys(paths)):
        if available_items(client, Ops.list_job_files(job_id, path=path, limit=1)):
            return path
    return ""
