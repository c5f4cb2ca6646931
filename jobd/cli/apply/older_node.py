"""Compare and store a definition on a node of 0.6.0 or earlier, which has a route for each kind.

Such a node can't replace a definition of another kind in one step, so you delete that yourself.
"""

from __future__ import annotations

from typing import Any, Final

from actors.errors import Conflict
from jobd.cli.apply.applied import Applied, operation_on
from jobd.cli.base.client import Client
from jobd.cli.specs.documents import Document, id_of, kind_of, noun_of, values_of
from jobd.client.endpoints import Ops, endpoint_named

# Nodes before 0.8.0 send no codes. These keys of a definition had only one kind of warning.
_CODES_BY_PATH: Final = {
    "$.name": "replaced_work",
    "$.placement.pool": "no_fitting_node",
    "$.resources.gpu": "no_fitting_node",
}


def code_of(warning: dict[str, Any]) -> str:
    """Return the code of a node's warning, or "" if an older node's code is unknown."""
    return str(warning.get("code") or _CODES_BY_PATH.get(warning["path"], ""))


def plan(client: Client, document: Document) -> dict[str, Any]:
    """Return the effect of storing a document, as far as the released routes can tell."""
    stored = client.find(operation_on("get", id_of(document))) or {}
    read = {"spec": values_of(document)}
    if kind_of(document) == "pipeline":
        read = client.call(Ops.validate_pipeline(body=document.text))
    elif kind_of(document) == "job":
        read = client.call(Ops.plan_job(body=document.text))
    before, after = stored.get("spec"), read["spec"]
    if before and noun_of(document) == "schedule":
        before = _with_recurrence(stored, after)
    result = "updated" if stored else "created"
    if before == after and not stored.get("disabled"):
        result = "unchanged"
    return {
        "id": id_of(document),
        "result": result,
        "replaced": [],
        "was_paused": _is_paused(stored),
        "before": before,
        "after": after,
        "warnings": read.get("warnings", []),
    }


def put(client: Client, marks: Applied, document: Document) -> dict[str, Any]:
    """Store and mark a definition, and return the effect."""
    effect, id_ = plan(client, document), id_of(document)
    is_always_rewritten = noun_of(document) in ("trigger", "hook")
    if effect["result"] != "unchanged" or not is_always_rewritten:
        effect["warnings"] = _store(client, marks, document).get("warnings", [])
    stored = client.find(operation_on("get", id_)) or {}
    made, mark = stored.get("created_at"), marks.mark(id_)
    if made and (mark.made == made or marks.adopts or effect["result"] == "created"):
        marks.put(id_, made, document)
    applied_from = {"set": mark.set, "file": mark.file} if mark.made == made else None
    return effect | {"paused": _is_paused(stored), "applied_from": applied_from}


def _store(client: Client, marks: Applied, document: Document) -> Any:
    name, noun = values_of(document)["name"], noun_of(document)
    request = endpoint_named(f"put_{noun}")(name, body=document.text)
    if (kind_of(document), noun) == ("job", "trigger"):  # before 0.6.0, only this route took it
        request = Ops.submit_job(body=document.text)
    try:
        return client.call(request)
    except Conflict as conflict:
        rivals = marks.dropped(name) or marks.dropped()  # it may also have been renamed
        if not rivals:
            raise
        old_noun, _, old_name = min(rivals).partition("/")
        remedy = (
            f"This node is too old to replace a definition. If the spec replaces {old_name}, run "
            f"`jobctl {old_noun} delete {old_name}` and apply again, or upgrade the node."
        )
        raise Conflict(conflict.message, remedy=remedy) from None


def _with_recurrence(schedule: dict[str, Any], wanted: dict[str, Any]) -> dict[str, Any]:
    """Return a schedule's spec in the form of a plan."""
    recurrence, asked = dict(schedule["recurrence"]), wanted["trigger"]["recurrence"]
    if "anchor_ms" not in asked:  # the node has chosen when the interval begins
        recurrence.pop("anchor_ms", None)
    if "paused" in asked:
        recurrence["paused"] = _is_paused(schedule)
    spec = schedule["spec"] | {"trigger": {"recurrence": recurrence}}
    return {key: spec[key] for key in (*wanted, *spec) if key in spec}


def _is_paused(stored: dict[str, Any]) -> bool:
    return stored.get("state") == "paused" or bool(stored.get("paused"))
