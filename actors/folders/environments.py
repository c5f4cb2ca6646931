"""Notice a virtual environment whose folder has moved. Its scripts still name the former path."""

from __future__ import annotations

import os
import re
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.model.notice import Notice

_ABSOLUTE: Final = re.compile(rb"""VIRTUAL_ENV=['"]?/""")  # unlike a relocatable environment
_SCRIPT_BYTES: Final = 64 * 1024


def moved_warnings(folder: Path) -> tuple[Notice, ...]:
    """Return a warning if an environment at the top of a folder was created at another path."""
    with suppress(OSError):
        for environment in (each.parent for each in folder.glob("*/pyvenv.cfg")):
            if not environment.is_symlink() and _has_moved(environment):
                text = (
                    f"the job's folder has a new path, so its virtual environment "
                    f"{environment.name!r} may fail, or silently use the machine's Python"
                )
                remedy = "delete it at the start of the job, or use --project instead"
                return (Notice("moved_environment", text, remedy),)
    return ()


def _has_moved(environment: Path) -> bool:
    if not (script := environment / "bin/activate").is_file():
        return False
    with script.open("rb") as file:
        text = file.read(_SCRIPT_BYTES)
    paths = map(os.fsencode, (environment, environment.resolve()))
    return bool(_ABSOLUTE.search(text)) and not any(path in text for path in paths)
