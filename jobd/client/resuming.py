"""Build the spec of a resume from the old job's spec, for both the library and `jobctl`."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from actors.core.files.listing import read_page, read_root
from actors.core.python.variables import PROJECT, PROJECT_CHOICES
from actors.errors import InvalidInput
from jobd.client.endpoints import Ops
from jobd.client.flow import Flow
from jobd.client.operation import body_of
from jobd.client.spec_changes import changed
from jobd.files.spec_values import read_spec_values


def inherited_spec(job_id: str, keys: Mapping[str, Any]) -> Flow[dict[str, Any]]:
    """Return the spec from which a resume of a job starts, for `with_changes` with these keys."""
    try:
        reply = yield Ops.get_job_source(job_id, resume=True)
    except InvalidInput:
        raise InvalidInput(
            "the node is too old to resume a job with changes",
            remedy="Upgrade it, or give the whole spec.",
        ) from None
    spec = dict(read_spec_values(reply["source"].encode()))
    paths = {Path(each) for each in keys.get("files") or () if isinstance(each, str | os.PathLike)}
    for entry in spec.get("files", ()):
        if (source := Path(entry.get("source", ""))) in paths and source.is_file():
            entry["name"] = yield from _name_in(entry["set"])
    return spec


def _name_in(digest: str) -> Flow[str]:
    """Return the name of a set's only file. Its spec no longer shows whether it was renamed."""
    root = read_root(digest, (yield Ops.get_listing_chunk(digest, digest).reading(body_of)))
    if root.summary.files != 1:
        return ""
    page = yield Ops.get_listing_chunk(digest, root.pages[0][0]).reading(body_of)
    return read_page(page)[0].path


def with_changes(old: dict[str, Any], keys: Mapping[str, Any]) -> dict[str, Any]:
    """Return an inherited spec with these keys, and without the keys that they make stale."""
    if old["type"] == "python":
        if "code" in keys:
            old = _without_script_needs(old)
        if "project" in keys:
            old = _without_project(old)
    return changed(old, keys)


def _without_script_needs(spec: dict[str, Any]) -> dict[str, Any]:
    """Remove the requirements that the node has copied from the script's own block."""
    from actors.core.spec.job_types.requirements import script_needs

    needs = script_needs(spec.get("code") or "", spec.get("environment"))
    own = [each for each in spec.get("dependencies", ()) if each not in needs.dependencies]
    python = None if spec.get("python") == needs.python else spec.get("python")
    return spec | {"dependencies": own, "python": python}


def _without_project(spec: dict[str, Any]) -> dict[str, Any]:
    """Remove the pins and the code for which `project` stood (`jobd/files/project.py`)."""
    from jobd.files.project import LOCK_LABEL
    from jobd.files.project_marks import own_values

    def is_of_project(entry: dict[str, Any]) -> bool:
        source = entry.get("source", "")
        is_code = Path(source).is_absolute() and not os.path.isfile(source)  # noqa: PTH113
        return "target" not in entry and (is_code or source == LOCK_LABEL)

    variables = spec.get("environment", {})
    if PROJECT not in variables:
        return spec
    chosen: dict[str, list[str]] = {}
    for option in variables.get(PROJECT_CHOICES, "").split():
        kind, _, name = option.removeprefix("--").partition("=")
        chosen.setdefault(f"{kind}s", []).append(name)
    files = [each for each in spec.get("files", ()) if not is_of_project(each)]
    return spec | chosen | own_values(spec) | {"files": files}
