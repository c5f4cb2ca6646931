"""`jobctl diff` and `plan`: show what `apply` would do, without changing anything."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from concurrent.futures import Future
from contextlib import nullcontext
from functools import partial
from typing import TYPE_CHECKING, Any, Final, TypeVar

import click

from jobd.cli.apply.applied import Applied, name_of
from jobd.cli.apply.definition import begin_plan, plan_definition
from jobd.cli.apply.in_turn import in_turn
from jobd.cli.apply.leftovers import leftovers
from jobd.cli.apply.options import pool_option, read_specs, recursive_option, set_option
from jobd.cli.apply.other_clones import clone_notice
from jobd.cli.apply.plain_job import plan_job
from jobd.cli.apply.settling import settled_document
from jobd.cli.apply.spec_tree import SpecTree
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.display import coloured, is_screen
from jobd.cli.base.drawing.layout import Column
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
from jobd.cli.base.session import Session, pass_session
from jobd.cli.local_paths import SpecFilesCommand
from jobd.cli.specs.documents import Document, file_option, kind_of, noun_of, values_of
from jobd.cli.specs.file_notes import holding_file_notes
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import DefinitionPutJson


T = TypeVar("T")
DIFFERENT: Final = 1


@click.command(cls=SpecFilesCommand)
@file_option
@recursive_option
@pool_option
@set_option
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
    tree = read_specs(files, pool, recursive=recursive)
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
@pool_option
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
    tree = read_specs(files, pool, recursive=recursive)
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
            settled = settled_document(session, marks, document)
        begun = begin_plan(session.client, marks, settled) if has_plan(settled) else None
        return partial(preview, session, marks, settled, begun)

    return in_turn(tree.documents, begin, has_plan)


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
