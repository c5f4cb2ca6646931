"""`jobctl pause` and `resume`, for any definition and in the group of each stored kind."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

import click

from actors.errors import Forbidden
from jobd.cli.base.client import Client
from jobd.cli.base.complete import BY_KIND, DEFINITION
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.kind_group import KindGroup
from jobd.cli.base.remarks import say_changed, say_next_run
from jobd.cli.base.session import Session, pass_session
from jobd.cli.verbs.definitions import check_first_name, in_group, one_definition, split_kind
from jobd.client.definition_names import STARTERS, Definition
from jobd.client.endpoints import Endpoint, Ops

_REQUESTS: Final[dict[str, dict[str, Endpoint[object]]]] = {
    "trigger": {"pause": Ops.pause_trigger, "resume": Ops.resume_trigger},
    "schedule": {"pause": Ops.pause_schedule, "resume": Ops.resume_schedule},
}


def add_pause_and_resume(group: KindGroup, pause_text: str, resume_text: str) -> None:
    """Add `pause` and `resume` to a group."""
    group.add_copy(_command("pause", pause_text, str(group.name)))
    group.add_copy(_command("resume", resume_text, str(group.name)))


def _command(verb: str, text: str, group: str = "") -> click.Command:
    @click.command(verb, help=text)
    @click.argument(
        "names", type=BY_KIND.get(group, DEFINITION), nargs=-1, required=True, metavar="NAME…"
    )
    @pass_session
    def command(session: Session, names: tuple[str, ...]) -> None:
        if not group:
            check_first_name(session.client, verb, names)
        # A wrong name is found before anything has changed.
        definitions = [_affected(session.client, verb, group, name) for name in names]
        for definition in definitions:
            for kind, starter in definition.starters.items():
                session.client.call(_REQUESTS[kind][verb](definition.name))
                say_changed(f"{kind}/{definition.name}", f"{verb}d", _effect(verb, starter))
                if (verb, kind) == ("resume", "schedule"):
                    say_next_run(session.client, definition.name)

    return command


def _affected(client: Client, verb: str, group: str, text: str) -> Definition:
    """Return a definition, or only the schedule or trigger that was named. Raises Failure."""
    kind, name = (group, text) if group else split_kind(text)
    try:
        if group:
            kind, definition = in_group(client, verb, group, name)
        else:
            definition = one_definition(client, verb, text)
    except Forbidden:
        if kind not in STARTERS:
            raise
        return Definition(kind, name, {kind: {}})  # the token may change it without reading it
    if kind in STARTERS:
        return Definition(kind, name, {kind: definition.parts[kind]})
    if definition.starters:
        return definition
    raise Failure(
        f"the pipeline {name} has no schedule or trigger of its own, so it runs only on request",
        remedy=f"Nothing was changed. To stop a run, use `jobctl cancel {name}`. To continue a "
        f"failed run, use `jobctl retry {name}`.",
        exit_code=USAGE,
    )


def _effect(verb: str, starter: Mapping[str, Any]) -> str:
    """Say what happens to the events or requests that arrive during a pause."""
    if not starter.get("kind") or starter.get("stream") or starter.get("serve"):
        return ""
    if verb == "resume":
        skipped = starter.get("skipped")
        return f": it has skipped {skipped} events in all" if skipped else ""
    if starter.get("manual"):
        return ": until you resume it, only retries can start it"
    if starter["webhook"]:
        return ": requests get the status 503 until you resume it"
    return ": its events are skipped and counted, and won't run when you resume it"


pause: Final = _command(
    "pause",
    "Stop saved jobs, schedules or pipelines from starting new work.\n\nRunning jobs continue. "
    "Scheduled runs and events are skipped, a webhook responds with 503, and a stream's records "
    "wait. A server rejects new requests, and its job stops once it isn't busy. A manual job can't "
    "be started.",
)
resume: Final = _command(
    "resume",
    "Resume paused saved jobs, schedules or pipelines.\n\nRuns that were due during the pause are "
    "skipped. A stream's job also resumes any partitions that a failed record has paused.",
)
