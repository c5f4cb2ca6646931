"""`jobctl trigger`: manage the triggers that react to events, webhooks, records and requests."""

from __future__ import annotations

from typing import Any, Final

import click

from jobd.cli.base.complete import TRIGGER
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.health_columns import HEALTH_COLUMNS
from jobd.cli.base.options import follow_option, input_option, wait_option
from jobd.cli.base.output import Column, age, note, output_option, print_one
from jobd.cli.base.resource_commands import ResourceCommands
from jobd.cli.base.session import Session, pass_session
from jobd.cli.pipelines.run_request import run_request
from jobd.cli.pipelines.starting import start
from jobd.cli.specs.documents import Document, as_single_job
from jobd.cli.specs.job_spec import read_spec
from jobd.cli.verbs.verbs import add_verbs
from jobd.client.endpoints import Ops


def _waits_for(item: dict[str, Any]) -> str:
    if serve := item.get("serve"):
        where = f" on {serve['node']}" if serve["node"] else ""
        return f"requests ({serve['state']}{where})"
    if stream := item.get("stream"):
        return f"{stream['topic']} as {stream['group']}{_standstill(stream)}"
    if item["event"] is not None:
        why = f" ({item['waits']})" if item.get("waits") else ""
        return ",".join(item["event"]["types"]) + why
    return f"POST /webhooks/{item['webhook']['path']} ({item['webhook']['scheme']})"


def _standstill(stream: dict[str, Any]) -> str:
    stopped = ", ".join(stream["paused_partitions"])
    why = "paused" if stream["paused"] else f"paused in {stopped}" if stopped else stream["waits"]
    return f" ({why})" if why else ""


def _refused(item: dict[str, Any]) -> str:
    why = item.get("refusal")
    return f"{item['refused']}: {why}" if item["refused"] and why else str(item["refused"])


_TRIGGERS: Final[tuple[Column, ...]] = (
    ("NAME", lambda item: item["name"]),
    ("WAITS FOR", _waits_for),
    ("DOES", lambda item: item["starts"] or f"emits {item['emits']}"),
    *HEALTH_COLUMNS,
    ("FIRES", lambda item: str(item["fires"])),
    ("LAST", lambda item: age(item["last_at"])),
    ("REFUSED", _refused),
)


@click.group()
def trigger() -> None:
    """Manage triggers for events, webhooks, streams and servers.

    To create a trigger, use `jobctl apply`. A job's spec with a `trigger:` section defines a
    trigger that starts the job.
    """


_common = ResourceCommands(trigger, TRIGGER)
_common.add_put(Ops.put_trigger, lambda _, file: Document(file, 1, read_spec(file)))
_common.add_list(Ops.list_triggers, _TRIGGERS, "List triggers.")
_common.add_delete(Ops.delete_trigger, "Delete a trigger and the job template that belongs to it.")


def show(session: Session, name: str, *, form: str) -> None:
    """Show a trigger."""
    print_one(form, session.client.call(Ops.get_trigger(name)), name=f"trigger/{name}")


@trigger.command("run")
@click.argument("name", type=TRIGGER)
@input_option
@wait_option
@follow_option
@output_option
@pass_session
def run_trigger(
    session: Session, name: str, inputs: tuple[str, ...], wait: bool, follow: bool, form: str
) -> None:
    """Start a trigger's job or pipeline now, and print the id.

    Use --input for the input that an event or a webhook would bring. Alerts report a failure
    as they do for an event.
    """
    client = session.client
    found = client.call(Ops.get_trigger(name))
    kind, _, target = (found["starts"] or "").partition("/")
    if kind == "pipeline":
        start(
            client, "run", run_request(client, target, inputs), wait=wait, follow=follow, form=form
        )
    elif kind and not (found.get("serve") or found.get("stream")):
        source = client.call(Ops.get_trigger_source(name))["source"]
        request = Ops.submit_job(body=as_single_job(source, inputs), trigger=name)
        start(client, "job", request, wait=wait, follow=follow, form=form)
    else:
        raise Failure(
            f"the trigger {name} has no job that can run by itself",
            remedy="Send it a request, or produce a record if it reads a topic.",
            exit_code=USAGE,
        )


@trigger.command("pause")
@click.argument("name", type=TRIGGER)
@pass_session
def pause_trigger(session: Session, name: str) -> None:
    """Stop a stream trigger or a server from starting new jobs.

    A stream's running jobs continue, and new records wait until you resume the trigger. A server
    rejects new requests, and its job stops once it isn't busy.
    """
    session.client.call(Ops.pause_trigger(name))
    note(f"trigger/{name} paused")


@trigger.command("resume")
@click.argument("name", type=TRIGGER)
@pass_session
def resume_trigger(session: Session, name: str) -> None:
    """Resume a server, or a stream trigger with any paused partitions."""
    session.client.call(Ops.resume_trigger(name))
    note(f"trigger/{name} resumed")


add_verbs(trigger, "trigger")
