"""`jobctl apply`, `diff`, `plan` and `validate`: manage jobs and other objects as files.

A definition is created or updated from its file, and is left as it is if nothing differs.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from concurrent.futures import Future
from contextlib import nullcontext, suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, TypeVar

import click

from actors.errors import Conflict, Forbidden, InvalidInput
from actors.model.ids import NAME_RE
from jobd.cli.apply.absent_programs import note_absent_modules, note_absent_scripts
from jobd.cli.apply.applied import Applied, name_of, operation_on, set_of
from jobd.cli.apply.apply_outlook import note_unplaceable
from jobd.cli.apply.definition import (
    apply_definition,
    begin_plan,
    begin_put,
    plan_definition,
)
from jobd.cli.apply.in_turn import in_turn
from jobd.cli.apply.leftovers import (
    cancel_replaced_jobs,
    check_unneeded,
    is_agreed,
    leftovers,
    prune,
    without_running,
)
from jobd.cli.apply.other_clones import clone_notice
from jobd.cli.apply.plain_job import apply_job, mark_id, plan_job
from jobd.cli.apply.spec_tree import SpecTree, read_tree, recursive_option
from jobd.cli.base.client import Client
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.display import coloured, is_screen
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.failure import INVALID_SPEC, USAGE, Failure
from jobd.cli.base.output import (
    because,
    items_of,
    note,
    output_option,
    print_items,
    print_lines,
    print_prose,
    warn,
)
from jobd.cli.base.remarks import say_outcome
from jobd.cli.base.session import Session, pass_session
from jobd.cli.local_paths import SpecFilesCommand
from jobd.cli.specs.documents import (
    Document,
    check,
    file_option,
    id_of,
    in_order,
    kind_of,
    noun_of,
    values_of,
)
from jobd.cli.specs.file_notes import holding_file_notes
from jobd.cli.specs.postponing import postponing
from jobd.cli.specs.working_directory import settle_document
from jobd.client.endpoints import Ops
from jobd.files.local_paths import has_project, jobs_in

if TYPE_CHECKING:
    from jobd.client.json_views import DefinitionPutJson


T = TypeVar("T")
DIFFERENT: Final = 1
_APPLIED: Final[tuple[Column[Mapping[str, Any]], ...]] = (
    ("RESULT", lambda item: "updated" if item["result"] == "changed" else item["result"]),
    ("NAME", lambda item: item["name"]),
    ("ID", lambda item: item["id"]),
    ("FILE", lambda item: item["file"]),
)
_APPLIED_LAYOUT: Final[Layout[Mapping[str, Any]]] = Layout(
    cells={"ID": cells.short_id()}, drop=("FILE", "NAME")
)


def _set_name(_: click.Context, __: click.Parameter, value: str | None) -> str:
    if value and not NAME_RE.fullmatch(value):
        raise click.BadParameter("use a name of up to 63 characters from a-z, 0-9, `.`, `_`, `-`")
    return value or ""


_set_option: Final = click.option(
    "--set",
    "set_name",
    metavar="NAME",
    callback=_set_name,
    help="A name that identifies this set of files even if their paths change.  [default: their "
    "folder]",
)

_pool_option: Final = click.option(
    "--pool",
    metavar="NAME",
    help="Run the jobs and steps in this pool.",
)


def _read(files: Sequence[str], pool: str | None, *, recursive: bool) -> SpecTree:
    tree = read_tree(files, recursive=recursive)
    if not pool:
        return tree
    from jobd.cli.specs.overrides import in_pool

    return tree._replace(documents=[in_pool(document, pool) for document in tree.documents])


@click.command(cls=SpecFilesCommand)
@file_option
@recursive_option
@_pool_option
@click.option(
    "--prune",
    "prunes",
    is_flag=True,
    help="Delete resources that an earlier apply created and that are no longer in the files.",
)
@_set_option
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
    tree = _read(files, pool, recursive=recursive)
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
        settled = _settled(session, marks, document)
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


@click.command(cls=SpecFilesCommand)
@file_option
@recursive_option
def validate(files: tuple[str, ...], recursive: bool) -> None:
    """Check spec files without contacting a node.

    Each problem is printed with its location. If there are any, the exit code is 78.
    """
    documents = read_tree(files, recursive=recursive).documents
    check(documents)
    for document in documents:
        note_absent_scripts(document)
        note_absent_modules(document)
        _check_projects(document)
    say_outcome(f"{len(documents)} spec{'s are' if len(documents) > 1 else ' is'} valid")


def _check_projects(document: Document) -> None:
    for job in filter(has_project, jobs_in(values_of(document))):
        from jobd.files.projects.project import check_listed_packages

        try:
            check_listed_packages(job, document.folder)
        except InvalidInput as error:
            message = f"{document.place}: {error.message}"
            raise Failure(message, remedy=error.remedy, exit_code=INVALID_SPEC) from None


@click.command(cls=SpecFilesCommand)
@file_option
@recursive_option
@_pool_option
@_set_option
@pass_session
def diff(
    session: Session, files: tuple[str, ...], recursive: bool, pool: str | None, set_name: str
) -> None:
    """Compare spec files with the jobs and pipelines in the cluster.

    Each spec is compared with the definition or the newest job of the same name. The output is a
    unified diff of the normalized specs, and a list of the sent files that have changed. The exit
    code is 1 if anything differs. Resources that the files no longer contain are named on stderr.
    """
    session.is_dry_run, differ = True, False
    tree = _read(files, pool, recursive=recursive)
    marks = Applied(session, tree, set_name)
    if notice := clone_notice(session, tree, marks):
        warn(notice)
    for lines in _previews(session, marks, tree, _diff, is_diff=True):
        print_lines(lines)
        differ = differ or bool(lines)
    for id_ in leftovers(session.client, marks):
        note(f"{id_} is no longer in the files")
    if differ:
        raise SystemExit(DIFFERENT)


@click.command(cls=SpecFilesCommand)
@file_option
@recursive_option
@_pool_option
@output_option
@pass_session
def plan(
    session: Session, files: tuple[str, ...], recursive: bool, pool: str | None, form: str
) -> None:
    """Preview how jobs and pipelines would run.

    Nothing is submitted. For each spec, you see the initial state, the reasons for a wait, and
    which requirements each node fails to meet. A pipe or `-o yaml` also gets the normalized spec.
    """
    session.is_dry_run = True
    tree = _read(files, pool, recursive=recursive)
    marks = Applied(session, tree)
    plans = _previews(session, marks, tree, _plan, is_diff=False)
    if form == "table":
        for item, noun in plans:
            print_prose(form, _plan_lines(item, noun))
            if not is_screen():  # YAML can't be wrapped, and would bury the verdicts
                print_lines(f"    {line}" for line in _yaml(item["spec"]))
        return
    named = [{"name": item["spec"]["name"], **item} for item, _ in plans]
    print_items(form, {"items": named}, kind="job", columns=_PLANNED, key="name")


_PLANNED: Final[tuple[Column[Mapping[str, Any]], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("STATE", lambda item: item["state"]),
    ("FITS", lambda item: "yes" if item["fits"] else "no"),
    ("WHY", lambda item: item["reasons"][0]["message"]),
    ("FILE", lambda item: item["file"]),
)


def _previews(
    session: Session,
    marks: Applied,
    tree: SpecTree,
    preview: Callable[[Session, Applied, Document, Future[DefinitionPutJson] | None], T],
    *,
    is_diff: bool,
) -> Iterator[T]:
    """Yield the preview of each document. A diff names the files that matter, without notes."""

    def has_plan(document: Document) -> bool:
        """`plan` shows a scheduled job as its next job."""
        return (noun_of if is_diff else kind_of)(document) != "job"

    def begin(document: Document) -> Callable[[], T]:
        with holding_file_notes() if is_diff else nullcontext():
            settled = _settled(session, marks, document)
        begun = begin_plan(session.client, marks, settled) if has_plan(settled) else None
        return partial(preview, session, marks, settled, begun)

    return in_turn(tree.documents, begin, has_plan)


def _settled(session: Session, marks: Applied, document: Document) -> Document:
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


def _plan(
    session: Session, marks: Applied, document: Document, begun: Future[DefinitionPutJson] | None
) -> tuple[dict[str, Any], str]:
    return _planned(session.client, marks, document, begun), noun_of(document)


def _planned(
    client: Client, marks: Applied, document: Document, begun: Future[DefinitionPutJson] | None
) -> dict[str, Any]:
    """Return the plan of a job, or the effect of another kind of spec in the same form."""
    kind = kind_of(document)
    if kind == "job":
        return {"file": document.place, **client.call(Ops.plan_job(body=document.text))}
    effect = plan_definition(client, marks, document, begun)
    spec = effect["after"]
    if kind == "pipeline":
        steps = len(spec["jobs"]) + len(spec.get("finally", ()))
        warnings = [warning for warning in effect["warnings"] if not warning.get("ignored")]
        message = f"{steps} steps, {len(warnings)} warnings"
    else:
        message = f"on {spec.get('on') or spec.get('event') or spec.get('webhook') or 'health'}"
    return {
        "file": document.place,
        "kind": kind,
        "spec": spec,
        "state": effect["result"],
        "fits": True,
        "reasons": [{"code": kind, "message": message}],
        "nodes": [],
    }


def _diff(
    session: Session, marks: Applied, document: Document, begun: Future[DefinitionPutJson] | None
) -> list[str]:
    from jobd.cli.apply.changed_files import ChangedFiles  # it loads the code for files

    old_id, before, after = _versions(session.client, marks, document, begun)
    if before is None:
        return _compared([], after, f"no {noun_of(document)} {after['name']}", document)
    files = ChangedFiles(session)
    lines = _compared(_yaml(files.explained(before, after)), after, old_id, document)
    if files.changes:
        lines.append(f"Files of {old_id} ({document.place}):")
    return lines + [f"  {word}: {path}" for path, word in sorted(files.changes.items())]


def _versions(
    client: Client, marks: Applied, document: Document, begun: Future[DefinitionPutJson] | None
) -> tuple[str, Any, Any]:
    """Return the id of a document's predecessor, its spec or None, and the document's spec."""
    name = values_of(document)["name"]
    if noun_of(document) != "job":
        effect = plan_definition(client, marks, document, begun)
        namesakes = (id_ for id_ in effect["replaced"] if name_of(id_) == name)
        return next(namesakes, effect["id"]), effect["before"], effect["after"]
    planned = plan_job(client, marks, document)
    after = planned["spec"]
    if job_id := planned.get("applied_job"):
        return f"job/{job_id}", after, after
    newest = items_of(client.call(Ops.list_jobs(name=name, limit=1)), "job")
    job = client.find(Ops.get_job(newest[0]["id"])) if newest else None
    if job is None or (job["spec"] == after and "applied_job" in planned):  # it would run again
        return "", None, after
    return f"job/{job['id']}", job["spec"], after


def _compared(old: list[str], spec: Any, before: str, document: Document) -> list[str]:
    import difflib

    lines = difflib.unified_diff(old, _yaml(spec), before, document.place, lineterm="")
    return [coloured(line, _COLOURS.get(line[:1])) for line in lines]


_COLOURS: Final = {"+": "green", "-": "red", "@": "cyan"}


def _plan_lines(item: dict[str, Any], noun: str) -> Iterator[str]:
    spec = item["spec"]
    kind = item.get("kind", "job")
    subject = kind if noun == kind else f"the next job of {noun}"
    yield f"{item['file']}: {subject} {spec['name']} would be {item['state']}"
    for reason in item["reasons"]:
        yield f"  {because(reason)}"
    for node in item["nodes"]:
        lacks = "; ".join(reason["message"] for reason in node["reasons"])
        yield f"  node {node['name']}: {lacks or 'fits'}"


def _yaml(value: Any) -> list[str]:
    import yaml

    return str(yaml.safe_dump(value, sort_keys=False, allow_unicode=True)).splitlines()
