"""Carry a release's archive between nodes as a file set."""

from __future__ import annotations

import asyncio
from contextlib import aclosing
from pathlib import Path

from actors import limits
from actors.errors import Conflict, InvalidInput, ReadOnly
from actors.files.node_files import NodeFiles
from actors.folders.packing import pack
from actors.folders.walking import walk
from jobd.api.views.node_views import NodeView
from jobd.release.installed import Release
from jobd.release.installer.manifest import ARCHIVE_COPY


async def offer(
    files: NodeFiles, release: Release | None, node: str, target: NodeView
) -> tuple[str, str]:
    """Store this node's release as a file set. Return the digests of the set and of the archive.

    Raises Conflict if it has none or would downgrade the target, and the errors of `take`.
    """
    if release is None:
        raise Conflict(
            f"node {node} has no release to send, because it was installed without an archive",
            remedy="Name an archive: `jobctl node upgrade NODE jobd-VERSION.zip`. "
            "`scripts/release` builds it.",
        )
    if _is_older(release.version, target.version):
        raise Conflict(
            f"node {target.id} runs JobD {target.version}, which is newer than the release "
            f"{release.version} of node {node}",
            remedy=f"Upgrade the older node first, or contact {target.name} itself. To downgrade "
            f"it, name an archive: `jobctl node upgrade {target.name} jobd-{release.version}.zip`.",
        )
    packed = await files.take(lambda store: pack(walk(release.archive, ARCHIVE_COPY), store=store))
    return packed.summary.digest, release.digest


def _is_older(version: str, other: str) -> bool:
    from packaging.version import InvalidVersion, Version

    try:
        return Version(version) < Version(other)
    except InvalidVersion:  # such as the empty version of a node that has never been heard
        return False


async def save(files: NodeFiles, file_set: str, path: Path) -> None:
    """Write the only file of a set to a path. Raises InvalidInput, ReadOnly, and as `fetch`."""
    entries = await files.entries(file_set)
    if [entry.kind for entry in entries] != ["file"]:
        raise InvalidInput(
            f"the file set {file_set} is not a release of JobD",
            remedy="Upload the archive jobd-VERSION.zip as the only file of a set.",
        )
    if entries[0].size_bytes > limits.RELEASE_BYTES:
        raise InvalidInput(
            f"the file has more than {limits.RELEASE_BYTES} bytes (RELEASE_BYTES)",
            remedy="Send an archive that `scripts/release` has built.",
        )
    await files.fetch(file_set)
    try:
        with await asyncio.to_thread(path.open, "wb") as file:
            async with aclosing(files.read(file_set, entries[0].chunks)) as chunks:
                async for data in chunks:
                    await asyncio.to_thread(file.write, data)
    except OSError as error:
        raise ReadOnly(
            f"can't write {path}: {error.strerror}", remedy="Check the node's disk."
        ) from None
