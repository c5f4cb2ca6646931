"""`jobctl pipeline`: manage pipelines and trigger their runs."""

from __future__ import annotations

from typing import Any, Final

import click

from actors.errors import NotFound
from jobd.cli.apply.apply import each_of, print_applied
from jobd.cli.apply.definition import note_node_warnings, row_of
from jobd.cli.base.complete import PIPELINE
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.words import state_label
from jobd.cli.base.failure import INVALID_SPEC, Failure
from jobd.cli.base.health_columns import HEALTH_COLUMNS, health_label, readable
from jobd.cli.base.options import (
    cursor_option,
    follow_option,
    input_option,
    limit_option,
    no_cache_option,
    wait_option,
)
from jobd.cli.base.output import age, output_option, print_items
from jobd.cli.base.remarks import say_place
from jobd.cli.base.resource_commands import ResourceCommands
from jobd.cli.base.session import Session, pass_session
from jobd.cli.pipelines.run import print_runs, state_option
from jobd.cli.pipelines.run_request import run_request
from jobd.cli.pipelines.starting import start
from jobd.cli.specs.documents import (
    Document,
    file_option,
    in_order,
    kind_of,
    read_documents,
    values_of,
)
from jobd.cli.specs.working_directory import settle_document
from jobd.cli.verbs.definition_screens import print_definition
from jobd.cli.verbs.definitions import spec_file_remedy
from jobd.cli.verbs.pausing import add_pause_and_resume
from jobd.cli.verbs.verbs import add_verbs
from jobd.client.definition_names import visible_definitions
from jobd.client.endpoints import Ops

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
# This column comes last in both forms, so that the released columns keep their places.
_STATE: Final[Column] = ("STATE", lambda item: "paused" if item.get("paused") else "")
_LAYOUT: Final = Layout(
    cells={
        "UPDATED": cells.relative("updated_at"),
        "HEALTH": health_label,
        "STATE": lambda item: state_label("paused") if item.get("paused") else "",
    },
    hide=("REVISION",),
    drop=("STEPS", "UPDATED", "SUCCEEDED"),
    shorten=("HEALTH",),
    empty="There are no pipelines.",
    create="jobctl apply -f FILE",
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
    columns = [*_COLUMNS, *_WIDE, _STATE] if form == "wide" else [*_COLUMNS, _STATE]
    print_items(form, body, kind="pipeline", columns=columns, key="name", layout=_LAYOUT)


def show(session: Session, name: str, *, form: str) -> None:
    """Show a pipeline and its spec."""
    body = readable(form, session.client.call(Ops.get_pipeline(name)))
    own_facts = {
        "Steps": ", ".join(body["spec"].get("jobs", ())),
        "Finally": ", ".join(body["spec"].get("finally", ())),
        "Warnings": body["warnings"],
    }
    print_definition(session.client, form, f"pipeline/{name}", body, own_facts)


@pipeline.command(hidden=True)  # `jobctl apply` replaces it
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
        settled, name = settle_document(session, document), values_of(document)["name"]
        before = session.client.find(Ops.get_pipeline(name))
        after = session.client.call(Ops.put_pipeline(name, body=settled.text))
        note_node_warnings(settled, after["warnings"])
        result = "created"
        if before is not None:
            result = "unchanged" if before["revision"] == after["revision"] else "updated"
        say_place(after | {"result": result})
        return row_of(settled, result)

    applied: list[dict[str, Any]] = []
    try:
        for item in each_of(in_order(read_documents(files)), put):
            applied.append(item)  # noqa: PERF402 - what was applied is told though the rest fails
    finally:
        print_applied(form, applied)


@pipeline.command()
@click.argument("name", type=PIPELINE)
@input_option
@click.option("--inputs", "whole", hidden=True, help="The same as --input JSON.")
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
    wait: bool,
    follow: bool,
    idempotency_key: str | None,
    form: str,
) -> None:
    """Start a run of a pipeline."""
    texts = inputs if whole is None else (whole, *inputs)
    try:
        request = run_request(session.client, name, texts, no_cache=no_cache)
        request = request.with_key(idempotency_key)
        start(session.client, "run", request, wait=wait, follow=follow, form=form)
    except NotFound as error:
        kinds = {definition.kind for definition in session.client.run(visible_definitions(name))}
        if kinds and "pipeline" not in kinds:
            error.remedy = f"Use `jobctl start {name}`."
        elif not kinds:
            error.remedy = spec_file_remedy(name) or error.remedy
        raise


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


add_pause_and_resume(
    pipeline,
    "Pause a pipeline's schedule or trigger.\n\nYou can still start a run yourself.",
    "Resume a pipeline's schedule or trigger.",
)
add_verbs(pipeline, "pipeline")
