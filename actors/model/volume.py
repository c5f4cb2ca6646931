"""Which nodes have a named volume. `actors/core/job/volumes` has the rules."""

from __future__ import annotations

from typing import Final

import msgspec

VOLUME_SCHEMA: Final = 13

# The scopes of volumes. A node keeps those of each scope apart, even if they have the same name.
CONTAINER: Final = "container"
ISOLATED: Final = "isolated"
CONFINED: Final = "confined"  # of the isolated jobs of tokens without `host`
HOME: Final = "home"
USER: Final = "user:"  # followed by the `user` of a command or a Python job


class VolumeNodes(msgspec.Struct, frozen=True, array_like=True):
    """volume/<scope>/<name>: the nodes that have a volume, or are about to create it."""

    nodes: tuple[str, ...]
