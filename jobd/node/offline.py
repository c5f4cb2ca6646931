"""`jobd force-epoch`: confirm with the operator, then make a stopped node its own cluster."""

from __future__ import annotations

import os
import time
from collections.abc import Callable
from pathlib import Path

from actors.core.text.starting_over import CLEAR_DATA
from actors.errors import Conflict, DataDirectory
from jobd.node.data.data_directory import NodeDirectory, new_node_id


def force_alone(
    path: Path, *, confirm: Callable[[str], bool] | None, say: Callable[[str], object]
) -> None:
    """Make a node a cluster of its own, once that is confirmed.

    Raises DataDirectory (in use, or no node's), Conflict (not confirmed), Corrupt.
    """
    from jobd.node.wiring.force_epoch import force_epoch, look

    if not (path / "format").exists():
        raise DataDirectory(
            f"{path} is not a data directory", remedy="specify the data directory with --data"
        )
    os.umask(0o077)
    directory = NodeDirectory.open(path, new_id=new_node_id())
    try:
        found = look(directory)
        others = found.others
        say(f"node {directory.node_id} of the cluster {found.cluster}, epoch {found.epoch}:")
        say(f"  it has executed {found.executed} commands, up to revision {found.revision}")
        say("  it will continue as the only voter, under a new cluster id")
        if others:
            say(f"  the other voters ({len(others)}) will be removed and can't come back:")
            for node in others:
                say(f"    {node}")
            say("  acknowledged writes that only they had will be lost; to reuse such a node,")
            say(f"  {CLEAR_DATA}, and join it again")
        for sentence in found.lacking:
            say(f"  {sentence}")
        if confirm is not None and not confirm("Is the quorum permanently lost?"):
            raise Conflict("nothing was changed")
        done = force_epoch(directory, time.time_ns() // 1_000_000)
        say(f"the cluster {done.cluster} begins at revision {done.revision}")
        say("remove any bootstrap_peers from the node's configuration, then start it")
    finally:
        directory.close()
