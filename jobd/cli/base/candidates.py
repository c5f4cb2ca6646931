"""List the jobs or runs that an ambiguous name may mean."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import TYPE_CHECKING, Any, Final

from jobd.cli.base.client import Client
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.lists import list_lines
from jobd.cli.base.job_text import display_name, short_sentence
from jobd.cli.base.output import age
from jobd.cli.base.remarks import is_watched
from jobd.cli.base.screen_reads import accepts_short_ids
from jobd.client.job_names import folder_of

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson, RunJson


_JOBS: Final[tuple[Column[JobJson], ...]] = (
    ("NAME", display_name),
    ("STATUS", short_sentence),
    ("AGE", lambda job: age(job["submitted_at"])),
    ("FOLDER", folder_of),
)
_RUNS: Final[tuple[Column[RunJson], ...]] = (
    ("STATUS", cells.text("state")),
    ("AGE", lambda run: age(run["created_at"])),
)
_COLUMNS: Final[dict[str, tuple[Column[Any], ...]]] = {"job": _JOBS, "run": _RUNS}
_LAYOUT: Final[Layout[Mapping[str, Any]]] = Layout(shorten=("NAME", "STATUS", "FOLDER"))


def candidate_lines(client: Client, noun: str, found: Sequence[JobJson | RunJson]) -> list[str]:
    """Return the lines for stderr, each with an id that the reader can use instead of the name."""
    if is_watched():
        id_of = cells.short_id() if accepts_short_ids(client) else cells.text("id")
        return list_lines(_LAYOUT, found, [("ID", id_of), *_COLUMNS[noun]])
    lines = []
    for work in found:
        texts = [cell(work) or "" for _, cell in _COLUMNS[noun]]
        lines.append("  ".join([f"{noun}/{work['id']}", *texts]).rstrip())
    return lines
