"""Tell Podman from Docker, whose API it serves."""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any, Final

GPUS_SINCE: Final = (5, 4)  # an older Podman would run a container without its GPUs


def podman_version(version: Mapping[str, Any]) -> tuple[int, ...]:
    """Return the major and minor version in a response to `/version`, or nothing for Docker."""
    is_podman = any(part["Name"] == "Podman Engine" for part in version.get("Components") or ())
    return tuple(map(int, re.findall(r"\d+", version["Version"])[:2])) if is_podman else ()
