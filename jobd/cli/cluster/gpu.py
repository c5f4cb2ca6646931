"""`jobctl gpu`: list GPUs and their users, pause them, and check whether a job would fit."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

import click

from actors.core.text.sizes import gib
from jobd.cli.base.complete import NODE
from jobd.cli.base.drawing.details import prose
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.layout import Column
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.gpu_text import GPU_COLUMNS, GPU_LAYOUT, use_lines
from jobd.cli.base.job_text import display_name
from jobd.cli.base.output import (
    because,
    is_attended,
    item_lines,
    note,
    output_option,
    print_items,
    print_one,
    print_prose,
)
from jobd.cli.base.remarks import say_outcome
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.watch import watch, watch_option
from jobd.cli.cluster.gpu_pause import offer_to_wait
from jobd.cli.cluster.gpu_trial import GpuTrial
from jobd.cli.cluster.node_names import node_id
from jobd.cli.specs.working_directory import read_job_file
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import (
        ForeignProcessJson,
        GpuHolderJson,
        GpuJson,
        GpuPageJson,
        GpuPauseJson,
        PlanJson,
    )


_UNKNOWN_BYTES: Final = 2**29  # less isn't told: drivers take some for themselves
_GPUS: Final[tuple[Column[GpuJson], ...]] = (
    *GPU_COLUMNS,
    ("JOBS", lambda item: ", ".join(_used(job) for job in item["jobs"])),
    ("OTHERS", lambda item: ", ".join(map(_used, _others(item)))),
)
_WIDE: Final[tuple[Column[GpuJson], ...]] = (
    ("UUID", lambda item: item["uuid"]),
    ("MIG", lambda item: item["mig"]),
    ("COMPUTE", lambda item: item["compute"]),
    ("DRIVER", lambda item: item["driver"]),
)


@click.group()
def gpu() -> None:
    """List GPUs, pause them, and check whether a job would fit."""


@gpu.command("list")
@watch_option
@output_option
@pass_session
def list_(session: Session, watching: bool, form: str) -> None:
    """List the GPUs of all nodes, their load and memory, and what is using them.

    USED is measured, and FREE is the memory that new jobs can reserve. The lines below the table
    show each job's real use, and compare other programs' use with the thresholds at which the GPU
    yields to them.
    """
    columns = [*_GPUS, *_WIDE] if form == "wide" else _GPUS
    if watching:
        rows = lambda body: [*item_lines(form, columns, body["items"], GPU_LAYOUT), *_remarks(body)]  # noqa: E731
        watch(session.client, form, Ops.list_gpus(), lines=rows, polls=True)
    else:
        body = session.client.call(Ops.list_gpus())
        print_items(form, body, kind="gpu", columns=columns, key="uuid", layout=GPU_LAYOUT)
        if form in ("table", "wide") and (remarks := _remarks(body)):
            note(*(["", *prose(remarks)] if is_screen(form) else remarks))


@gpu.command()
@click.argument("reference", metavar="[NODE]", type=NODE, required=False)
@click.option(
    "--for",
    "duration",
    metavar="DURATION",
    help="How long to pause, such as 3h.  [default: until you resume]",
)
@output_option
@pass_session
def pause(session: Session, reference: str | None, duration: str | None, form: str) -> None:
    """Free a node's GPUs now, for example to play a game.

    Jobs that hold a GPU get their stop signal and grace period, so they can save a checkpoint.
    Those that allow it restart after the pause, and the others end as interrupted. On a terminal,
    this command first names the others, and offers to wait for them. Jobs without a GPU keep
    running.

    You can leave out NODE if only one node has GPUs.
    """
    node = _gpu_node(session, reference)
    if is_attended():
        offer_to_wait(session, node, duration)
    _show_pause(form, session.client.call(Ops.pause_gpus(node, body={"duration": duration})))


@gpu.command()
@click.argument("reference", metavar="[NODE]", type=NODE, required=False)
@output_option
@pass_session
def resume(session: Session, reference: str | None, form: str) -> None:
    """End a pause, so that jobs can use a node's GPUs again.

    You can leave out NODE if only one node has GPUs.
    """
    _show_pause(form, session.client.call(Ops.resume_gpus(_gpu_node(session, reference))))


@gpu.command()
@click.option(
    "--gpu",
    "count",
    type=int,
    metavar="N",
    help="How many GPUs the job needs on one node.  [default: 1]",
)
@click.option(
    "--gpu-memory",
    metavar="SIZE",
    help="Memory needed on each GPU, such as 8GiB.  [default: the whole GPU]",
)
@click.option("--model", metavar="NAME", help="Only consider this GPU model, such as 'RTX 4090'.")
@click.option("-f", "--file", metavar="FILE", help="Read the requirements from a job spec instead.")
@output_option
@pass_session
def simulate(
    session: Session,
    count: int | None,
    gpu_memory: str | None,
    model: str | None,
    file: str | None,
    form: str,
) -> None:
    """Check whether a GPU job could start now, and if not, why."""
    asked = {"count": count, "memory": gpu_memory, "model": model}
    if file is None:
        wanted = {key: value for key, value in asked.items() if value is not None} or {"count": 1}
        spec = {"name": "simulated", "type": "command", "cmd": "true", "resources": {"gpu": wanted}}
        plan = session.client.call(Ops.plan_job(body=spec))
    elif any(asked.values()):
        raise Failure(
            "--file can't be combined with the GPU options; set them in the spec", exit_code=USAGE
        )
    else:
        session.is_dry_run = True
        body = read_job_file(session, file)
        plan = session.client.call(Ops.plan_job(body=body))
    if form in ("table", "wide"):
        print_prose(form, _outlook(plan))
    else:
        print_one(form, plan, name="plan")


@gpu.command("test")
@click.argument("reference", metavar="[NODE]", type=NODE, required=False)
@click.option(
    "--image",
    metavar="IMAGE",
    default="docker.io/library/python:3.15-slim",
    show_default=True,
    help="The container's image, which needs python3 and glibc.",
)
@pass_session
def trial(session: Session, reference: str | None, image: str) -> None:
    """Check JobD against a real GPU, and print a report for an issue.

    A command and then a container allocate 512 MiB through CUDA. JobD has to see the memory,
    attribute it to the job, evict the job with a short pause, and get the memory back. The test
    doesn't start while the node's GPUs are in use or paused. It exits with 1 if a check fails.

    You can leave out NODE if only one node has GPUs.
    """
    GpuTrial(session, _gpu_node(session, reference)).run(image)


def _gpu_node(session: Session, reference: str | None) -> str:
    """Return the id of the named node, or of the only node that has GPUs."""
    if reference is not None:
        return node_id(session, reference)
    names = {
        item["node"]: item["node_name"] for item in session.client.call(Ops.list_gpus())["items"]
    }
    if len(names) != 1:
        raise Failure(
            f"several nodes have GPUs: {', '.join(names.values())}"
            if names
            else "no node that is up has a GPU",
            remedy="Name the node; `jobctl node list` shows all nodes.",
            exit_code=USAGE,
        )
    return str(next(iter(names)))


def _show_pause(form: str, shown: GpuPauseJson) -> None:
    name = f"node/{shown['node_name']}"
    if form not in ("table", "wide"):
        print_one(form, shown, name=name)
    elif shown["paused"]:
        until = shown["paused_until"] or "you run `jobctl gpu resume`"
        stopping = f"; jobs still stopping: {shown['running']}" if shown["running"] else ""
        say_outcome(f"the GPUs of {name} are paused until {until}{stopping}")
        if not shown.get("recorded", True):
            note("The node is cut off from the cluster, and will record the pause when it is back.")
    else:
        say_outcome(f"the GPUs of {name} are no longer paused")
        if not shown.get("recorded", True):
            note("The node is cut off from the cluster, and starts no jobs until it is back.")


def _remarks(body: GpuPageJson) -> list[str]:
    judged = [item for item in body["items"] if item.get("verdict")]
    verdicts = [f"{item['node_name']}, GPU {item['index']}: {item['verdict']}" for item in judged]
    return [*use_lines(body["items"]), *verdicts]


def _outlook(plan: PlanJson) -> list[str]:
    lines = ["it fits now" if plan["fits"] else "it doesn't fit now"]
    lines += [f"  {each['message']}" for each in plan["reasons"] if each["code"] == "queue"]
    for node in plan["nodes"]:
        told = "; ".join(because(reason) for reason in node["reasons"]) or "has room"
        lines.append(f"  node {node['name']}: {told}")
    return lines


def _others(item: GpuJson) -> list[ForeignProcessJson]:
    """Return the foreign programs; a node under WSL or in a container doesn't see which."""
    known = item["foreign"]
    sizes = [each["memory_bytes"] for each in known]
    unknown_bytes = 0 if None in sizes else item["foreign_bytes"] - sum(filter(None, sizes))
    if unknown_bytes < _UNKNOWN_BYTES:
        return known
    return [*known, {"pid": 0, "name": "unknown programs", "memory_bytes": unknown_bytes}]


def _used(user: GpuHolderJson | ForeignProcessJson) -> str:
    size = user["memory_bytes"]
    return f"{display_name(user)} {gib(size)}" if size else display_name(user)
