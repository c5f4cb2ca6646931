"""Find the file in which NVIDIA's toolkit describes the GPUs to container engines (CDI)."""

from __future__ import annotations

import re
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Final, NamedTuple

CDI_FOLDERS: Final = ("/etc/cdi", "/var/run/cdi")
CDI_KIND: Final = "nvidia.com/gpu"
_KIND: Final = re.compile(rf"""kind"?:\s*["']?{CDI_KIND}""")  # not management.nvidia.com/gpu
_HOST_PATH: Final = re.compile(r"""hostPath"?:\s*["']?(/[^"'\n]*)""")  # in YAML or JSON


class CdiFile(NamedTuple):
    """A CDI file. It names libraries by version, so they are `missing` after a driver update."""

    path: Path
    missing: list[str]


def find_cdi_file(folders: Sequence[str]) -> CdiFile | None:
    """Return the file that an engine uses. A later folder overrides the earlier folders."""
    for file in (file for folder in reversed(folders) for file in Path(folder).glob("*")):
        with suppress(OSError, UnicodeError):
            if file.suffix in (".json", ".yaml") and _KIND.search(text := file.read_text()):
                return CdiFile(file, list(filter(_is_missing, _HOST_PATH.findall(text))))
    return None


def _is_missing(path: str) -> bool:
    with suppress(PermissionError):  # the engine may see more than the node does
        return not Path(path).exists()
    return False
