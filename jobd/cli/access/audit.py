"""`jobctl audit`: show the audit trail and verify its integrity."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import click

from jobd.cli.base.complete import NODE
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.details import facts, sections, summary
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.failure import CONFLICT, Failure
from jobd.cli.base.options import cursor_option, limit_option
from jobd.cli.base.output import output_option, print_items, print_one
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.since import SINCE
from jobd.cli.base.whole_lists import read_list
from jobd.cli.cluster.node_names import node_id
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import AuditJson, VerdictJson


_COLUMNS: Final[tuple[Column[AuditJson], ...]] = (
    ("N", lambda item: str(item["n"])),
    ("TIME", lambda item: item["time"]),
    ("ACTOR", lambda item: item["name"] or item["actor"] or "-"),
    ("REMOTE", lambda item: item["remote"]),
    ("OPERATION", lambda item: item["operation"]),
    ("SUBJECT", lambda item: item["subject"]),
    ("OUTCOME", lambda item: _outcome(item)),
)
_WIDE: Final[tuple[Column[AuditJson], ...]] = (
    ("TOKEN", lambda item: item["actor"] or "-"),
    ("DOOR", lambda item: item["door"]),
    ("REQUEST", lambda item: item["request"]),
    ("ARGS", lambda item: item["args"][:12]),
    ("CREATED", lambda item: item["created"]),
)
_LAYOUT: Final[Layout[AuditJson]] = Layout(
    cells={"TIME": cells.when("time", seconds=True)},
    drop=("N", "REMOTE"),
    shorten=("ACTOR", "SUBJECT", "OUTCOME"),
    empty="No records were found.",
)


@click.group(invoke_without_command=True)
@click.option(
    "--actor", metavar="TOKEN", help="Only requests made with the token that has this id or name."
)
@click.option("--operation", help="Only this API operation, such as put_secret.")
@click.option("--denied", is_flag=True, help="Only denied requests.")
@click.option(
    "--since",
    type=SINCE,
    metavar="TIME|DURATION",
    help="Only records since this time, or since this long ago, such as 2h.",
)
@click.option("--node", type=NODE, help="Show the trail of this node. Each node has its own.")
@limit_option
@cursor_option
@output_option
@pass_session
def audit(session: Session, /, denied: bool, node: str | None, form: str, **filters: Any) -> None:
    """Show the audit trail, newest record first.

    The audit trail records every change and every denied request, and who made it.
    """
    if click.get_current_context().invoked_subcommand is not None:
        return
    filters["node"] = None if node is None else node_id(session, node)
    decision = "denied" if denied else None
    body = read_list(session.client, Ops.list_audit(decision=decision, **filters), form)
    columns = [*_COLUMNS, *_WIDE] if form == "wide" else _COLUMNS
    print_items(form, body, kind="audit", columns=columns, key="n", layout=_LAYOUT)


@audit.command()
@click.option("--head", metavar="N:DIGEST", help="The `head` value from an earlier check.")
@output_option
@pass_session
def verify(session: Session, head: str | None, form: str) -> None:
    """Check that no audit record has been changed or deleted.

    Store the `head` value from the output on another machine. If you pass it to a later check with
    --head, that check also detects a trail that was truncated or rewritten.
    """
    body = session.client.call(Ops.verify_audit(head=head))
    print_one(form, body, name=f"audit/{body['head']}", screen=_verdict)
    if not body["whole"]:
        raise Failure(
            f"the audit trail was tampered with: {body['problem']}",
            remedy="Compare it with a backup; `audit/` in the data directory has the files.",
            exit_code=CONFLICT,
        )


def _verdict(body: VerdictJson) -> list[str]:
    state, text = ("ok", "is intact") if body["whole"] else ("failed", "is broken")
    rows = {"Records": f"{body['records']:,}, from number {body['first']}", "Head": body["head"]}
    return sections(summary(state, "The audit trail", text), facts(rows))


def _outcome(item: AuditJson) -> str:
    times = f" x{item['count']}" if item["count"] > 1 else ""
    denied = "denied: " if item["decision"] == "denied" else ""
    return f"{denied}{item['outcome']}{times}"
