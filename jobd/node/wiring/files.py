"""Open a node's chunk store, and start the actors that manage file sets."""

from __future__ import annotations

from contextlib import closing
from functools import partial
from pathlib import Path
from typing import Final

from actors import addresses, limits
from actors.backends.chunk_store import DiskChunks
from actors.backends.job_folders.tree_directories import TreeDirectories
from actors.controllers.file_sets import FileSetHome
from actors.core.cluster.peers import Peers
from actors.core.store.view import View
from actors.execution.inputs.tree_keeper import TreeKeeper
from actors.execution.inputs.trees import Trees
from actors.execution.keep_awake import StayAwake
from actors.files.keeper import FileKeeper
from actors.files.node_files import NodeFiles
from actors.runtime import LoopHost
from jobd.node.wiring.actors import PinnedActors

FILES: Final = "files"  # in a data directory, and in a backup


def open_chunks(data: Path, max_percent: int = limits.FILES_DISK_PERCENT) -> DiskChunks:
    """Return the chunk store of a data directory."""
    return DiskChunks(data / FILES, max_percent=max_percent)


def marked_sets(data: Path) -> set[str]:
    """Return the file sets that a stopped node holds."""
    with closing(open_chunks(data)) as chunks:
        return set(chunks.marked())


def start_files(
    actors: PinnedActors, host: LoopHost, view: View, peers: Peers, files: NodeFiles
) -> None:
    """Spawn the keeper of this node's file sets, and the controller that expires them."""
    stay_awake = partial(host.tell, addresses.KEEP_AWAKE, StayAwake("transferring files"))
    actors.spawn(addresses.FILES, lambda: FileKeeper(host, view, peers, files, stay_awake))
    actors.spawn(addresses.FILE_SETS, lambda: FileSetHome(view, peers))


def start_trees(actors: PinnedActors, view: View, node: str, files: NodeFiles, data: Path) -> Trees:
    """Spawn the keeper of this node's unpacked datasets, and return the slots' service."""
    trees = Trees(TreeDirectories(data / "trees"), view, node, files)
    actors.spawn(addresses.TREES, lambda: TreeKeeper(view, node, trees))
    return trees
