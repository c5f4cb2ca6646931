"""`jobctl apply`: manage jobs and other objects as files.

A definition is created or updated from its file, and is left as it is if nothing differs.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from contextlib import nullcontext
from functools import partial
from typing import Any, Final

import click

from actors.errors import Conflict
from jobd.cli.apply.applied import Applied, set_of
from jobd.cli.apply.apply_outlook import note_unplaceable
from jobd.cli.apply.definition import apply_definition, begin_put
from jobd.cli.apply.in_turn import in_turn
from jobd.cli.apply.leftovers import (
    cancel_replaced_jobs,
    check_unneeded,
    is_agreed,
    leftovers,
    prune,
)
from jobd.cli.apply.options import pool_option, read_specs, recursive_option, set_option
from jobd.cli.apply.other_clones import clone_notice
from jobd.cli.apply.plain_job import apply_job
from jobd.cli.apply.settling import settled_document
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.output import note, output_option, print_items, print_lines, warn
from jobd.cli.base.session import Session, pass_session
from jobd.cli.local_paths import SpecFilesCommand
from jobd.cli.specs.documents import Document, file_option, in_order, noun_of
from jobd.cli.specs.file_notes import holding_file_notes
from jobd.cli.specs.postponing import postponing

_APPLIED: Final[tuple[Column[Mapping[str, Any]], ...]] = (
    ("RESULT", lambda item: "updated" if item["result"] == "changed" else item["result"]),
    ("NAME", lambda item: item["name"]),
    ("ID", lambda item: item["id"]),
    ("FILE", lambda item: item["file"]),
)
_APPLIED_LAYOUT: Final[Layout[Mapping[str, Any]]] = Layout(
    cells={"ID": cells.short_id()}, drop=("FILE", "NAME")
)


@click.command(cls=SpecFilesCommand)
@file_option
@recursive_option
@pool_option
@click.option(
    "--prune",
    "prunes",
    is_flag=True,
    help="Delete resources that an earlier apply created and that are no longer in the files.",
)
@set_option
@click.option(
    "--adopt",
    "adopts",
    is_flag=True,
    help="Take over the definitions of these names that were created by hand or by another "
    "project, and replace those of another kind.",
)
@click.option("--yes", is_flag=True, help="Prune without asking for confirmation.")
@output_option
@pass_session
def apply(
    session: Session,
    files: tuple[str, ...],
    recursive: bool,
    pool: str | None,
    prunes: bool,
    set_name: str,
    adopts: bool,
    yes: bool,
    form: str,
) -> None:
    """Create or update resources from spec files.

    A spec creates or updates the definition of its name, and replaces a job that still waits for
    its time. A job without a trigger runs once after each edit, whoever applies it. If it fails,
    so does each `apply`, until a retry succeeds or you delete the job. To save a job without
    running it, give it `trigger: manual`. An invalid spec doesn't keep the others from applying.

    A definition belongs to the project that saved it, and other projects need --adopt to change it.
    A project is its named set, or else its Git remote and its path there, or else its folder.

    Resources that these files created but no longer contain are listed. With --prune, they are
    deleted once every spec has been applied. Resources created in any other way are never deleted,
    unless you have adopted them. With -R, this also covers deleted subfolders. Without -R,
    subfolders with specs are listed, and their resources are never pruned. The files of npm and
    TypeScript, such as `package.json`, are skipped. A single file never prunes another file's
    definitions. A definition stays in a named set if you apply its file without --set.

    If `apply` has paused a schedule because of `paused: true`, removing that line resumes it,
    unless somebody has also paused it by hand. Other pauses stay, and are listed. Only a schedule
    that becomes a saved job loses its pause, so that you can start the job.
    """
    if prunes and not (set_name or set_of(files)):
        raise Failure("--prune needs --set NAME when the specs come from stdin", exit_code=USAGE)
    tree = read_specs(files, pool, recursive=recursive)
    documents = in_order(tree.documents)
    marks = Applied(session, tree, set_name, adopts=adopts)
    may_prune = partial(is_agreed, tree, prunes=prunes, yes=yes)
    applied: list[dict[str, Any]] = []  # it is printed even if the rest fails
    if notice := clone_notice(session, tree, marks):
        if prunes:
            raise Conflict(f"nothing was applied: {notice.text}", remedy=notice.remedy)
        warn(notice)
    try:
        begin = partial(_begin_applying, session, marks, may_prune, applied)
        list(in_turn(documents, begin, marks.knows))
        gone = leftovers(session.client, marks)
        if prunes:
            check_unneeded(session.client, gone)
        if may_prune(gone):
            applied.extend(prune(session.client, marks, gone))
        if prunes and marks.refusal:
            raise marks.refusal
    finally:
        _print_applied(form, applied)


def _begin_applying(
    session: Session,
    marks: Applied,
    may_prune: Callable[[Sequence[str]], bool],
    applied: list[dict[str, Any]],
    document: Document,
) -> Callable[[], None]:
    """Begin to send a document. The result applies it, and adds its rows to `applied`."""
    client, rows_before = session.client, len(applied)
    is_known = marks.knows(document)
    with (
        holding_file_notes() as file_notes,
        postponing() if is_known else nullcontext(()) as uploads,
    ):
        settled = settled_document(session, marks, document)
    origin_headers = client.origin_headers
    begun = begin_put(client, marks, settled) if is_known else None

    def finish() -> None:
        for step in uploads:
            step()
        client.origin_headers = origin_headers
        if noun_of(settled) == "job":
            applied.append(apply_job(client, marks, settled))
        else:
            # A change to another definition may have made this one invalid.
            is_current = all(row["result"] == "unchanged" for row in applied[rows_before:])
            answer = begun if is_current else None
            applied.extend(apply_definition(session.current, marks, settled, may_prune, answer))
        result = applied[-1]["result"]
        if result == "created":
            cancel_replaced_jobs(client, marks, settled)
        if result != "unchanged":
            for line in file_notes:
                note(line)
            note_unplaceable(client, settled)

    return finish


def _print_applied(form: str, applied: list[dict[str, Any]]) -> None:
    """Print what was applied; only a job's id doesn't say what it is of."""
    if not applied and form in ("table", "wide"):
        return  # what went wrong is said
    if form == "name":
        print_lines(item["id"] if "/" in item["id"] else f"job/{item['id']}" for item in applied)
    else:
        print_items(form, {"items": applied}, kind="job", columns=_APPLIED, layout=_APPLIED_LAYOUT)
