"""Find your changes to the paths that a run once sent from elsewhere, such as `../shared`.

Their files stay in the workspace, so a later run would read an old version.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator, Mapping
from contextlib import suppress
from pathlib import Path

from actors.errors import InvalidInput, TooLarge
from actors.folders.packing import pack
from jobd.files.digest_cache import DigestFile
from jobd.files.sources import Source, select
from jobd.files.workspaces.ignored_paths import Changes
from jobd.files.workspaces.local_workspace import OutsidePath


def as_sent(paths: Mapping[str, Path]) -> dict[str, OutsidePath]:
    """Describe some paths by their places in the job. Sending them has cached their digests."""
    return {place: OutsidePath(os.fsencode(path), _digest(path)) for place, path in paths.items()}


def outside_changes(
    known: Mapping[str, OutsidePath], is_brought: Callable[[str], bool]
) -> Iterator[Changes]:
    """Yield each place to which a run brings nothing, although your files for it have changed."""
    for place, sent in known.items():
        path = Path(os.fsdecode(sent.path))
        if not is_brought(place) and os.path.exists(path) and _digest(path) != sent.digest:  # noqa: PTH110 - never raises
            yield Changes(place, [place], "this run doesn't send it")


def _digest(path: Path) -> str:
    with suppress(InvalidInput, TooLarge):  # sending the path reports that
        found = select(Source(str(path), path, "" if path.is_dir() else path.name)).found
        digest = pack(found, cache=(cache := DigestFile(path)), strict=False).summary.digest
        cache.save()
        return digest
    return ""
