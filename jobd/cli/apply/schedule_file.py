"""Handle schedule files for `apply` and `diff`."""

from __future__ import annotations

from typing import Any

from jobd.cli.base.client import Client
from jobd.client.endpoints import Ops


def put_schedule(client: Client, name: str, text: bytes) -> dict[str, Any]:
    """Put a schedule; say what that came to."""
    before = client.find(Ops.get_schedule(name))
    after = client.call(Ops.put_schedule(name, body=text))
    same = before is not None and _defined(before) == _defined(after)
    result = "created" if before is None else "unchanged" if same else "changed"
    return {"result": result, "name": name, "id": f"schedule/{name}"}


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
