"""Upload the local files that a spec names, and say what was sent and what was left out."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from pathlib import Path
from typing import Any, Final, NamedTuple

import click

from actors.core.text.sizes import size_text
from jobd.api.base.origin_header import origin_headers
from jobd.cli.base.drawing.words import capitalized, dim
from jobd.cli.base.output import is_attended
from jobd.cli.base.questions import answers_of
from jobd.cli.base.remarks import is_watched
from jobd.cli.base.session import Session
from jobd.cli.base.transfers import transferring
from jobd.cli.specs.file_notes import note_files
from jobd.cli.specs.postponing import after_uploads, is_postponing
from jobd.client.transfers import SetUploads, earlier_jobs
from jobd.client.workspace_runs import Sender, with_all_sets
from jobd.files.doubtful_files import InDoubt
from jobd.files.env_files import with_env_files
from jobd.files.local_paths import has_local_paths
from jobd.files.origin import origin_of, sending_folder, submitted_here
from jobd.files.sizes import files_text
from jobd.files.sources import Prepared, Source, prepare
from jobd.files.transfer import Progress, in_thread
from jobd.files.upload import upload
from jobd.notices import collecting_facts, ignoring, report_once

_COLUMNS: Final = 100
_BACKGROUND_BYTES: Final = 1024 * 1024


class _Upload(NamedTuple):
    prepared: Prepared
    sent_bytes: int
    files: int
    size_bytes: int


def send_files(session: Session, spec: Any, start: Path) -> Any:
    """Return a spec with file sets instead of local paths. Raises Failure.

    In a dry run, the sets are computed but not uploaded.
    """
    if has_local_paths(spec) or ("code" in spec and not session.inherits_code):
        _note_origin(session, sending_folder(spec, start))
    while True:
        try:
            return _with_sets(session, spec, start)
        except InDoubt as doubt:
            if not is_attended():
                raise
            with transferring("files"):
                doubt.settle(_confirm)


def _with_sets(session: Session, spec: Any, start: Path) -> Any:
    uploads: list[_Upload] = []
    with ignoring(spec):
        with transferring("files"), collecting_facts() as facts:
            spec = with_env_files(spec, start, report_once)
            sender = Sender(
                lambda asked: session.client.call(asked),
                partial(_send, session, uploads),
                session.is_dry_run,
                _confirm if is_attended() else None,
                answers_of(session),
                session.before.versions if session.before else {},
            )
            sent = with_all_sets(spec, start, earlier_jobs(sender.call, session.resumed), sender)
        after_uploads(partial(_report, uploads, facts, is_dry_run=session.is_dry_run))
    return sent


def _confirm(question: str) -> bool:
    return click.confirm(capitalized(question), default=None, err=True)


def _note_origin(session: Session, folder: Path) -> None:
    if not session.is_dry_run:
        if folder not in session.origins:  # a sweep sends the same folder many times
            session.origins[folder] = origin_headers(submitted_here(origin_of(folder)))
        session.client.origin_headers = session.origins[folder]


def _send(session: Session, uploads: list[_Upload], source: Source) -> str:
    with transferring(source.written) as progress:
        prepared = prepare(source, progress)
        await_upload = _begin_upload(session, prepared, progress)
    summary = prepared.packed.summary

    def conclude() -> None:
        with transferring(source.written):
            sent_bytes = await_upload()
        if not (source.has_only_folders or source.is_bookkeeping):
            uploads.append(_Upload(prepared, sent_bytes, summary.files, summary.size_bytes))
            for notice in prepared.notices:
                report_once(notice)

    after_uploads(conclude)
    return summary.digest


def _begin_upload(session: Session, prepared: Prepared, progress: Progress) -> Callable[[], int]:
    """Upload a set, and return a function that waits for the number of bytes that were sent."""
    summary, sent_bytes = prepared.packed.summary, 0
    if session.is_dry_run:
        session.unsent_sets[summary.digest] = prepared
    elif session.sent_sets.get(summary.digest) != prepared.times:
        port = SetUploads(session.client.persist)
        # Temporary files are about to be deleted, and large files deserve a line of progress.
        is_light = not prepared.source.is_temporary and summary.size_bytes <= _BACKGROUND_BYTES
        if is_light and is_postponing():
            return in_thread(upload, port, prepared).result
        sent_bytes = upload(port, prepared, progress)
        session.sent_sets[summary.digest] = prepared.times
    return lambda: sent_bytes


def _report(uploads: list[_Upload], facts: list[str], *, is_dry_run: bool) -> None:
    """Print a summary on a terminal, and otherwise a line for each source that has any news."""
    facts = list(dict.fromkeys(facts))
    if uploads and is_watched() and not is_dry_run:
        omissions = [text for sent in uploads for text in sent.prepared.omissions()]
        if parts := [*_outcome(uploads, is_dry_run=False), *facts, *omissions]:
            lines = _fitted(capitalized(parts[0]), parts[1:])
            note_files(*(dim(line, err=True) for line in lines))
        return
    for sent in uploads:
        omitted = sent.prepared.omissions(is_dry_run=is_dry_run)
        if parts := [*_outcome([sent], is_dry_run=is_dry_run), *omitted]:
            first = f"jobctl: {sent.prepared.source.written}: {parts[0]}"
            note_files(first, *(f"  {part}" for part in parts[1:]))
    for fact in facts:
        note_files(f"jobctl: {fact}")


def _fitted(first: str, parts: Sequence[str]) -> list[str]:
    """Add the parts that fit to the first line, and give the others a line each."""
    others = []
    for part in parts:
        if len(longer := f"{first}; {part}") <= _COLUMNS:
            first = longer
        else:
            others.append(capitalized(part))
    return [first, *others]


def _outcome(uploads: list[_Upload], *, is_dry_run: bool) -> Iterator[str]:
    """Yield the number and the size of the sent files, unless the cluster had all those files."""
    files, size_bytes = sum(it.files for it in uploads), sum(it.size_bytes for it in uploads)
    amount = files_text(files, size_bytes)
    sent_bytes = sum(sent.sent_bytes for sent in uploads)
    if is_dry_run:
        yield f"would send {amount}"
    elif not files and any(sent.prepared.packed.summary.files for sent in uploads):
        yield "sent no file"
    elif 0 < sent_bytes < size_bytes:
        yield f"sent {size_text(sent_bytes)} of changes to {amount}"
    elif sent_bytes:
        yield f"sent {amount}"
