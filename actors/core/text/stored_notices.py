"""Read the warnings that releases before 0.8.0 have stored as sentences, without a code.

No other module may parse JobD's own warnings. A new kind of notice needs an entry here only if a
job can get it in a cluster with an older node.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from actors.core.text.unmatched import UNMATCHED
from actors.model.notice import Notice, StoredNotice

_CODES_BY_WORDS: Final = {
    "temporary working directory was deleted": "discarded_files",
    "which its next run has to fetch again": "unkept_cache",
    "wrote none of its artifacts": "unwritten_artifacts",
    "the resume kept the job's own": "unreplaced_files",
    "which didn't end cleanly": "stranded_artifacts",
    "may have written further artifacts": "stranded_artifacts",
    "to the former path of job": "written_to_old_path",
    "so its virtual environment": "moved_environment",
    "tagged after the job was submitted": "moved_tag",
    "the registry has a newer": "outdated_image",
    "no longer had the image of earlier jobs": "replaced_image",
    "only the last line of $JOBD_OUTPUT": "truncated_output",
    "succeeded without writing an output": "empty_output",
    "so it adds nothing to": "missing_value",
    "so it counts as null": "missing_value",
    "` can't compare ": "mismatched_types",
    "but is passed on as it is": "malformed_date",
    "may have missed its own": "missed_event",
    "it skipped ": "missed_event",
    "the function returned before these children": "abandoned_children",
    "got different contents of the dataset": "mixed_datasets",
    "changed only a temporary copy of": "discarded_changes",
    "the pool has deleted the job's folder": "files_left_in_pool",
    "these direct calls run again": "repeated_call",
    "ignored its #! line": "ignored_shebang",
    "a process of the job was killed, because": "process_out_of_memory",
    UNMATCHED: "unmatched_artifacts",
    "symbolic links were not uploaded": "skipped_links",
    "starts a new process, because it uses": "unreused_worker",
    "can't share a GPU worker": "unshared_worker",
    "no environment of the app has": "missing_import",
    "which its environment lacks": "missing_import",
    "the app was deployed from Python": "other_python",
    "on the node, your code declares": "other_app_name",
    "this version is unchecked": "unchecked_version",
    "the unchecked version ": "discarded_deploy",
    "recorded no classes or schedules": "unrestored_definitions",
}
_BEFORE_WARNING: Final = "; warning: "


def stored_notice(stored: StoredNotice, beside: Iterable[Notice] = ()) -> Notice:
    """Return a notice that was stored in either form. Its message stays the same.

    A released field may only repeat one of the notices that are stored `beside` it.
    """
    if not isinstance(stored, str):
        return stored
    if repeated := next((notice for notice in beside if notice.message == stored), None):
        return repeated
    text, _, remedy = stored.partition("; ")
    return Notice(_code_of(stored) or "other", text, remedy)


def message_of(stored: StoredNotice) -> str:
    """Return a stored notice as the released fields of the API have it."""
    return stored if isinstance(stored, str) else stored.message


def notices_in_detail(detail: str) -> list[Notice]:
    """Return the warnings in the `detail` of a job, a step or a run that has succeeded."""
    return [stored_notice(part) for part in _parts(detail) if _code_of(part)]


def without_warnings(detail: str) -> str:
    """Return the rest of such a `detail`, for a screen that lists the notices by themselves."""
    return "; ".join(part for part in _parts(detail) if not _code_of(part))


def _parts(detail: str) -> list[str]:
    """Split a detail into its notes. Only a warning with a remedy contains a semicolon."""
    notes, *warnings = f"; {detail}".split(_BEFORE_WARNING)
    return [*notes.split("; ")[1:], *warnings]


def _code_of(sentence: str) -> str:
    """Return the code of the earliest known words. Later words may belong to a file's name."""
    found = [words for words in _CODES_BY_WORDS if words in sentence]
    return _CODES_BY_WORDS[min(found, key=sentence.index)] if found else ""
