"""Handle the job specs that define schedules and triggers, for `apply` and `diff`."""

from __future__ import annotations

import ast
import warnings
from typing import Any, Final

from jobd.cli.base.client import Client
from jobd.cli.base.output import note, note_warnings
from jobd.cli.specs.documents import Document, findings, id_of, noun_of, values_of
from jobd.client.endpoints import Ops

# `apply` is meant to replace the work of a name, and has its own warnings about placement.
_UNWANTED: Final = ("$.name", "$.placement.pool", "$.resources.gpu")


def apply_definition(client: Client, document: Document) -> dict[str, Any]:
    """Put a schedule or a trigger, print the node's warnings, and return what has changed."""
    values = values_of(document)
    put = _put_schedule if noun_of(document) == "schedule" else _put_trigger
    result, found = put(client, values["name"], document.text)
    printed = {each.message for each in findings(document)[1]} if found else ()
    new = [each for each in found if each["message"] not in printed]
    wanted = [each for each in new if each["path"] not in _UNWANTED]
    note_warnings(document.file, document.placed_in_file(wanted))
    if result != "unchanged" and values["type"] == "python" and values.get("code"):
        _note_syntax_error(document, values["code"])
    return {"file": document.place, "result": result, "name": values["name"], "id": id_of(document)}


def _put_schedule(client: Client, name: str, text: bytes) -> tuple[str, list[dict[str, Any]]]:
    before = client.find(Ops.get_schedule(name))
    after = client.call(Ops.put_schedule(name, body=text))
    same = before is not None and _defined(before) == _defined(after)
    result = "created" if before is None else "unchanged" if same else "changed"
    return result, after.get("warnings", [])


def _put_trigger(client: Client, name: str, text: bytes) -> tuple[str, list[dict[str, Any]]]:
    before = client.find(Ops.get_trigger(name))
    planned = client.call(Ops.plan_job(body=text))
    if before is not None and before.get("spec") == planned["spec"]:
        return "unchanged", []
    found = client.call(Ops.submit_job(body=text)).get("warnings", [])
    return "created" if before is None else "changed", found


def _note_syntax_error(document: Document, code: str) -> None:
    """The node checks only JavaScript, because each job may have another version of Python."""
    try:
        with warnings.catch_warnings(action="ignore"):
            ast.parse(code)
    except (SyntaxError, ValueError, RecursionError, MemoryError) as error:
        note(f"{document.place}: warning: jobctl's Python can't read the job's code: {error}")


def schedule_spec(client: Client, wanted: dict[str, Any]) -> tuple[str, dict[str, Any] | None]:
    """Return what the node has of a schedule, by name and in the form of a plan's spec."""
    known = client.find(Ops.get_schedule(wanted["name"]))
    if known is None:
        return f"no schedule {wanted['name']}", None
    recurrence = dict(known["recurrence"])
    if "anchor_ms" not in wanted["trigger"]["recurrence"]:
        recurrence.pop("anchor_ms", None)  # the node's own, of when the interval began
    spec = known["spec"] | {"trigger": {"recurrence": recurrence}}
    ordered = {key: spec.pop(key) for key in wanted if key in spec}
    return f"schedule/{wanted['name']}", ordered | spec


def _defined(detail: dict[str, Any]) -> tuple[Any, ...]:
    return detail["spec"], detail["recurrence"], detail["state"]
