"""Supply the imported version of a module that is sent as a file, even after an edit."""

from __future__ import annotations

import atexit
import importlib.util
import io
import shutil
import tempfile
import tokenize
from contextlib import suppress
from functools import cache
from pathlib import Path


def file_with(code: str, file: Path) -> Path:
    """Return the file if it still has this code, and otherwise a copy that lasts until exit."""
    with suppress(OSError, SyntaxError, ValueError):
        if importlib.util.decode_source(file.read_bytes()) == code:
            return file
    if not _copy(code, file.name).exists():  # the system may clean up old temporary files
        _copy.cache_clear()
    return _copy(code, file.name)


@cache
def _copy(code: str, name: str) -> Path:
    folder = Path(tempfile.mkdtemp(prefix="jobd-module-"))
    atexit.register(shutil.rmtree, folder, ignore_errors=True)
    encoding, _ = tokenize.detect_encoding(io.BytesIO(code.encode()).readline)
    (folder / name).write_bytes(code.encode(encoding))
    return folder / name
