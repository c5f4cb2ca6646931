"""Explain the failure of a job that lacks a file which an earlier job has written."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from itertools import islice
from pathlib import Path, PurePath
from typing import TYPE_CHECKING, Any, Final

from actors.core.files.nesting import is_inside
from actors.core.files.patterns import Patterns, names_of
from actors.errors import JobdError
from actors.folders.walking import is_folder
from actors.model.build import DOCKERFILE, DOCKERIGNORE
from jobd.cli.base.client import Client
from jobd.cli.base.ending import Advice, shown_id
from jobd.cli.base.screen_reads import hinted_id
from jobd.cli.jobs.advice.missing_packages import end_of_log
from jobd.cli.jobs.advice.typed_line import TypedLine
from jobd.files.choosing.build_context import BuildChoices, select_context
from jobd.files.choosing.ignore import IgnoreRules
from jobd.files.downloads.received import Received
from jobd.files.downloads.sent_sets import listing_sent_from
from jobd.files.local_paths import artifact_paths
from jobd.files.sizes import some_of

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson


_FLAGS: Final = 3  # for more files, the line names their folders


def unsent_download_advice(client: Client, job: JobDetailJson, typed: TypedLine) -> Advice | None:
    """Return a line with `--from-job` if the end of a job's log names an ignored download."""
    files = job["spec"].get("files", ())
    if not files or job["spec"].get("workspace") or any(entry.get("job") for entry in files):
        return None
    received = Received(Path())
    if not (downloads := list(received)):
        return None
    named = _paths_in(end_of_log(client, job["id"]))
    own_results = Patterns(artifact_paths(job["spec"]))
    named_sources = Patterns(entry["source"] for entry in files if _is_part(entry))
    for path in reversed(downloads):
        if path not in named or own_results.covers(path) or named_sources.covers(path):
            continue
        source_id = received.job_of(path)
        if source_id and IgnoreRules(Path.cwd()).leaves_out(PurePath(path)):
            cause = f"{path} is ignored, so it wasn't sent. It comes from job {shown_id(source_id)}"
            line = typed.with_flags("--from-job", hinted_id(client, source_id))
            return Advice(f"{cause}. Try:", line)
    return None


def omitted_download_advice(client: Client, job: JobDetailJson, typed: TypedLine) -> Advice | None:
    """Return a line with `--send` if a failed build has omitted downloads."""
    build = job["spec"].get("backend", {}).get("build")
    has_folder = job["spec"].get("workspace") or job.get("retry_of")
    if not (build and has_folder) or not (omitted := _omitted_from(build)):
        return None
    named = _paths_in(end_of_log(client, job["id"]))
    wanted = [path for path in omitted if is_inside(named, path)] or omitted
    paths = wanted if len(wanted) <= _FLAGS else sorted({names_of(path)[0] for path in wanted})
    cause = (
        f"The build didn't get your download of {some_of(wanted)}, because the node has that. "
        f"If the build needs it, add a line such as `!{paths[0]}` to {DOCKERIGNORE}, or try:"
    )
    return Advice(cause, typed.with_flags(*(word for path in paths for word in ("--send", path))))


def _omitted_from(build: dict[str, Any]) -> list[str]:
    """Return the downloads that a build of the current folder has left out of its own accord."""
    folder = Path.cwd()
    if (listing := listing_sent_from(build["set"], folder)) is None:
        return []
    lacking = set(Received(folder)).difference(entry.path for entry in listing)
    with suppress(JobdError):
        found = select_context(folder, BuildChoices(build.get("dockerfile", DOCKERFILE))).found
        return [each.path for each in found if each.path in lacking and not is_folder(each.stat)]
    return []


def _is_part(entry: dict[str, Any]) -> bool:
    """Return whether an entry of `files` was sent by its own name, and so despite Git's rules."""
    return bool(PurePath(entry.get("source") or "").parts)


def _paths_in(text: str) -> set[str]:
    """Return the longest ending of each path that exists here. A job may name it from its root."""
    found: set[str] = set()
    for word in set(re.findall(r"[\w./+=@-]+", text)):
        names = names_of(word.rstrip("."))
        endings = ("/".join(names[start:]) for start in range(len(names)))
        found.update(islice(filter(os.path.lexists, endings), 1))
    return found
