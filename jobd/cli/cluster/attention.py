"""Show the node's list of what needs attention, for `jobctl status`."""

from __future__ import annotations

from collections.abc import Sequence
from typing import TYPE_CHECKING, Final, NamedTuple

from actors.errors import Forbidden, JobdError, NotFound
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.layout import Column
from jobd.cli.base.output import age, table_lines
from jobd.client.endpoints import Ops
from jobd.client.retry import without_waiting

if TYPE_CHECKING:
    from jobd.client.json_views import AttentionItemJson


_COLUMNS: Final[tuple[Column[AttentionItemJson], ...]] = (
    ("NEEDS ATTENTION", lambda item: f"{item['kind']}/{item['name']}"),
    ("PROBLEM", lambda item: problem_text(item)),
    ("SINCE", lambda item: age(item["since"])),
    ("WORK", lambda item: work_of(item)),
    ("DETAIL", lambda item: item["detail"]),
)


class Attention(NamedTuple):
    """The first problems, the number of all, and remarks about those that are missing."""

    items: Sequence[AttentionItemJson] = ()
    total: int = 0
    remarks: Sequence[str] = ()
    is_known: bool = False


def read_attention(client: Client) -> Attention:
    """Return what needs attention, as far as the node can tell at once."""
    try:
        with without_waiting():
            body = client.call(Ops.list_attention())
    except (Forbidden, NotFound):  # a narrow token, or a node that has yet to be upgraded
        return Attention()
    except JobdError as error:
        return Attention(remarks=[f"The health of your work is unknown: {error.message}"])
    items, remarks = body["items"], []
    total = body.get("total", len(items))
    if total > len(items):
        remarks.append(f"… and {total - len(items)} more")
    if body.get("partial"):
        remarks.append("Some failures may be missing; see `jobctl job list --state failed`.")
    return Attention(items, total, remarks, is_known=True)


def attention_lines(client: Client) -> list[str]:
    """Return a table of what needs attention and an empty line, or nothing if all is well."""
    attention = read_attention(client)
    lines = table_lines(_COLUMNS, attention.items) if attention.items else []
    lines += attention.remarks
    return [*lines, ""] if lines else []


def problem_text(item: AttentionItemJson) -> str:
    """Return an item's problem in a few words."""
    count = f" ({item['failures']} failures)" if item["failures"] > 1 else ""
    return f"{item['problem']}{count}"


def work_of(item: AttentionItemJson) -> str:
    """Return the job or run that shows an item's problem, as `kind/ID`, or ""."""
    if item["work"]:
        return str(item["work"])
    return f"job/{item['id']}" if item["kind"] == "job" else ""
