"""`jobd.File`."""

from __future__ import annotations

import os
import shutil
from pathlib import Path
from typing import Any


class File:
    """A local file whose name and contents travel as an argument or a result.

    Use it wherever Python accepts a path. A file that you receive is temporary: an argument lasts
    until its call ends, and a result until your program exits.
    """

    __module__ = "jobd"

    def __init__(self, path: str | os.PathLike[str]) -> None:
        self.path = Path(path).absolute()

    def __fspath__(self) -> str:
        return str(self.path)

    __str__ = __fspath__

    def __repr__(self) -> str:
        return f"jobd.File({str(self.path)!r})"

    def save(self, to: str | os.PathLike[str]) -> Path:
        """Copy the file to a path or into an existing folder, and return the copy's path."""
        return Path(shutil.copy(self.path, to))

    @classmethod
    def __get_pydantic_core_schema__(cls, _source: object, _handler: object) -> dict[str, Any]:
        return {"type": "is-instance", "cls": cls}
