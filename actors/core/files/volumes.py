"""The named volumes of commands and Python jobs.

A process has no mounts, so its volume is a folder in `~/.cache` with a link at the volume's target.
The link arrives with the job's files, and so doesn't count as a file that the job wrote.
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Final, Protocol

from actors.core.files.listing import FileEntry
from actors.model.spec import PROCESS_TYPES, JobSpec

CACHES: Final = ".cache"  # in a home
VOLUME_PREFIX: Final = "jobd-volume-"  # keeps volumes apart from the caches of programs


def linked_volumes(spec: JobSpec) -> dict[str, str]:
    """Return the names of a process's volumes by their targets."""
    if spec.type not in PROCESS_TYPES:
        return {}
    return {volume["target"]: volume["source"] for volume in spec.backend.get("volumes", ())}


class VolumeStore(Protocol):
    """The volumes on this node. Methods block, and raise JobdError."""

    def create(self, spec: JobSpec, sent: Sequence[FileEntry] = ()) -> dict[str, str]:
        """Create a job's volumes with the `sent` folders in them. Return their paths by target."""

    def link(self, paths: Mapping[str, str], top: Path) -> None:
        """Put the links to volumes into a working directory."""
