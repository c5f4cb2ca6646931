"""`jobctl trigger`: manage the triggers that react to events, webhooks, records and requests."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import click

from jobd.cli.base.complete import TRIGGER
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.words import joined, relative, short, state_label
from jobd.cli.base.health_columns import HEALTH_COLUMNS, health_label, readable
from jobd.cli.base.kind_group import KindGroup
from jobd.cli.base.output import age, warning_lines
from jobd.cli.base.resource_commands import ResourceCommands
from jobd.cli.base.session import Session
from jobd.cli.pipelines.start_command import add_start, start_command
from jobd.cli.verbs.definition_screens import print_definition
from jobd.cli.verbs.deleting import add_delete
from jobd.cli.verbs.pausing import add_pause_and_resume
from jobd.cli.verbs.verbs import add_verbs
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import StreamJson, TriggerJson


def _waits_for(item: TriggerJson) -> str:
    if serve := item.get("serve"):
        where = f" on {serve['node']}" if serve["node"] else ""
        return f"requests ({serve['state']}{where})"
    if stream := item.get("stream"):
        return f"{stream['topic']} as {stream['group']}{_standstill(stream)}"
    skipped = f"{item['skipped']} skipped" if item.get("skipped") else ""
    notes = ["paused" if item.get("paused") else item.get("waits"), skipped]
    if webhook := item["webhook"]:
        source, notes = f"POST /webhooks/{webhook['path']}", [webhook["scheme"], *notes]
    else:
        source = ",".join(item["event"]["types"]) if item["event"] else ""
    return f"{source} ({', '.join(filter(None, notes))})" if any(notes) else source


def _standstill(stream: StreamJson) -> str:
    stopped = ", ".join(stream["paused_partitions"])
    why = "paused" if stream["paused"] else f"paused in {stopped}" if stopped else stream["waits"]
    return f" ({why})" if why else ""


def _refused(item: TriggerJson) -> str:
    why = item.get("refusal")
    return f"{item['refused']}: {why}" if item["refused"] and why else str(item["refused"])


def _marked_source(item: TriggerJson) -> str:
    """A pause comes first, where no shortening can hide it."""
    return state_label("paused") if item.get("paused") else _waits_for(item)


def _work(item: TriggerJson) -> str:
    return item["starts"] or f"emits {item['emits']}"


def _other_work(item: TriggerJson) -> str:
    return "" if item["starts"] == f"job/{item['name']}" else _work(item)


_TRIGGERS: Final[tuple[Column[TriggerJson], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("WAITS FOR", _waits_for),
    ("DOES", _work),
    *HEALTH_COLUMNS,
    ("FIRES", lambda item: str(item["fires"])),
    ("LAST", lambda item: age(item["last_at"])),
    ("REFUSED", _refused),
)
_LAYOUT: Final[Layout[TriggerJson]] = Layout(
    cells={
        "DOES": _other_work,
        "HEALTH": health_label,
        "LAST": cells.relative("last_at"),
        "REFUSED": lambda item: _refused(item) if item["refused"] else "",
        "WAITS FOR": _marked_source,
    },
    drop=("FIRES", "SUCCEEDED", "DOES", "LAST"),
    shorten=("WAITS FOR", "HEALTH", "REFUSED"),
    empty="There are no saved jobs or triggers.",
    create="jobctl apply -f FILE",
)


@click.group(cls=KindGroup)
def trigger() -> None:
    """Manage saved jobs, and triggers for events, webhooks, streams and servers.

    To create a trigger, use `jobctl apply`. A job's spec with a `trigger:` section defines a
    trigger that starts the job. With `trigger: manual`, it starts only for `jobctl start`.
    """


ResourceCommands(trigger, TRIGGER).add_list(Ops.list_triggers, _TRIGGERS, _LAYOUT, "List triggers.")


def show(session: Session, name: str, *, form: str) -> None:
    """Show a trigger."""
    body = session.client.call(Ops.get_trigger(name))
    shown = readable(form, body)
    if form == "table" and body.get("manual"):  # the API calls it an event
        shown = {**shown, "kind": "manual", "event": None, "manual": None}
    problems = warning_lines(body)
    # The header already has the types of events, so only further details deserve a line.
    is_plain = body.get("manual") or not any(
        map(body.get, ("webhook", "stream", "serve", "waits", "skipped"))
    )
    own_facts = {
        "Waits for": "" if is_plain else _waits_for(body),
        "Last start": joined(short(body["last"]), relative(body["last_at"])),
        "Refused": _refused(body) if body["refused"] else "",
        "Last stop": serve["detail"] if (serve := body.get("serve")) else None,
    }
    print_definition(session.client, form, f"trigger/{name}", shown, own_facts, problems)


start: Final = start_command(
    "start",
    "Start a saved job, a schedule or a pipeline now, and print the id.\n\nA scheduled pipeline "
    "gets the inputs of its schedule. Use --input to supply the data that would normally come "
    "from an event, a webhook or a stream. A failure sends the usual alerts.",
)
add_start(trigger, "run", "Start any saved job or pipeline now, like `jobctl start`.")
add_delete(trigger, "Delete a trigger and the job template that belongs to it.")
add_pause_and_resume(
    trigger,
    "Stop a trigger, a schedule or a pipeline from starting new work, like `jobctl pause`.",
    "Resume a trigger with any paused partitions, a schedule or a pipeline.",
)
add_verbs(trigger, "trigger")
