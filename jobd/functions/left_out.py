"""Name the ignored files of a project, which a deployed app may need although Git doesn't."""

from __future__ import annotations

import re
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any, Final

from jobd.client.sent_again import absolute
from jobd.files.ignore import IGNORED, JOBDIGNORE, data_folders
from jobd.files.project import code_folder
from jobd.files.selection import select_folder
from jobd.files.sizes import some_of

_OF_TOOLS: Final = re.compile(r"(.*/)?(\.[^/]*|__pycache__|node_modules|[^/]*\.(pyc|egg-info))/?")


def left_out_of(specs: Sequence[dict[str, Any]]) -> str:
    """Return a sentence about the ignored files in the projects of these specs, or ""."""
    folders = {code_folder(Path(spec["project"])) for spec in specs if "project" in spec}
    named = {
        absolute(entry["source"])
        for spec in specs
        for entry in spec.get("files") or ()
        if isinstance(entry, Mapping) and "source" in entry
    }
    paths = [
        path
        for folder in folders
        for path in select_folder(folder).left_out.get(IGNORED, ())
        if not (_OF_TOOLS.fullmatch(path) or _is_no_part(folder / path))
        and not any(each.is_relative_to(absolute(folder / path)) for each in named)
    ]
    return (
        f"these ignored files are left out: {some_of(paths)}. To send those that the app needs, "
        f"add lines such as `!{min(paths)}` to {JOBDIGNORE}."
        if paths
        else ""
    )


def _is_no_part(path: Path) -> bool:
    return path in data_folders or (path / "pyvenv.cfg").exists()
