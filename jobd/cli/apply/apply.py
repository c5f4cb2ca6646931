"""`jobctl apply`, `diff`, `plan` and `validate`: manage jobs and other objects as files.

A definition is created or updated from its file, and is left as it is if nothing differs.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import Any, Final

import click

from actors.errors import InvalidSpec, JobdError
from actors.model.ids import NAME_RE
from jobd.cli.apply.applied import Applied, set_of
from jobd.cli.apply.apply_outlook import note_unplaceable
from jobd.cli.apply.apply_pipeline import apply_pipeline, plan_pipeline, stored_pipeline
from jobd.cli.apply.apply_written import apply_written, plan_written
from jobd.cli.apply.job_definition import apply_definition, schedule_spec
from jobd.cli.apply.leftovers import is_agreed, leftovers, prune, replacing, without_running
from jobd.cli.apply.plain_job import apply_job, mark_id
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.display import coloured
from jobd.cli.base.failure import INVALID_SPEC, USAGE, Failure, of_error, remedy_of
from jobd.cli.base.output import (
    Column,
    because,
    items_of,
    note,
    note_problems,
    output_option,
    print_items,
    print_lines,
)
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.status_line import StatusLine
from jobd.cli.specs.documents import (
    Document,
    check,
    file_option,
    id_of,
    in_order,
    is_valid,
    kind_of,
    noun_of,
    read_documents,
    values_of,
)
from jobd.cli.specs.working_directory import settle_document
from jobd.client.endpoints import Ops, endpoint_named

DIFFERENT: Final = 1
_APPLIED: Final[tuple[Column, ...]] = (
    ("RESULT", lambda item: "updated" if item["result"] == "changed" else item["result"]),
    ("NAME", lambda item: item["name"]),
    ("ID", lambda item: item["id"]),
    ("FILE", lambda item: item["file"]),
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


@click.command()
@file_option
@click.option(
    "--prune",
    "prunes",
    is_flag=True,
    help="Delete resources that an earlier apply created and that are no longer in the files.",
)
@_set_option
@click.option("--yes", is_flag=True, help="Prune without asking for confirmation.")
@output_option
@pass_session
def apply(
    session: Session, files: tuple[str, ...], prunes: bool, set_name: str, yes: bool, form: str
) -> None:
    """Create or update resources from spec files.

    A spec creates or updates the definition of its name, and replaces a job that still waits for
    its time. A job without a trigger runs after each edit, and again if you apply it after a day
    or with another token. To save a job without running it, give it `trigger: manual`.

    If a spec is invalid or rejected, the error is reported with its location and the other specs
    are still applied.

    Resources that these files created but no longer contain are listed. With --prune, they are
    deleted once every spec has been applied. Resources created in any other way are never deleted.
    """
    if prunes and not (set_name or set_of(files)):
        raise Failure("--prune needs --set NAME when the specs come from stdin", exit_code=USAGE)
    documents = in_order(read_documents(files))
    marks = Applied(session, files, documents, set_name)
    may_prune = partial(is_agreed, prunes=prunes, yes=yes)
    applied: list[dict[str, Any]] = []  # it is printed even if the rest fails

    def apply_one(document: Document) -> None:
        settled = _settled(session, marks, document)
        put = partial(_apply, session, marks, settled)
        applied.extend(replacing(session.client, marks, settled, put, may_prune))

    try:
        list(each_of(documents, apply_one))
        if may_prune(gone := leftovers(session.client, marks)):
            applied.extend(prune(session.client, marks, gone))
        if prunes and marks.refusal:
            raise marks.refusal
    finally:
        print_applied(form, applied)


def print_applied(form: str, applied: list[dict[str, Any]]) -> None:
    """Print what was applied; only a job's id doesn't say what it is of."""
    if not applied and form in ("table", "wide"):
        return  # what went wrong is said
    if form == "name":
        print_lines(item["id"] if "/" in item["id"] else f"job/{item['id']}" for item in applied)
    else:
        print_items(form, {"items": applied}, kind="job", columns=_APPLIED)


@click.command()
@file_option
def validate(files: tuple[str, ...]) -> None:
    """Check spec files without contacting a node.

    Each problem is printed with its location. If there are any, the exit code is 78.
    """
    documents = read_documents(files)
    check(documents)
    note(f"{len(documents)} spec{'s are' if len(documents) > 1 else ' is'} valid")


@click.command()
@file_option
@_set_option
@pass_session
def diff(session: Session, files: tuple[str, ...], set_name: str) -> None:
    """Compare spec files with the jobs and pipelines in the cluster.

    Each spec is compared with the pipeline or the newest job of the same name. The output is a
    unified diff of the normalized specs. The exit code is 1 if they differ. Resources that the
    files no longer contain are named on stderr.
    """
    session.is_dry_run, differ = True, False
    client, documents = session.client, read_documents(files)
    marks = Applied(session, files, documents, set_name)
    for lines in each_of(documents, lambda each: _diff(client, _settled(session, marks, each))):
        print_lines(lines)
        differ = differ or bool(lines)
    for id_ in leftovers(client, marks):
        note(f"{id_} is no longer in the files")
    if differ:
        raise SystemExit(DIFFERENT)


@click.command()
@file_option
@output_option
@pass_session
def plan(session: Session, files: tuple[str, ...], form: str) -> None:
    """Preview how jobs and pipelines would run.

    Nothing is submitted. For each spec, you see its initial state, what it would wait for, which
    requirements each node fails to meet, and the normalized spec.
    """
    session.is_dry_run = True
    marks = Applied(session, files, documents := read_documents(files))

    def plan_one(document: Document) -> tuple[dict[str, Any], str]:
        settled = _settled(session, marks, document)
        return _plan(session.client, settled), noun_of(settled)

    plans = each_of(documents, plan_one)
    if form == "table":
        for item, noun in plans:
            print_lines(_plan_lines(item, noun))
        return
    named = [{"name": item["spec"]["name"], **item} for item, _ in plans]
    print_items(form, {"items": named}, kind="job", columns=_PLANNED, key="name")


_PLANNED: Final[tuple[Column, ...]] = (
    ("NAME", lambda item: item["name"]),
    ("STATE", lambda item: item["state"]),
    ("FITS", lambda item: "yes" if item["fits"] else "no"),
    ("WHY", lambda item: item["reasons"][0]["message"]),
    ("FILE", lambda item: item["file"]),
)


def each_of(documents: Sequence[Document], do: Callable[[Document], Any]) -> Iterator[Any]:
    """Yield what is done with each valid document; raise Failure behind the last if any failed.

    What is wrong with the others is told.
    """
    line, codes = StatusLine(), []
    places: dict[str, str] = {}  # of what is kept by its name
    for number, document in enumerate(documents, 1):
        if not is_valid(document, warns=kind_of(document) != "pipeline"):  # the node warns of those
            codes.append(INVALID_SPEC)
            continue
        id_ = id_of(document)
        if not id_.startswith("job/") and places.setdefault(id_, document.place) != document.place:
            note(f"{document.place}: {id_} is also defined in {places[id_]}: rename one of them")
            codes.append(INVALID_SPEC)
            continue
        line.show(f"{number} of {len(documents)}: {document.place}")
        try:
            done = do(document)
        except JobdError as e:
            if not e.status:
                raise
            line.clear()
            if isinstance(e, InvalidSpec):
                note_problems(document.file, (each._asdict() for each in e.problems))
            else:
                note(f"{document.place}: {e.message}")
                if remedy := remedy_of(e):
                    note(f"  {remedy}")
            codes.append(of_error(e))
        else:
            line.clear()
            yield done
    if codes:
        raise Failure(
            f"{len(codes)} of {len(documents)} specs failed",
            remedy="See the errors above.",
            exit_code=codes[0],
        )


def _settled(session: Session, marks: Applied, document: Document) -> Document:
    """Return a document as the node gets it, and record that the files contain it."""
    settled = without_running(marks, settle_document(session, document))
    is_job = noun_of(settled) == "job"
    marks.begin(settled, mark_id(values_of(settled)) if is_job else id_of(settled))
    return settled


def _apply(session: Session, marks: Applied, document: Document) -> dict[str, Any]:
    if noun_of(document) == "job":
        item = apply_job(session.client, marks, document)
    else:
        item = _DEFINES.get(kind_of(document), apply_written)(session.current, document)
        marks.take(item, document)
    if item["result"] != "unchanged":
        note_unplaceable(session.client, document)
    return item


_DEFINES: Final = {"job": apply_definition, "pipeline": apply_pipeline}


def _plan(client: Client, document: Document) -> dict[str, Any]:
    if (kind := kind_of(document)) != "job":
        return (_pipeline_plan if kind == "pipeline" else plan_written)(client, document)
    answer = client.call(Ops.plan_job(body=document.text))
    return {"file": document.place, **answer}


def _pipeline_plan(client: Client, document: Document) -> dict[str, Any]:
    """Return what storing a pipeline would change, in the form of a job's plan."""
    found = plan_pipeline(client, document)
    stored = stored_pipeline(client, found["spec"]["name"])
    state = "created" if stored is None else "updated" if found["differs"] else "unchanged"
    message = f"{found['steps']} steps, {len(found['warnings'])} warnings"
    return {
        "file": document.place,
        "kind": "pipeline",
        "spec": found["spec"],
        "state": state,
        "fits": True,
        "reasons": [{"code": "pipeline", "message": message}],
        "nodes": [],
    }


def _diff(client: Client, document: Document) -> list[str]:
    spec = _plan(client, document)["spec"]
    before, old = _stored(client, noun_of(document), spec)
    return _compared(_yaml(old) if old is not None else [], spec, before, document)


def _stored(client: Client, noun: str, wanted: dict[str, Any]) -> tuple[str, Any]:
    """Return what there is of a name, and its spec in the form of a plan's, None for nothing."""
    name = wanted["name"]
    if noun == "schedule":
        return schedule_spec(client, wanted)
    if noun == "job":
        newest = items_of(client.call(Ops.list_jobs(name=name, limit=1)), "job")
        name = newest[0]["id"] if newest else name
    found = client.find(endpoint_named(f"get_{noun}")(name))
    if found is None:
        return f"no {noun} {wanted['name']}", None
    return f"{noun}/{name}", found["spec"]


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
    yield from (f"    {line}" for line in _yaml(spec))


def _yaml(value: Any) -> list[str]:
    import yaml

    return str(yaml.safe_dump(value, sort_keys=False, allow_unicode=True)).splitlines()
