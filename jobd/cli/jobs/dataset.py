"""`jobctl dataset`: keep large folders on a node, where jobs use them without a copy."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, Final

import click

from actors.core.text.sizes import size_text
from actors.errors import Busy, NodeUnreachable, ReadOnly
from jobd.cli.base.complete import DATASET, JOB, NODE
from jobd.cli.base.deletion import note_deleted
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.job_lookup import FOR_DATASET, look_up
from jobd.cli.base.output import age
from jobd.cli.base.remarks import say_outcome
from jobd.cli.base.resource_commands import ResourceCommands
from jobd.cli.base.session import Session, pass_session, without_short_id
from jobd.client.endpoints import Ops
from jobd.client.retry import outlasting
from jobd.files.sizes import files_text, some_of

if TYPE_CHECKING:
    from jobd.client.json_views import DatasetJson


_COLUMNS: Final[tuple[Column[DatasetJson], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("FILES", lambda item: f"{item['files']:,}"),
    ("SIZE", lambda item: size_text(item["size_bytes"])),
    ("NODES", lambda item: ",".join(item["nodes"]) or "(lost)"),
    ("UPDATED", lambda item: age(item["updated_at"])),
)
_LAYOUT: Final[Layout[DatasetJson]] = Layout(
    cells={"UPDATED": cells.relative("updated_at")},
    drop=("FILES", "UPDATED"),
    shorten=("NODES",),
    empty="There are no datasets.",
    create="jobctl dataset push NAME FOLDER",
)


@click.group()
def dataset() -> None:
    """Keep large folders on a node, for jobs to share.

    Give a dataset to a job with `jobctl run --dataset NAME:TARGET`.
    """


_common = ResourceCommands(dataset, DATASET)
_common.add_list(
    Ops.list_datasets, _COLUMNS, _LAYOUT, "List the datasets, with their sizes and nodes."
)


@dataset.command("push")
@click.argument("name", type=DATASET)
@click.argument("folder", type=click.Path(path_type=Path))
@click.option(
    "--node",
    type=NODE,
    help="The node that keeps the dataset.  [default: its last node, or the cluster's only node]",
)
@click.option(
    "--follow-links",
    is_flag=True,
    help="Send the targets of symbolic links, as for a model in Hugging Face's cache.",
)
@pass_session
def push(
    session: Session, name: str, folder: Path, node: str | None, *, follow_links: bool
) -> None:
    """Create or replace a dataset with everything in a folder.

    Only the parts that the node lacks are sent. If a push is interrupted, run the same command
    again to resume it. Jobs that were already accepted keep the earlier contents.
    """
    from jobd.cli.base.transfers import transferring
    from jobd.client.transfers import push_dataset

    with transferring(name) as progress:
        node = without_short_id(session, node)
        pushed = push_dataset(
            session.client.persist, name, folder, node or "", progress, follow_links=follow_links
        )
    contents = files_text(pushed.files, pushed.size_bytes)
    outcome = f"dataset/{name} has {contents} on {pushed.node}; sent {size_text(pushed.sent_bytes)}"
    if pushed.left_out:
        outcome += f"; left out sockets, devices or pipes: {some_of(pushed.left_out)}"
    say_outcome(outcome)


@dataset.command("create")
@click.argument("name", type=DATASET)
@click.option("--job", required=True, type=JOB, help="The job whose artifacts to use.")
@click.option(
    "--task",
    type=click.IntRange(min=0),
    help="Use only this task's files.  [default: all, each task in a numbered folder]",
)
@pass_session
def create(session: Session, name: str, job: str, task: int | None) -> None:
    """Create or replace a dataset with the artifacts of a job.

    The files no longer expire. They stay on the job's node. The files of a fan-out are gathered on
    one node.
    """
    from jobd.client.datasets import check_dataset, create_dataset

    job_id = look_up(session, job, FOR_DATASET)
    try:
        made = session.client.run(create_dataset(name, job_id, task))
    except Busy:  # the files of a large fan-out are still on their way
        with outlasting(unless=(NodeUnreachable, ReadOnly)):
            made = session.client.run(create_dataset(name, job_id, task))
    say_outcome(
        f"dataset/{name} has {files_text(made.files, made.size_bytes)} on {', '.join(made.nodes)}"
    )
    session.client.run(check_dataset(made, job_id))


@dataset.command("download")
@click.argument("name", type=DATASET)
@click.option(
    "--to",
    "folder",
    type=click.Path(path_type=Path),
    help="The folder to create.  [default: the dataset's name]",
)
@pass_session
def download(session: Session, name: str, folder: Path | None) -> None:
    """Download a dataset into a new folder.

    If a download is interrupted, run the same command again to resume it.
    """
    from jobd.cli.base.transfers import transferring
    from jobd.client.transfers import pull_dataset

    found, folder = session.client.call(Ops.get_dataset(name)), folder or Path(name)
    with transferring(name) as progress:
        pull_dataset(session.client.persist, name, found["set"], folder, progress)
    say_outcome(f"downloaded {files_text(found['files'], found['size_bytes'])} to {folder}")


@dataset.command("delete")
@click.argument("name", type=DATASET)
@pass_session
def delete_dataset(session: Session, name: str) -> None:
    """Delete a dataset.

    Jobs and runs that were already accepted keep its contents.
    """
    session.client.call(Ops.delete_dataset(name))
    note_deleted(session.client, f"dataset/{name}")
