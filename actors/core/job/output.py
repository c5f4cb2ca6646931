"""Store and read a job's output, which is in a record or in a file on the node that ran the job.

A file that other steps of a run may use is also stored as a blob, under the file's digest. A failed
task's record names the file of a rejected output, for inspection only: it is never an input.

No file is searched for secrets, so an output in a file is *withheld* from readers if its job had
secrets. A run whose step has such an output is `withheld` from then on, and so are the jobs and
sub-runs that it starts afterwards. Their records keep that mark, because the history has no links.
"""

from __future__ import annotations

from collections.abc import Callable, Container
from contextlib import suppress
from typing import Any, Final

import msgspec

from actors import limits
from actors.core.python.tags import FILE
from actors.core.records import content
from actors.core.spec.ignored_codes import refusal_text
from actors.core.store.view import View
from actors.errors import Busy, TooLarge
from actors.model import keys
from actors.model.job import Job, Output
from actors.model.notice import Notice

TRUNCATED_OUTPUT: Final = "truncated_output"
_NAMES_FILE: Final = f'"{FILE}":'.encode()
_ONE_LIST: Final = "to keep them all, write one list, for example with `jq -s`"
SEVERAL_DOCUMENTS: Final = refusal_text(
    TRUNCATED_OUTPUT, "$JOBD_OUTPUT has several JSON documents, but a job has one output", _ONE_LIST
)


def keep_output(view: View, key: str, data: bytes) -> content.Change:
    """Return what has an output in the store that its record is too small for.

    Nothing where it can't be: then it is a file only. The end of an attempt is never refused.
    """
    if data:
        with suppress(Busy, TooLarge):
            return content.hold(view, key, "the output", data, is_under_way=True)[1]
    return content.Change()


def output_notice(view: View, job_id: str, job: Job) -> Notice | None:
    """Return a notice if a job or one of its tasks wrote more JSON than its output has."""
    for task in range(job.tasks):
        if notice := truncation_notice(view, job_id, task):
            return (
                notice._replace(text=f"in task {task}, {notice.text}") if job.tasks > 1 else notice
            )
    return None


def truncation_notice(view: View, job_id: str, task: int) -> Notice | None:
    """Do the same as `output_notice` for one task."""
    entry = view.get(keys.output(job_id, task))
    if entry is None or not entry.record.ignores_json:
        return None
    return Notice(
        TRUNCATED_OUTPUT,
        "the output is only the last line of $JOBD_OUTPUT, although earlier lines are JSON too",
        _ONE_LIST,
    )


class _Mark(msgspec.Struct, forbid_unknown_fields=True):
    commit: Any


def marked_offset(output: bytes) -> Any:
    """Return the offset up to which the output of a stream job commits, or None."""
    with suppress(msgspec.DecodeError, RecursionError):
        found = msgspec.json.decode(output, type=_Mark | str)
        if isinstance(found, str):  # of `output: text`
            found = msgspec.json.decode(found.rpartition("\n")[2], type=_Mark)
        return found.commit
    return None


def let_output_go(view: View, key: str, output: Output, going: Container[str]) -> content.Change:
    """Return what deletes the record of an output, and content that nothing else refers to."""
    held = content.Change()
    if _is_content(view, key, output):
        held = content.release(view, key, output.digest or "", going)
    return content.Change(held.checks, (*held.ops, (key, None)))


def output_of(view: View, job_id: str, task: int) -> Output | None:
    """Return the output of a job, or of a task of its fan-out; None where it gave none."""
    output, job = view.get(keys.output(job_id, task)), view.get(keys.job(job_id))
    if output is None or job is None:
        return None
    entry = view.get(keys.task(job_id, task)) if job.record.tasks > 1 else job
    return None if entry is None or entry.record.state == "failed" else output.record


def text_of_output(view: View, job_id: str, task: int, output: Output) -> bytes | None:
    """Return the JSON text of an output, None where only its node has it, as a file."""
    if output.json is None and _is_content(view, keys.output(job_id, task), output):
        return content.text_of(view, output.digest or "")
    return output.json


def is_withheld(view: View, job_id: str, task: int | None = None) -> bool:
    """Return whether the output of a task, or else of any task, may contain a secret."""
    spec = view.get(keys.spec(job_id))
    if spec is None:
        return False
    if spec.record.withheld or not spec.record.secret_names:
        return spec.record.withheld
    tasks = range(spec.record.tasks) if task is None else (task,)
    outputs = filter(None, (output_of(view, job_id, each) for each in tasks))
    return any(output.json is None or _NAMES_FILE in output.json for output in outputs)


def is_only_a_file(view: View, job_id: str, task: int) -> bool:
    """Return whether a task has an output whose text isn't in the store."""
    entry = view.get(key := keys.output(job_id, task))
    if entry is None or entry.record.json is not None:
        return False
    return not _is_content(view, key, entry.record)


def value_of_output(
    view: View, job_id: str, task: int, decode: Callable[[bytes], Any] = msgspec.json.decode
) -> Any:
    """Return the value of an output, None where a job or task gave none.

    Raises TooLarge for one that is a file only, and what `value_of` of content raises.
    """
    output = output_of(view, job_id, task)
    if output is None:
        return None
    if output.json is not None:
        return decode(output.json)
    if not _is_content(view, keys.output(job_id, task), output):
        why = (
            f"an output that other steps use can be at most {limits.CONTENT_BYTES} bytes "
            "(CONTENT_BYTES)"
        )
        if output.size_bytes <= limits.CONTENT_BYTES:
            why = "the store was too full to hold it (CONTENTS_BYTES)"
        raise TooLarge(f"is {output.size_bytes} bytes and was stored as a file; {why}")
    return content.value_of(view, output.digest or "", decode)


def _is_content(view: View, key: str, output: Output) -> bool:
    return bool(output.digest) and view.get(keys.reference(output.digest or "", key)) is not None
