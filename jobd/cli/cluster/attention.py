"""Show the node's list of what needs attention, for `jobctl status`."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import suppress
from typing import Any, Final

from actors.errors import Forbidden, JobdError, NotFound
from jobd.cli.base.client import Client
from jobd.cli.base.output import Column, age, table_lines
from jobd.cli.verbs.kinds import DEFINITIONS
from jobd.client.endpoints import Ops, endpoint_named
from jobd.client.flow import all_items
from jobd.client.retry import without_waiting

_COLUMNS: Final[tuple[Column, ...]] = (
    ("NEEDS ATTENTION", lambda item: f"{item['kind']}/{item['name']}"),
    ("PROBLEM", lambda item: _problem(item)),
    ("SINCE", lambda item: age(item["since"])),
    ("WORK", lambda item: item["work"] or _own_work(item)),
    ("DETAIL", lambda item: item["detail"]),
)


def attention_lines(client: Client) -> list[str]:
    """Return a table of what needs attention and an empty line, or nothing if all is well."""
    try:
        with without_waiting():
            body = client.find(Ops.list_attention()) or {"items": list(_of_older_node(client))}
    except Forbidden:  # a narrow token can't read the list
        return []
    except JobdError as error:
        return [f"The health of your work is unknown: {error.message}", ""]
    items = body["items"]
    lines = table_lines(_COLUMNS, items) if items else []
    if more := body.get("total", len(items)) - len(items):
        lines.append(f"… and {more} more")
    if body.get("partial"):
        lines.append("Some failures may be missing; see `jobctl job list --state failed`.")
    return [*lines, ""] if lines else []


def _problem(item: dict[str, Any]) -> str:
    count = f" ({item['failures']} failures)" if item["failures"] > 1 else ""
    return f"{item['problem']}{count}"


def _own_work(item: dict[str, Any]) -> str:
    return f"job/{item['id']}" if item["kind"] == "job" else ""


def _of_older_node(client: Client) -> Iterator[dict[str, Any]]:
    """Yield the definitions that a node without the list reports as unhealthy."""
    for kind in (*DEFINITIONS, "app"):
        with suppress(NotFound):  # it may have no apps either
            for each in client.run(all_items(endpoint_named(f"list_{kind}s")(limit=500))):
                health = each.get("health") or {}
                if detail := health.get("problem") or each.get("disabled"):
                    state = "disabled" if each.get("disabled") else health["state"]
                    shown = {"kind": kind, "name": each["name"], "problem": state, "detail": detail}
                    yield {"since": None, "work": None, "failures": 0} | health | shown
