"""`jobctl pipeline`: manage pipelines and trigger their runs."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import click

from jobd.cli.base.complete import PIPELINE
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.words import state_label
from jobd.cli.base.health_columns import HEALTH_COLUMNS, health_label, readable
from jobd.cli.base.kind_group import KindGroup
from jobd.cli.base.options import (
    cursor_option,
    limit_option,
)
from jobd.cli.base.output import age, output_option, print_items
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.whole_lists import read_list
from jobd.cli.pipelines.run import print_runs, state_option
from jobd.cli.pipelines.start_command import add_start
from jobd.cli.verbs.definition_screens import print_definition
from jobd.cli.verbs.deleting import add_delete
from jobd.cli.verbs.pausing import add_pause_and_resume
from jobd.cli.verbs.verbs import add_verbs
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import PipelineJson


_COLUMNS: Final[tuple[Column[PipelineJson], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("STEPS", lambda item: str(item["steps"])),
    ("REVISION", lambda item: str(item["revision"])),
    ("UPDATED", lambda item: age(item["updated_at"])),
    *HEALTH_COLUMNS,
)
_WIDE: Final[tuple[Column[PipelineJson], ...]] = (
    ("LABELS", lambda item: ",".join(f"{k}={v}" for k, v in item["labels"].items())),
    ("WARNINGS", lambda item: str(len(item["warnings"]))),
    ("DESCRIPTION", lambda item: " ".join(item.get("description", "").split())),
)
# This column comes last in both forms, so that the released columns keep their places.
_STATE: Final[Column[PipelineJson]] = ("STATE", lambda item: "paused" if item.get("paused") else "")
_LAYOUT: Final[Layout[PipelineJson]] = Layout(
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


@click.group(cls=KindGroup)
def pipeline() -> None:
    """Define and run pipelines."""


@pipeline.command("list")
@limit_option
@cursor_option
@output_option
@pass_session
def list_(session: Session, limit: int, cursor: str | None, form: str) -> None:
    """List pipelines, sorted by name."""
    body = read_list(session.client, Ops.list_pipelines(limit=limit, cursor=cursor), form)
    columns = [*_COLUMNS, *_WIDE, _STATE] if form == "wide" else [*_COLUMNS, _STATE]
    print_items(form, body, kind="pipeline", columns=columns, key="name", layout=_LAYOUT)


def show(session: Session, name: str, *, form: str) -> None:
    """Show a pipeline and its spec."""
    body = session.client.call(Ops.get_pipeline(name))
    own_facts = {
        "Steps": ", ".join(body["spec"].get("jobs", ())),
        "Finally": ", ".join(body["spec"].get("finally", ())),
        "Warnings": body["warnings"],
    }
    print_definition(session.client, form, f"pipeline/{name}", readable(form, body), own_facts)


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
    print_runs(form, read_list(session.client, Ops.list_pipeline_runs(name, **query), form))


add_start(
    pipeline,
    "trigger",
    "Start a run of a pipeline, like `jobctl start`.\n\nIf the pipeline's schedule has inputs "
    "that differ from their defaults, you must set them with --input.",
)
add_delete(pipeline, "Delete a pipeline.\n\nIts active runs continue.")
add_pause_and_resume(
    pipeline,
    "Pause a pipeline's schedule or trigger.\n\nYou can still start a run yourself.",
    "Resume a pipeline's schedule or trigger.",
)
add_verbs(pipeline, "pipeline")
