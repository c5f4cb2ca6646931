"""Read and write the files in the `.jobd-workspace/` of a project's folder."""

from __future__ import annotations

import os
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final, TypeVar

import msgspec

from actors.core.files.workspace_update import LOCAL_STATE
from actors.errors import InvalidInput
from actors.system.replace_file import replace_file

T = TypeVar("T")
MARK: Final = "workspace.json"


def has_workspace(folder: Path) -> bool:
    """Return whether a folder names a workspace."""
    return os.path.lexists(folder / LOCAL_STATE / MARK)


def read_state(folder: Path, name: str, kind: type[T]) -> T | None:
    """Return a file's value, or None if the file is missing or damaged."""
    with suppress(OSError, ValueError):
        return msgspec.msgpack.decode((folder / LOCAL_STATE / name).read_bytes(), type=kind)
    return None


def write_state(folder: Path, name: str, data: bytes) -> None:
    """Replace a file. Raises InvalidInput."""
    with changing_state(folder) as state:
        state.mkdir(exist_ok=True)
        replace_file(state / name, data, is_shared=True)


@contextmanager
def changing_state(folder: Path) -> Iterator[Path]:
    """Yield the state's directory, and turn an OSError into InvalidInput."""
    try:
        yield folder / LOCAL_STATE
    except OSError as error:
        raise InvalidInput(
            f"a workspace needs to write to {folder / LOCAL_STATE}: {error.strerror}",
            remedy="Make that folder writable, or use --project.",
        ) from error
