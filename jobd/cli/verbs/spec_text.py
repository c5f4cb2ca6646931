"""`jobctl get --spec`: print a spec in the form that `jobctl apply` reads."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING

import click

from actors.core.spec.yaml_writer import as_yaml
from jobd.cli.base.client import Client
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.output import print_lines
from jobd.cli.base.session import Session, Target
from jobd.cli.verbs.definitions import find_definition, missing
from jobd.cli.verbs.targets import find_target
from jobd.client.definition_names import STORED_KINDS, Definition
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import HookDetailJson, TriggerDetailJson


def print_spec(session: Session, kind: str, text: str) -> None:
    """Print a spec. A definition's name means the definition, whatever has run. Raises Failure."""
    if definition := find_definition(session.client, "get", f"{kind}/{text}" if kind else text):
        spec = _with_paths(_of_definition(session.client, definition), definition.name)
    else:
        spec = _of_other(session.client, find_target(session, "get", kind, text, resume=False))
    if sys.stdout.isatty():
        print_lines(spec.splitlines())  # escapes control codes
    else:
        click.echo(spec.encode(), nl=False)


def _of_definition(client: Client, definition: Definition) -> str:
    name = definition.name
    if definition.kind == "pipeline":
        read = Ops.get_pipeline_source(name)
    elif definition.kind == "schedule":
        read = Ops.get_schedule_source(name)
    elif definition.starts == "job":
        read = Ops.get_trigger_source(name, with_trigger=True)
    else:
        return _with_name(client.call(Ops.get_trigger(name)))
    return str(client.call(read)["source"])


def _of_other(client: Client, target: Target) -> str:
    if target.kind == "job":
        return str(client.call(Ops.get_job_source(target.name))["source"])
    if target.kind == "run":
        return as_yaml([client.call(Ops.get_run_definition(target.name))["spec"]])
    if target.kind in ("hook", "alert"):
        return _with_paths(_with_name(client.call(Ops.get_hook(target.name))), target.name)
    if target.kind in STORED_KINDS:
        raise missing(client, "get", f"{target.kind}/{target.name}")
    raise Failure(
        f"--spec doesn't apply to {target.kind}s",
        remedy="It applies to definitions, hooks, jobs and runs.",
        exit_code=USAGE,
    )


def _with_paths(text: str, name: str) -> str:
    from jobd.cli.verbs.printed_paths import with_paths  # it loads the code for files

    return with_paths(text, name)


def _with_name(detail: HookDetailJson | TriggerDetailJson) -> str:
    """Return the spec of a hook or a trigger, whose name may have been given only in the URL."""
    if detail["spec"] is None:
        raise Failure(
            f"{detail['name']} is part of a pipeline, and has no spec of its own",
            remedy="Give the pipeline's name instead.",
            exit_code=USAGE,
        )
    return as_yaml([detail["spec"] | {"name": detail["name"]}])
