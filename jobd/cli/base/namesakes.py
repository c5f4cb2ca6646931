"""Explain a job's name that also belongs to a schedule, a trigger or a pipeline."""

from __future__ import annotations

import shlex
from contextlib import suppress
from typing import Any, Final

import click

from actors.errors import JobdError
from jobd.cli.base.client import Client
from jobd.cli.base.output import note
from jobd.client.endpoints import Ops, endpoint_named
from jobd.client.retry import without_waiting

_REMOVING: Final = ("cancel", "delete")


def peek(client: Client, noun: str, name: str) -> dict[str, Any] | None:
    """Return a resource for a hint, or None if it is missing or can't be read."""
    with suppress(JobdError), without_waiting():
        if noun != "schedule":
            return client.find(endpoint_named(f"get_{noun}")(name))
        # Most jobs have no schedule, and a node would catch up before it responded with 404.
        items = client.call(Ops.list_schedules(prefix=name, limit=1))["items"]
        return next((each for each in items if each["name"] == name), None)
    return None


def mention_starter(client: Client, job: dict[str, Any] | None, reference: str) -> None:
    """Say that a schedule or a trigger remains, if a job was referred to by their name."""
    if job is None or job["name"] != reference:
        return
    # The job's cause decides where to look, so a single request is enough.
    cause = job["cause"] or {"kind": "", "id": ""}
    is_served = cause["kind"] == "request" and cause["id"]
    is_triggered = is_served or job.get("batch") or cause["kind"] in ("event", "webhook")
    noun = "trigger" if is_triggered else "schedule"
    if found := peek(client, noun, reference):
        mention_definition(noun, found)


def mention_definition(noun: str, found: dict[str, Any]) -> None:
    """Say that a schedule, a trigger or a hook remains, and how to stop it."""
    if (state := _state_of(found)) != "finished" and not found.get("manual"):
        status = "is paused, but still exists" if state == "paused" else "continues"
        note(f"jobctl: the {noun} {found['name']} {status}", f"  {_how_to_stop(noun, found)}")


def missing_job_remedy(client: Client, reference: str) -> str:
    """Return the remedy for a missing job, whose name may belong to something else."""
    name = shlex.quote(reference)
    hints = [_pipeline_hint(client, reference)] if peek(client, "pipeline", reference) else []
    for noun in ("schedule", "trigger"):
        found = peek(client, noun, reference)
        if found and _verb() in _REMOVING:
            hints.append(f"There is a {noun} named {name}. {_how_to_stop(noun, found)}")
        elif found and not hints:
            hints.append(f"`jobctl {noun} get {name}` shows why the {noun} has no job.")
    return " ".join(hints) or other_kind_remedy(reference) or "`jobctl job list` lists the jobs."


def _pipeline_hint(client: Client, pipeline: str) -> str:
    name, verb = shlex.quote(pipeline), _verb()
    if verb in _REMOVING:
        return f"{name} is a pipeline. To {verb} a run, use `jobctl runs {verb} {name}`."
    if not client.call(Ops.list_runs(pipeline=pipeline, limit=1))["items"]:
        return f"The pipeline {name} has no runs; `jobctl pipeline run {name}` starts a run."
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
    from jobd.cli.hints import kind_remedy

    return kind_remedy(kind, _verb(), names)


def _state_of(starter: dict[str, Any]) -> str:
    """Return the state of a schedule or a trigger, such as `paused` or `finished`."""
    if starter.get("finished"):
        return "finished"
    if starter.get("paused") or (starter.get("stream") or {}).get("paused"):
        return "paused"
    return str((starter.get("serve") or starter).get("state", ""))


def _how_to_stop(noun: str, starter: dict[str, Any]) -> str:
    """Name the commands that stop a schedule or a trigger."""
    name = shlex.quote(starter["name"])
    is_of_pipeline = noun != "hook" and (starter["starts"] or "").startswith("pipeline")
    how = "remove it from its pipeline" if is_of_pipeline else f"run `jobctl {noun} delete {name}`"
    if noun != "hook" and _state_of(starter) not in ("paused", "finished"):
        return f"To stop the {noun}, run `jobctl {noun} pause {name}`, or {how}."
    return f"To stop the {noun} permanently, {how}."
