"""The advice for a node that can't continue with its data directory."""

from __future__ import annotations

from typing import Final

# Workspaces and named volumes have no other copy. The new node finds the workspaces in `work/`.
# The volumes are those of commands in an older service, of isolated jobs, and of containerd.
CLEAR_DATA: Final = (
    "delete everything in its data directory except keys/, work/, .cache/, isolated/ and "
    "containers/volumes/"
)
