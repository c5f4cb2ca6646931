"""Warn before a submission if a project's packages may come from other indexes than you expect."""

from __future__ import annotations

from pathlib import Path
from typing import Any

from actors.core.python.variables import HASHES
from actors.model.notice import Notice
from jobd.files.projects.listed_packages import Packages
from jobd.files.projects.project_files import table_of, tables_in
from jobd.notices import report_once


def warn_of_own_index(packages: Packages, variables: dict[str, Any]) -> None:
    """Name the surprising effects of the indexes in a job's variables."""
    if packages.is_locked:
        if variables.get("UV_INDEX") and variables.get(HASHES) != "":
            text = "the job gets the builds in the lock file, even if UV_INDEX has others"
            remedy = "To change them, declare the index in your project, and run `uv lock`"
            report_once(Notice("index_not_used", text, remedy))
        return
    if packages.indexes.extra and "UV_INDEX" not in variables:
        text = "the job's own indexes replace --extra-index-url in requirements.txt"
        remedy = "To keep that index, set it as UV_INDEX"
        report_once(Notice("index_not_used", text, remedy))
    has_strategy = "UV_INDEX_STRATEGY" in variables or "index-strategy" in packages.settings.uv
    if variables.get("UV_INDEX") and not has_strategy:
        text = "each package on UV_INDEX hides its newer versions on the default index"
        remedy = (
            "Set UV_INDEX_STRATEGY to unsafe-best-match to get the newest, or to first-index to "
            "accept that. For PyTorch, set UV_TORCH_BACKEND instead, for example to cu126"
        )
        report_once(Notice("index_hides_versions", text, remedy))


def warn_of_foreign_indexes(folder: Path, packages: Packages) -> None:
    """Name the indexes that a project declares only for Poetry or PDM."""
    used = [packages.indexes.default, *packages.indexes.extra, *packages.indexes.links]
    used += [str(index.get("url")) for index in tables_in(packages.settings.uv.get("index"))]
    known = {url.rstrip("/") for url in used}
    for tool in "poetry", "pdm":
        for source in tables_in(table_of(folder, "tool", tool).get("source")):
            if "url" in source and str(source["url"]).rstrip("/") not in known:
                text = (
                    f"the job doesn't use the index {source.get('name')} in [tool.{tool}], so it "
                    "may get other builds"
                )
                remedy = "Declare it in [[tool.uv.index]], or in requirements.txt"
                report_once(Notice("index_not_used", text, remedy))
