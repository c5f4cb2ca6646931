"""Send the spec of a definition to the node, and report the effect.

The node compares, replaces and marks definitions. jobctl only says which ones the files gave up.
"""

from __future__ import annotations

import ast
import warnings
from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from contextlib import suppress
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from actors.errors import Conflict, JobdError
from actors.model.mark import Mark, is_named
from actors.model.notice import Notice
from jobd.api.base.project_header import project_headers
from jobd.cli.apply.applied import Applied, name_of, operation_on
from jobd.cli.apply.leftovers import deleted_row
from jobd.cli.base.client import Client
from jobd.cli.base.deletion import warn_about_referrers
from jobd.cli.base.output import note, note_warnings
from jobd.cli.base.remarks import say_next_run, say_place
from jobd.cli.specs.documents import (
    Document,
    findings,
    id_of,
    kind_of,
    noun_of,
    values_of,
    warn_about,
)
from jobd.client.endpoints import Endpoint, Ops
from jobd.client.operation import Operation

if TYPE_CHECKING:
    from jobd.client.json_views import DefinitionPutJson, PipelineReadJson, PlaceJson, PlanJson


# `apply` is meant to replace the work of a name, and has its own warnings about placement.
_UNWANTED: Final = ("dropped_settings", "no_fitting_node")
_OFFERED: Final = 64  # the ids that fit into the URL of a request


def begin_put(client: Client, marks: Applied, document: Document) -> Future[DefinitionPutJson]:
    """Send a definition ahead of its turn. The node refuses unless there is nothing to write."""
    asked = _request(Ops.put_definition, marks, document, marks.given_up_for(document))
    return client.begin(asked.with_query(if_unchanged=True))


def begin_plan(client: Client, marks: Applied, document: Document) -> Future[DefinitionPutJson]:
    """Ask for a definition's plan ahead of its turn."""
    return client.begin(_request(Ops.plan_definition, marks, document, _offered(marks, document)))


def _if_accepted(begun: Future[DefinitionPutJson] | None) -> DefinitionPutJson | None:
    """After a refusal, the ordinary request makes the change or explains the error."""
    with suppress(JobdError):
        return begun.result() if begun else None
    return None


def apply_definition(
    client: Client,
    marks: Applied,
    document: Document,
    may_prune: Callable[[Sequence[str]], bool],
    begun: Future[DefinitionPutJson] | None,
) -> Iterator[dict[str, Any]]:
    """Store a definition. Yield a row for each one that was pruned for it, and then its own row."""
    name = values_of(document)["name"]
    effect = _if_accepted(begun) or _put(client, marks, document, may_prune)
    note_node_warnings(document, effect["warnings"])
    say_place(effect)
    _note_owner(marks, document, effect)
    for id_ in effect["replaced"]:
        marks.note_deletion(id_)
        if name_of(id_) == name:
            note(f"{document.place}: this replaces {id_}, which is now deleted")
        else:
            warn_about_referrers(client, id_)
            yield deleted_row(id_)
    _note_pause(document, effect)
    if effect["result"] != "unchanged":
        _note_syntax_error(document)
        if _has_schedule(document) and not effect["paused"]:
            say_next_run(client, name)
    yield _row_of(document, effect["result"])


def plan_definition(
    client: Client, marks: Applied, document: Document, begun: Future[DefinitionPutJson] | None
) -> DefinitionPutJson:
    """Return the effect that `apply --prune` would have on a definition."""
    plan = partial(_send, client, Ops.plan_definition, marks, document, _offered(marks, document))
    try:
        effect = _if_accepted(begun) or plan()
    except Conflict as conflict:  # another of the files may be about to resolve it
        remedy = conflict.remedy.replace("\n", " ")
        warn_about(document, Notice("taken_name", conflict.message, remedy))
        try:
            effect = plan(ignores_project=True)
        except Conflict:
            effect = _without_conflict(client, document)
    if kind_of(document) == "pipeline":
        note_node_warnings(document, effect["warnings"])
    return effect


def _without_conflict(client: Client, document: Document) -> DefinitionPutJson:
    """Return the effect that a definition would have if its conflict were resolved."""
    stored = client.find(operation_on("get", id_of(document))) or {}
    read: PipelineReadJson | PlanJson | None = None
    if kind_of(document) == "pipeline":
        read = client.call(Ops.validate_pipeline(body=document.text))
    elif kind_of(document) == "job":
        read = client.call(Ops.plan_job(body=document.text))
    is_paused = stored.get("state") == "paused" or bool(stored.get("paused"))
    return {
        "id": id_of(document),
        "result": "updated" if stored else "created",
        "replaced": [],
        "paused": is_paused,
        "was_paused": is_paused,
        "applied_from": None,
        "before": stored.get("spec"),
        "after": read["spec"] if read else values_of(document),
        "warnings": read.get("warnings", []) if read else [],
    }


def _row_of(document: Document, result: str) -> dict[str, Any]:
    """Return a definition's row in the output. For jobs, the word is `changed`."""
    if result == "updated" and kind_of(document) == "job":
        result = "changed"
    name = values_of(document)["name"]
    return {"result": result, "name": name, "id": id_of(document), "file": document.place}


def note_node_warnings(document: Document, found: list[PlaceJson]) -> None:
    """Print a node's warnings, except for those that the check of the file has printed."""
    if found and kind_of(document) != "pipeline":
        printed = {(each.path, each.notice.code) for each in findings(document)[1]}
        found = [each for each in found if (each["path"], each["code"]) not in printed]
        found = [each for each in found if each["code"] not in _UNWANTED]
    note_warnings(document.file, document.placed_in_file(found))


def _put(
    client: Client, marks: Applied, document: Document, may_prune: Callable[[Sequence[str]], bool]
) -> DefinitionPutJson:
    given_up = marks.given_up_for(document)
    try:
        return _send(client, Ops.put_definition, marks, document, given_up)
    except Conflict:
        # After a rename, the old name still has the webhook's path or the consumer group.
        plan = _send(client, Ops.plan_definition, marks, document, _offered(marks, document))
        holders = [id_ for id_ in plan["replaced"] if name_of(id_) != values_of(document)["name"]]
        if not may_prune(holders):
            raise
    return _send(client, Ops.put_definition, marks, document, [*given_up, *holders])


def _offered(marks: Applied, document: Document) -> list[str]:
    """Return the definitions that a document may replace or prune."""
    others = [id_ for id_ in marks.dropped_ids() if id_.startswith(("trigger/", "pipeline/"))]
    return [*marks.given_up_for(document), *others][:_OFFERED]


def _send(
    client: Client,
    endpoint: Endpoint[DefinitionPutJson],
    marks: Applied,
    document: Document,
    replace: list[str],
    *,
    ignores_project: bool = False,
) -> DefinitionPutJson:
    asked = _request(endpoint, marks, document, replace, ignores_project=ignores_project)
    effect: DefinitionPutJson = client.call(asked)
    return effect


def _request(
    endpoint: Endpoint[DefinitionPutJson],
    marks: Applied,
    document: Document,
    replace: list[str],
    *,
    ignores_project: bool = False,
) -> Operation[DefinitionPutJson]:
    name, owner = values_of(document)["name"], marks.owner_query(document)
    asked = endpoint(name, body=document.text, replace=replace, **owner)
    claim = marks.claim_for(document)._replace(adopts=ignores_project)
    return asked.with_headers(project_headers(claim))


def _note_owner(marks: Applied, document: Document, effect: DefinitionPutJson) -> None:
    """Say so if a definition existed, but didn't come from these files."""
    subject, own_set = f"{document.place}: {effect['id']}", marks.set_for(document)
    is_updated = effect["result"] == "updated"
    if effect["result"] == "created" or marks.refusal:
        return
    if not own_set:
        if is_updated:
            note(f"{subject} already existed and has been replaced")
        return
    mark = Mark(**applied_from) if (applied_from := effect["applied_from"]) else Mark()
    if marks.adopts:
        if mark.set != own_set:
            note(f"{subject} now belongs to these files")
    elif not mark.set:
        note(
            f"{subject} wasn't created by `apply`, so these files only update it",
            "  To let them also replace and prune it, apply them once with --adopt.",
        )
    elif is_updated and not marks.is_from_same_file(document, mark):
        note(f"{subject} was defined by another file and has been replaced")
    elif mark.set != own_set and not is_updated and _is_foreign(marks, document, mark):
        note(f"{subject} belongs to another project; to take it over, add --adopt")


def _is_foreign(marks: Applied, document: Document, mark: Mark) -> bool:
    if is_named(mark.set) and is_named(marks.set_for(document)):
        return True
    return marks.is_of_project(id_of(document), document) is False


def _note_pause(document: Document, effect: DefinitionPutJson) -> None:
    subject = f"{document.place}: {effect['id']}"
    if not effect["paused"]:
        if effect["was_paused"]:
            note(f"{subject} is no longer paused")
    elif _timing(document).get("paused"):
        note(f"{subject} is paused, as its spec says")
    else:
        state = "paused too" if effect["result"] == "created" else "paused"
        note(f"{subject} is {state}; `jobctl resume {name_of(effect['id'])}` resumes it")


def _timing(document: Document) -> dict[str, Any]:
    values = values_of(document)
    timing = values.get("schedule") or values.get("trigger")
    return timing if isinstance(timing, dict) else {}


def _has_schedule(document: Document) -> bool:
    if kind_of(document) != "pipeline":
        return noun_of(document) == "schedule"
    timing = _timing(document)
    is_timed = timing and not timing.keys() & {"event", "webhook"}
    return bool(is_timed or values_of(document).get("schedule"))


def _note_syntax_error(document: Document) -> None:
    """The node checks only JavaScript, because each job may have another version of Python."""
    values = values_of(document)
    if values.get("type") != "python" or not values.get("code"):
        return
    try:
        with warnings.catch_warnings(action="ignore"):
            ast.parse(values["code"])
    except (SyntaxError, ValueError, RecursionError, MemoryError) as error:
        text = f"jobctl's Python can't read the job's code: {error}"
        remedy = "correct the code, unless the job has a newer Python"
        warn_about(document, Notice("syntax_error", text, remedy))
