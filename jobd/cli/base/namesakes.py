"""Explain a job's name that also belongs to a schedule, a trigger or a pipeline."""

from __future__ import annotations

import shlex
from collections.abc import Mapping
from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final, Literal, overload

import click

from actors.errors import JobdError
from actors.model.ids import is_id
from jobd.cli.base.client import Client
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.output import note
from jobd.cli.base.screen_reads import hinted_id
from jobd.client.definition_names import Definition, definitions_named, visible_definitions
from jobd.client.endpoints import Ops, endpoint_named
from jobd.client.job_names import jobs_named
from jobd.client.retry import without_waiting

if TYPE_CHECKING:
    from jobd.client.json_views import JobDetailJson, JobJson


_REMOVING: Final = ("cancel", "delete")


@overload
def peek(client: Client, noun: Literal["job"], name: str) -> JobDetailJson | None: ...
@overload
def peek(client: Client, noun: str, name: str) -> Any: ...
def peek(client: Client, noun: str, name: str) -> Any:
    """Return a resource for a hint, or None if it is missing or can't be read."""
    with suppress(JobdError), without_waiting():
        return client.find(endpoint_named(f"get_{noun}")(name))
    return None


def mention_starter(client: Client, job: JobJson | None, reference: str) -> None:
    """Say that a schedule or a trigger remains, if a job was referred to by their name."""
    if job is None or job["name"] != reference:
        return
    for definition in _definitions(client, reference):
        if definition.starts == "job":
            mention_definition(definition.kind, definition.view)


def check_name_to_delete(client: Client, reference: str) -> None:
    """Raise Failure if an argument of `job delete` names both a job and a definition."""
    definitions = [] if is_id(reference) else client.run(visible_definitions(reference))
    if not definitions or not (jobs := client.run(jobs_named(reference)).jobs):
        return
    names = [reference] if len(definitions) == 1 else [each.id for each in definitions]
    choices = [f"To delete that definition, run `jobctl delete {name}`." for name in names]
    choices.append(
        "To delete only the newest job of that name, with its logs and artifacts, run "
        f"`jobctl job delete {hinted_id(client, jobs[0]['id'])}`."
    )
    cause = f"{reference} is the name of a definition, so nothing was deleted"
    raise Failure(cause, remedy="\n".join(choices), exit_code=USAGE)


def _definitions(client: Client, name: str) -> list[Definition]:
    """Return the definitions of a name for a hint, or none if they can't be read."""
    with suppress(JobdError), without_waiting():
        return client.run(definitions_named(name))
    return []


def mention_definition(noun: str, found: Mapping[str, Any]) -> None:
    """Say that a schedule, a trigger or a hook remains, and how to stop it."""
    if (state := _state_of(found)) != "finished" and not found.get("manual"):
        status = "is paused, but still exists" if state == "paused" else "continues"
        remedy = how_to_stop(Definition(noun, found["name"], {noun: found}))
        note(f"jobctl: the {noun} {found['name']} {status}", f"  {remedy}")


def missing_job_remedy(client: Client, reference: str) -> str:
    """Return the remedy for a missing job, whose name may belong to something else."""
    hints = [_hint(client, definition) for definition in _definitions(client, reference)]
    return " ".join(hints) or other_kind_remedy(reference) or "`jobctl job list` lists the jobs."


def _hint(client: Client, definition: Definition) -> str:
    kind, name = definition.kind, definition.name
    if _verb() not in _REMOVING:
        if kind == "pipeline":
            return _pipeline_hint(client, name)
        return f"`jobctl get {name}` shows why the {kind} has no job."
    if kind == "pipeline":
        return f"{_pipeline_hint(client, name)} {how_to_stop(definition)}"
    return f"There is a {kind} named {name}. {how_to_stop(definition)}"


def _pipeline_hint(client: Client, pipeline: str) -> str:
    name, verb = shlex.quote(pipeline), _verb()
    if verb in _REMOVING:
        return f"{name} is a pipeline. To {verb} a run, use `jobctl runs {verb} {name}`."
    if not client.call(Ops.list_runs(pipeline=pipeline, limit=1))["items"]:
        return f"The pipeline {name} has no runs; `jobctl start {name}` starts a run."
    return (
        f"{name} is a pipeline, so name one of its steps, as in `jobctl logs {name}/STEP`. "
        f"`jobctl runs get {name}` lists the steps."
    )


def _verb() -> str:
    """Return the name of the running command. A call of an MCP tool has none."""
    ctx = click.get_current_context(silent=True)
    return (ctx and ctx.command.name) or ""


def other_kind_remedy(kind: str, *names: str) -> str:
    """Return the remedy for a word such as `nodes` in the place of a job, or "" for other words."""
    from jobd.cli.guesses.hints import kind_remedy

    return kind_remedy(kind, _verb(), names)


def _state_of(starter: Mapping[str, Any]) -> str:
    """Return the state of a schedule or a trigger, such as `paused` or `finished`."""
    if starter.get("finished"):
        return "finished"
    if starter.get("paused") or (starter.get("stream") or {}).get("paused"):
        return "paused"
    return str((starter.get("serve") or starter).get("state", ""))


def how_to_stop(definition: Definition) -> str:
    """Name the commands that keep a definition or a hook from starting more work."""
    kind, name = definition.kind, definition.name
    if kind == "hook":
        return f"To stop the hook permanently, run `jobctl hook delete {name}`."
    removal = f"run `jobctl delete {name}`"
    if kind != "pipeline" and definition.view["starts"] in ("pipeline", f"pipeline/{name}"):
        removal = "remove it from its pipeline"
    states = {_state_of(starter) for starter in definition.starters.values()}
    if states <= {"paused", "finished"}:
        return f"To stop the {kind} permanently, {removal}."
    return f"To stop the {kind}, run `jobctl pause {name}`, or {removal}."
