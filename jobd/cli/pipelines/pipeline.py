"""`jobctl pipeline`: manage pipelines and trigger their runs."""

from __future__ import annotations

import json
from contextlib import suppress
from typing import Any, Final

import click

from actors.errors import Forbidden, NotFound
from jobd.cli.apply.apply import each_of, print_applied
from jobd.cli.apply.apply_pipeline import apply_pipeline
from jobd.cli.base.complete import PIPELINE
from jobd.cli.base.failure import INVALID_SPEC, USAGE, Failure
from jobd.cli.base.health_columns import HEALTH_COLUMNS
from jobd.cli.base.options import (
    cursor_option,
    limit_option,
    no_cache_option,
)
from jobd.cli.base.output import (
    Column,
    age,
    note,
    output_option,
    print_items,
    print_one,
)
from jobd.cli.base.resource_commands import ResourceCommands
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.stdio import outlive_output
from jobd.cli.pipelines.run import print_runs, state_option
from jobd.cli.pipelines.run_follow import exit_as_run, follow_option, see_run_end, wait_option
from jobd.cli.specs.documents import Document, file_option, in_order, kind_of, read_documents
from jobd.cli.specs.job_spec import read_argument
from jobd.cli.specs.working_directory import settle_document
from jobd.client.endpoints import Ops
from jobd.client.operation import as_it_is, json_body

_COLUMNS: Final[tuple[Column, ...]] = (
    ("NAME", lambda item: item["name"]),
    ("STEPS", lambda item: str(item["steps"])),
    ("REVISION", lambda item: str(item["revision"])),
    ("UPDATED", lambda item: age(item["updated_at"])),
    *HEALTH_COLUMNS,
)
_WIDE: Final[tuple[Column, ...]] = (
    ("LABELS", lambda item: ",".join(f"{k}={v}" for k, v in item["labels"].items())),
    ("WARNINGS", lambda item: str(len(item["warnings"]))),
    ("DESCRIPTION", lambda item: " ".join(item.get("description", "").split())),
)


@click.group()
def pipeline() -> None:
    """Define and run pipelines."""


_common = ResourceCommands(pipeline, PIPELINE)
_common.add_delete(Ops.delete_pipeline, "Delete a pipeline.\n\nIts active runs continue.")


@pipeline.command("list")
@limit_option
@cursor_option
@output_option
@pass_session
def list_(session: Session, limit: int, cursor: str | None, form: str) -> None:
    """List pipelines, sorted by name."""
    body = session.client.call(Ops.list_pipelines(limit=limit, cursor=cursor))
    print_items(form, body, kind="pipeline", columns=_COLUMNS, wide=_WIDE, key="name")


@pipeline.command()
@click.argument("name", type=PIPELINE)
@output_option
@pass_session
def get(session: Session, name: str, form: str) -> None:
    """Show a pipeline and its spec."""
    print_one(form, session.client.call(Ops.get_pipeline(name)), name=f"pipeline/{name}")


@pipeline.command()
@file_option
@output_option
@pass_session
def apply(session: Session, files: tuple[str, ...], form: str) -> None:
    """Create or update pipelines from spec files.

    A pipeline whose spec is the same as the stored spec is reported as `unchanged`. Active runs
    keep the definition that they started with.
    """

    def put(document: Document) -> dict[str, Any]:
        if kind_of(document) != "pipeline":
            raise Failure(
                f"{document.place} is not a pipeline: it has no jobs",
                remedy="Use `jobctl apply` for other kinds of spec.",
                exit_code=INVALID_SPEC,
            )
        return apply_pipeline(session.client, settle_document(session, document))

    applied: list[dict[str, Any]] = []
    try:
        for item in each_of(in_order(read_documents(files)), put):
            applied.append(item)  # noqa: PERF402 - what was applied is told though the rest fails
    finally:
        print_applied(form, applied)


@pipeline.command()
@click.argument("name", type=PIPELINE)
@click.option(
    "--input",
    "inputs",
    multiple=True,
    metavar="K=V",
    help="Set one input. V is read as text or JSON, depending on the input's type. Repeatable.",
)
@click.option("--inputs", "whole", metavar="JSON|@FILE", help="Set all inputs from a JSON object.")
@no_cache_option
@wait_option
@follow_option
@click.option(
    "--idempotency-key",
    metavar="KEY",
    help="Repeating the command with the same key within 24 hours doesn't start a second run.",
)
@output_option
@pass_session
def trigger(
    session: Session,
    name: str,
    inputs: tuple[str, ...],
    whole: str | None,
    no_cache: bool,
    waits: bool,
    follows: bool,
    idempotency_key: str | None,
    form: str,
) -> None:
    """Start a run of a pipeline."""
    if waits or follows:
        outlive_output()
    kinds = _input_schemas(session, name) if inputs else {}
    body = {"inputs": _inputs(inputs, whole, kinds)} | ({"no_cache": True} if no_cache else {})
    answer = session.client.call(
        Ops.trigger_pipeline(name, body=body).with_key(idempotency_key).reading(as_it_is)
    )
    run_id = str(json_body(answer)["run_id"])
    if not waits and not follows:
        if form == "table":
            click.echo(run_id)
        else:
            print_one(form, json_body(answer), name=f"run/{run_id}")
        return
    ended = see_run_end(session.client, run_id, answer, follows=follows)
    if form != "table":
        print_one(form, ended, name=f"run/{run_id}")
    elif not follows:
        note(f"run/{run_id} {ended['state']}")
    exit_as_run(ended)


@pipeline.command()
@click.argument("name", type=PIPELINE)
@state_option
@limit_option
@cursor_option
@output_option
@pass_session
def runs(
    session: Session, name: str, states: tuple[str, ...], limit: int, cursor: str | None, form: str
) -> None:
    """List a pipeline's runs, newest first."""
    query = {"state": states, "limit": limit, "cursor": cursor}
    print_runs(form, session.client.call(Ops.list_pipeline_runs(name, **query)))


def _input_schemas(session: Session, name: str) -> dict[str, Any]:
    """Return what a pipeline says of its inputs, nothing where this may not be read."""
    with suppress(Forbidden, NotFound):
        spec = session.client.call(Ops.get_pipeline(name))["spec"]
        return dict((spec.get("inputs") or {}).get("properties") or {})
    return {}


def _inputs(pairs: tuple[str, ...], whole: str | None, kinds: dict[str, Any]) -> dict[str, Any]:
    """Return inputs of `--input K=V` over those of `--inputs`."""
    values: Any = {}
    if whole is not None:
        text = read_argument(whole) if whole.startswith("@") else whole.encode()
        try:
            values = json.loads(text)
        except ValueError as e:
            raise Failure(f"--inputs is not JSON: {e}", exit_code=USAGE) from None
        if not isinstance(values, dict):
            raise Failure("--inputs is not a JSON object", exit_code=USAGE)
    for pair in pairs:
        key, equals, text_of = pair.partition("=")
        if not equals or not key:
            raise Failure(f"--input {pair!r} must have the form K=V", exit_code=USAGE)
        values[key] = _value(text_of, kinds.get(key))
    return dict(values)


def _value(text: str, schema: Any) -> Any:
    """Return what a text means for an input: itself for a string, else the JSON that it is, if any.

    Where it may be either, a number that JSON writes in another way is text: the version 1.10.
    """
    try:
        value = json.loads(text)
    except ValueError:
        return text
    known = schema if isinstance(schema, dict) else {}
    asked = known.get("type") or []
    types = {asked} if isinstance(asked, str) else {*asked}
    if isinstance(value, str):
        return value
    if text in known.get("enum", ()) or (types & {"string"} and not types & _TYPES[type(value)]):
        return text
    is_other = isinstance(value, float) and json.dumps(value) != text
    return text if is_other and (not types or "string" in types) else value


_TYPES: Final = {
    bool: {"boolean"},
    int: {"integer", "number"},
    float: {"number"},
    type(None): {"null"},
    list: {"array"},
    dict: {"object"},
}
