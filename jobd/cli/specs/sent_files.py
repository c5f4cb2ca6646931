"""Upload the local files that a spec names, and say what was sent and what was left out."""

from __future__ import annotations

from functools import partial
from pathlib import Path
from typing import Any

from actors.core.text.sizes import size_text
from jobd.api.base.origin_header import origin_headers
from jobd.cli.base.output import warn
from jobd.cli.base.session import Session
from jobd.cli.base.transfers import transferring
from jobd.cli.specs.file_notes import note_files
from jobd.client.ignored_lock import ignored_lock_warning
from jobd.client.transfers import SetUploads, earlier_jobs
from jobd.files.env_files import with_env_files
from jobd.files.local_paths import has_local_paths
from jobd.files.origin import origin_of, sending_folder
from jobd.files.sizes import files_text, some_of
from jobd.files.sources import Prepared, Source, prepare, with_sets
from jobd.files.upload import upload


def send_files(session: Session, spec: Any, start: Path) -> Any:
    """Return a spec with file sets instead of local paths. Raises Failure.

    In a dry run, the sets are computed but not uploaded.
    """
    if has_local_paths(spec) or ("code" in spec and not session.inherits_code):
        _note_origin(session, sending_folder(spec, start))
    with transferring("files"):
        spec = with_env_files(spec, start, warn)
        earlier = earlier_jobs(lambda asked: session.client.call(asked), session.resumed, warn)
        sent = with_sets(spec, start, partial(_send, session), earlier)
    if not session.is_dry_run and (warning := ignored_lock_warning(sent, session.client.call)):
        warn(warning)
    return sent


def _note_origin(session: Session, folder: Path) -> None:
    if not session.is_dry_run:
        if folder not in session.origins:  # a sweep sends the same folder many times
            session.origins[folder] = origin_headers(origin_of(folder))
        session.client.origin_headers = session.origins[folder]


def _send(session: Session, source: Source) -> str:
    with transferring(source.written) as progress:
        prepared = prepare(source, progress)
        if session.is_dry_run:
            done = "would send"
            session.unsent_sets[prepared.packed.summary.digest] = prepared
        else:
            done = _outcome(
                upload(SetUploads(session.client.persist), prepared, progress), prepared
            )
    summary = prepared.packed.summary
    if source.has_only_folders:
        return summary.digest
    note_files(f"jobctl: {source.written}: {done} {files_text(summary.files, summary.size_bytes)}")
    for reason, paths in sorted(prepared.left_out.items()):
        note_files(f"  left out ({reason}): {some_of(paths)}")
    for warning in prepared.warnings:
        warn(warning)
    return summary.digest


def _outcome(sent_bytes: int, prepared: Prepared) -> str:
    if not sent_bytes:
        return "the cluster already has"
    if sent_bytes < prepared.packed.summary.size_bytes:
        return f"sent {size_text(sent_bytes)} of changes to"
    return "sent"
