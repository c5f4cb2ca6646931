"""Apply and plan hooks and triggers, whose specs the node stores as they were written."""

from __future__ import annotations

from typing import Any

from jobd.cli.base.client import Client
from jobd.cli.base.output import note_warnings
from jobd.cli.specs.documents import Document, kind_of, values_of
from jobd.client.endpoints import endpoint_named


def apply_written(client: Client, document: Document) -> dict[str, Any]:
    """Put a document where it differs from what there is, and say what that changed."""
    kind, spec = kind_of(document), values_of(document)
    before = client.find(endpoint_named(f"get_{kind}")(spec["name"]))
    known = before is not None and before.get("spec") == spec and not before.get("disabled")
    if not known:
        put = client.call(endpoint_named(f"put_{kind}")(spec["name"], body=document.text))
        # Warnings with a line are about the file alone, and were printed when it was checked.
        warnings = [each for each in put.get("warnings", ()) if not each["line"]]
        note_warnings(document.file, warnings)
    return {
        "result": "unchanged" if known else "updated" if before is not None else "created",
        "name": spec["name"],
        "id": f"{kind}/{spec['name']}",
        "file": document.place,
    }


def plan_written(client: Client, document: Document) -> dict[str, Any]:
    """Return what storing a document would change, in the form of a job's plan."""
    kind, spec = kind_of(document), values_of(document)
    stored = client.find(endpoint_named(f"get_{kind}")(spec["name"]))
    differs = stored is not None and stored.get("spec") != spec
    waits_for = spec.get("on") or spec.get("event") or spec.get("webhook") or "health"
    return {
        "file": document.place,
        "kind": kind,
        "spec": spec,
        "state": "created" if stored is None else "updated" if differs else "unchanged",
        "fits": True,
        "reasons": [{"code": kind, "message": f"on {waits_for}"}],
        "nodes": [],
    }
