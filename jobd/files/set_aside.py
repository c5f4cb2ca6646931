"""Keep the local files that a download is about to replace."""

from __future__ import annotations

import os
import shutil
import tempfile
import time
from collections.abc import Sequence
from pathlib import Path

from actors.errors import Conflict
from jobd.files.ignore import REPLACED
from jobd.files.sizes import some_of


def set_aside(folder: Path, paths: Sequence[str]) -> str:
    """Link or copy files into a new folder that Git ignores, and return that. Raises Conflict."""
    top = folder / REPLACED
    try:
        top.mkdir(exist_ok=True)
        if not os.path.lexists(ignore := top / ".gitignore"):
            ignore.write_text("*\n", "utf-8")
        kept = Path(tempfile.mkdtemp(prefix=time.strftime("%Y-%m-%d-"), dir=top))
        for path in paths:
            (kept / path).parent.mkdir(parents=True, exist_ok=True)
            try:
                os.link(folder / path, kept / path)
            except OSError:  # the file system has no hard links
                shutil.copy2(folder / path, kept / path)
    except OSError as error:
        raise Conflict(
            f"the job's files would replace {some_of(paths)}, and {top} can't hold a copy: "
            f"{error.strerror}",
            remedy="Move your files elsewhere.",
        ) from error
    return f"{REPLACED}/{kept.name}"
