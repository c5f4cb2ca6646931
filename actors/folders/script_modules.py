"""Read the files of a JavaScript job, all of which must be modules.

A client checks the files that it sends. The node checks them again, because they can also come from
a download or from another job.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Final

from actors.errors import InvalidInput
from actors.limits import SCRIPT_FILES, SCRIPT_FILES_BYTES

_RULE: Final = "but all files of a JavaScript job must be modules"
_REMEDY: Final = "Leave it out of `files`, or list it in .jobdignore."


def read_modules(files: Iterable[tuple[str, Path]]) -> Iterator[tuple[str, str]]:
    """Yield the name and the text of each file. Raises InvalidInput."""
    size_bytes = 0
    for count, (name, file) in enumerate(files, 1):
        if file.is_symlink():  # it could lead to any file of the node
            raise InvalidInput(f"{name} is a link, {_RULE}", remedy=_REMEDY)
        try:
            size_bytes += file.stat().st_size
            if size_bytes > SCRIPT_FILES_BYTES or count > SCRIPT_FILES:
                raise InvalidInput(
                    f"a JavaScript job can have at most {SCRIPT_FILES} files (SCRIPT_FILES) with "
                    f"{SCRIPT_FILES_BYTES} bytes in total (SCRIPT_FILES_BYTES)",
                    remedy="Leave out the files that it doesn't import, or bundle its modules.",
                )
            yield name, file.read_bytes().decode()
        except UnicodeDecodeError:
            raise InvalidInput(f"{name} is not UTF-8 text, {_RULE}", remedy=_REMEDY) from None
        except OSError as error:
            raise InvalidInput(f"{name} can't be read as a module: {error}") from None
