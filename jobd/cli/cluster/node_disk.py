"""`jobctl node disk` and `jobctl node prune`: see what fills a node's disks, and free space."""

from __future__ import annotations

import sys
from typing import TYPE_CHECKING, Any, Final

import click

from actors.core.text.sizes import size_text
from jobd.cli.base.complete import NODE
from jobd.cli.base.deletion import even_if_kept_option
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.details import prose
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.output import age, item_lines, note, output_option, print_lines, print_one
from jobd.cli.base.session import Session, pass_session
from jobd.cli.cluster.node_names import node_id
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import DiskItemJson, DiskJson, DiskReportJson


_ADVISED: Final = 3  # of the largest items
_DISKS: Final[tuple[Column[DiskJson], ...]] = (
    ("DISK", lambda disk: disk["name"]),
    ("SIZE", lambda disk: size_text(disk["total_bytes"])),
    ("FREE", lambda disk: size_text(disk["free_bytes"])),
    ("CLEANS BELOW", lambda disk: size_text(disk["low_bytes"])),
    ("STOPS BELOW", lambda disk: size_text(disk["floor_bytes"])),
)
_ITEMS: Final[tuple[Column[DiskItemJson], ...]] = (
    ("KIND", lambda item: item["kind"]),
    ("NAME", lambda item: item["name"]),
    ("JOB", lambda item: item.get("job_name") or ""),
    ("SIZE", lambda item: size_text(item["size_bytes"])),
    ("USED", lambda item: age(item["used_at"])),
    ("IN USE BY", lambda item: item["in_use_by"]),
    ("DELETE WITH", lambda item: _deleted_with(item)),
)
_ITEMS_LAYOUT: Final[Layout[DiskItemJson]] = Layout(
    cells={"USED": cells.relative("used_at")},
    drop=("USED", "IN USE BY", "JOB"),
    shorten=("JOB", "IN USE BY"),
)


@click.command()
@click.argument("reference", metavar="NODE", type=NODE)
@output_option
@pass_session
def disk(session: Session, reference: str, form: str) -> None:
    """Show what takes space on a node's disks.

    To delete an item, use `jobctl node prune`.
    """
    report = session.client.call(Ops.get_node_disk(node_id(session, reference)))
    disks = item_lines(form, _DISKS, report["disks"])
    lines = [*disks, "", *item_lines(form, _ITEMS, report["items"], _ITEMS_LAYOUT)]
    _print(form, reference, report, lines)
    if form in ("table", "wide"):
        advice = [item["how_to_free"] for item in report["items"] if item.get("how_to_free")]
        for sentence in advice[:_ADVISED]:
            note(f"jobctl: {sentence}")


@click.command()
@click.argument("reference", metavar="NODE", type=NODE)
@click.option("--volume", "volumes", multiple=True, metavar="NAME", help="Delete this volume.")
@click.option("--image", "images", multiple=True, metavar="NAME", help="Delete this image.")
@click.option(
    "--folder", "folders", multiple=True, metavar="JOB_ID", help="Delete this job's kept folders."
)
@click.option(
    "--checkpoint",
    "checkpoints",
    multiple=True,
    metavar="JOB_ID",
    help="Delete this finished job's checkpoint.",
)
@click.option(
    "--cache",
    "caches",
    multiple=True,
    metavar="NAME",
    help="Delete this cache of the jobs, such as home/huggingface.",
)
@click.option("--build-cache", is_flag=True, help="Delete Docker's unused build cache.")
@even_if_kept_option
@click.option("--dry-run", is_flag=True, help="Only show what would be deleted.")
@output_option
@pass_session
def prune(session: Session, /, reference: str, form: str, **asked: Any) -> None:
    """Free space on a node, even if its disk is full.

    By default, this deletes everything that is unused and can be recreated, such as pulled images,
    Python environments, spare copies of files, and the build cache if JobD has built an image. If
    you name items, it deletes only those. The exit code is 1 if an item is missing, is in use,
    belongs to a kept job, or can't be deleted.
    """
    body = {key: value for key, value in asked.items() if value}
    report = session.client.call(Ops.prune_node(node_id(session, reference), body=body))
    verb = "would delete" if asked["dry_run"] else "deleted"
    lines = [
        f"{verb} {item['kind']} {item['name']} ({size_text(item['size_bytes'])})"
        for item in report["items"]
    ]
    if is_screen(form):
        lines = prose(lines)
    _print(form, reference, report, lines or [f"{verb} nothing"])
    for each in report["disks"]:
        fact = f"the {each['name']} disk has {size_text(each['free_bytes'])} free"
        if each["free_bytes"] <= each["floor_bytes"]:
            floor = size_text(each["floor_bytes"])
            fact += f" and needs more than {floor}; see `jobctl node disk {reference}`"
        note(fact)
    sys.exit(1 if report["problems"] else 0)


def _print(form: str, reference: str, report: DiskReportJson, lines: list[str]) -> None:
    if form in ("table", "wide"):
        more = [f"and {report['omitted']} smaller items"] if report["omitted"] else []
        print_lines([*lines, *more])
    else:
        print_one(form, report, name=f"node/{reference}")
    for each in report["disks"]:
        if each["lacks_inodes"]:
            note(f"the {each['name']} disk has too few free inodes; delete items with many files")
    for problem in report["problems"]:
        note(f"jobctl: {problem}")


def _deleted_with(item: DiskItemJson) -> str:
    if item["in_use_by"]:
        return ""
    if item["spare"]:
        return "prune"
    even_if_kept = " --even-if-kept" if item.get("is_kept") else ""
    if item["kind"] in ("artifacts", "inputs"):
        return f"job delete{even_if_kept}"
    if item["kind"] == "workspace":
        return "workspace delete"
    if (item["kind"], item["name"]) == ("cache", "build"):
        return "prune --build-cache"
    has_flag = item["kind"] in ("volume", "image", "folder", "checkpoint", "cache")
    return f"prune{even_if_kept} --{item['kind']}" if has_flag else ""
