"""Turn a document into the form in which `apply`, `diff` and `plan` send it to a node."""

from __future__ import annotations

import json
from contextlib import suppress
from pathlib import Path

from actors.errors import Forbidden
from jobd.cli.apply.absent_programs import note_absent_scripts
from jobd.cli.apply.applied import Applied, operation_on
from jobd.cli.apply.leftovers import without_running
from jobd.cli.apply.plain_job import mark_id
from jobd.cli.base.client import Client
from jobd.cli.base.session import Session
from jobd.cli.specs.documents import Document, id_of, noun_of, values_of
from jobd.cli.specs.working_directory import settle_document
from jobd.files.local_paths import jobs_in


def settled_document(session: Session, marks: Applied, document: Document) -> Document:
    """Return a document as the node gets it, and record that the files contain it."""
    note_absent_scripts(document)
    settled = without_running(session.client, marks, settle_document(session, document))
    is_job = noun_of(settled) == "job"
    if not is_job:
        settled = _with_stored_labels(session.client, settled)
    marks.begin(mark_id(values_of(settled)) if is_job else id_of(settled))
    return settled


def _with_stored_labels(client: Client, document: Document) -> Document:
    """Only a printed spec, which has absolute paths, needs the stored definition."""
    from jobd.files.stored_copies import copies_in  # it loads msgspec

    jobs = jobs_in(values_of(document)) if document.original else ()
    if not any(Path(copy.label).is_absolute() for job in jobs for copy in copies_in(job)):
        return document
    from jobd.cli.verbs.printed_paths import with_stored_labels

    with suppress(Forbidden):
        if stored := client.find(operation_on("get", id_of(document))):
            spec = with_stored_labels(json.loads(document.text), stored["spec"], stored["name"])
            return document._replace(text=json.dumps(spec).encode())
    return document
