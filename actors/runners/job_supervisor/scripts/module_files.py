"""Read the modules that a JavaScript job has among its files, because a worker can't open files."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path
from typing import Final

from actors.core.supervisor.launch import Launch
from actors.errors import InvalidInput
from actors.folders.script_modules import read_modules
from actors.runners.javascript.messages import Source

_PIECE_CHARS: Final = 512 * 1024  # so that a piece fits into a frame


def sources_of(launch: Launch) -> list[Source]:
    """Return the job's files in pieces for its worker. Raises InvalidInput."""
    script = launch.script
    if script is None or not script.has_files or launch.cwd is None:
        return []
    modules = dict(_read(Path(launch.cwd)))
    if script.code not in modules and script.code not in script.modules:
        raise InvalidInput(f"the module {script.code} is not among the job's files")
    return [
        Source(name, text[start : start + _PIECE_CHARS])
        for name, text in modules.items()
        for start in range(0, len(text) or 1, _PIECE_CHARS)
    ]


def _read(folder: Path) -> Iterator[tuple[str, str]]:
    files = (Path(parent, name) for parent, _, names in os.walk(folder) for name in names)
    return read_modules((file.relative_to(folder).as_posix(), file) for file in files)
