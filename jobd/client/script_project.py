"""Tell the node from which project a script comes, which then owns what that script registers."""

from __future__ import annotations

import sys
from collections.abc import Iterable
from pathlib import Path


def is_script(values: object) -> bool:
    """Return whether a value is the spec of a JavaScript job."""
    return isinstance(values, dict) and values.get("type") in ("js", "javascript")


def script_headers(folders: Iterable[Path]) -> dict[str, str]:
    """Return the header for scripts from these folders. A request can name only one project."""
    from actors.model.project import Claim  # other jobs need none of these
    from jobd.api.base.project_header import project_headers
    from jobd.files.project_identity import project_of

    projects = {project_of(folder) for folder in set(folders)}
    return project_headers(Claim(projects.pop(), is_for_scripts=True)) if len(projects) == 1 else {}


def program_folder() -> Path:
    """Return the folder of this process's main file, or the current one if it has none."""
    return Path(getattr(sys.modules.get("__main__"), "__file__", None) or "").parent
