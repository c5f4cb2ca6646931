"""Decide which of your files a run in a workspace doesn't get, and word the notice about them.

The client asks the workspace's node when it submits a run. The node checks whatever is still open
just before the run starts, such as a very large file, or everything if the node was away.
"""

from __future__ import annotations

import json
import shlex
from collections.abc import Callable, Collection, Iterable, Sequence
from typing import Final, Literal, NamedTuple

from actors.core.files.workspace_update import Download
from actors.core.text.named_paths import named_paths
from actors.model.notice import Notice
from actors.model.workspace_files import AskedFile, HeldFile

Entry = str | dict[str, str]  # of a spec's `files`
Line = Callable[..., str]  # returns the user's command line with further flags
_OWN_JOB: Final = "my-files"
_NAMED_IN_LINE: Final = 10  # downloads; beyond that, a line stores their top folders


class Unreceived(NamedTuple):
    """Some of your files, and the entries that would bring them and nothing else.

    Without entries, they are downloads that a job has to store first.
    """

    kind: str  # as in "your download of"
    paths: Collection[str]
    entries: Sequence[Entry]
    detail: str = ""


class OutOfTime(Exception):
    """The `check` of a comparison raises this to get the answers so far."""


def differs_by_stamp(asked: AskedFile, held: HeldFile, size_bytes: int) -> bool | None:
    """Return whether a workspace withholds your file, or None if the contents have to decide."""
    if held.stamp == asked.seen:
        return True
    if asked.seen and held.there != "sent":  # a later run has changed it, so yours merely lags
        return False
    if held.there == "missing" or size_bytes != asked.size_bytes:
        return True
    return None


def fate_of_choice(
    held: HeldFile | None, *, is_sent: bool, is_edit: bool
) -> Literal["settled", "open", "withheld", "absent"]:
    """Decide about a download that the workspace may not have.

    A `withheld` file is named for each run. Once is enough for an `absent` file, because the job
    can't read a wrong version of that. A file `is_edit` if the node doesn't know it as a download.
    """
    if is_sent and is_edit:
        return "settled"
    if held is None:
        return "open"
    if is_sent and held.there != "written":  # so it arrives
        return "settled"
    if held.differs is None:
        return "open"
    if not held.differs:
        return "settled"
    return "absent" if held.there == "missing" else "withheld"


def by_job(downloads: Iterable[Download]) -> list[Unreceived]:
    """Describe the downloads that a run doesn't get."""
    groups: dict[str, list[Download]] = {}
    for download in downloads:
        groups.setdefault(download.job_id, []).append(download)
    return [_of_job(job_id, groups[job_id]) for job_id in sorted(groups)]


def _of_job(job_id: str, downloads: Sequence[Download]) -> Unreceived:
    """The job's other artifacts stay away, because they would replace other files of yours."""
    paths = sorted(download.file.path for download in downloads)
    are_copied = len(paths) <= _NAMED_IN_LINE and all(each.is_artifact for each in downloads)
    entries = [{"job": job_id, "artifact": path} for path in paths] if are_copied else []
    return Unreceived("your download of", paths, entries, f"from job {job_id}" if job_id else "")


def lost_sending(path: str) -> Unreceived:
    """Describe an ignored path that the workspace doesn't have as you last sent it."""
    detail = "the run that sent it never started, or another run has replaced it"
    return Unreceived("your latest version of", [path], [path], detail)


def unreceived_notice(
    groups: Sequence[Unreceived], line: Line | None = None, *, has_flags: bool = True
) -> Notice:
    """Return the one notice about all files that a run doesn't get."""
    named = ", or ".join(map(_described, groups))
    entries = [entry for group in groups for entry in group.entries]
    first_step = ""
    if stranded := [path for group in groups if not group.entries for path in group.paths]:
        first_step = f"store them with `{_storing_line(stranded)}`, and then "
        entries.append({"job": _OWN_JOB})
    remedy = f"to use yours, {first_step}{_adding(entries, line, has_flags=has_flags)}"
    return Notice("workspace_lacks_files", f"this run doesn't get {named}", remedy)


def _described(group: Unreceived) -> str:
    text = f"{group.kind} {named_paths(group.paths)}"
    return f"{text} ({group.detail})" if group.detail else text


def _storing_line(paths: Collection[str]) -> str:
    if len(paths) > _NAMED_IN_LINE:
        paths = {path.partition("/")[0] for path in paths}
    flags = (word for path in sorted(paths) for word in ("--send", path, "--get", path))
    # Artifacts that a job hasn't written would get a warning.
    touch = ("find", *(f"./{path}" for path in sorted(paths)), "-exec", "touch", "-h", "{}", "+")
    return shlex.join(["jobctl", "run", "--name", _OWN_JOB, *flags, "--", *touch])


def _adding(entries: Sequence[Entry], line: Line | None, *, has_flags: bool) -> str:
    flags = _flags_for(entries) if has_flags else None
    if flags is None:
        return f"add {', '.join(dict.fromkeys(map(json.dumps, entries)))} to `files`"
    return f"run `{line(*flags)}`" if line else f"add `{shlex.join(flags)}`"


def _flags_for(entries: Iterable[Entry]) -> list[str] | None:
    """Return None if an entry has a target, which only a spec can give."""
    pairs = {}
    for entry in entries:
        if isinstance(entry, str):
            pairs[entry] = "--send"
        elif "job" in entry:
            pairs[":".join(entry.values())] = "--from-job"
        else:
            return None
    return [word for value, flag in pairs.items() for word in (flag, value)]
