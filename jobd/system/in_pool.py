"""Explain why a Python job in a pool has no cluster to call."""

from __future__ import annotations

from collections.abc import Container

from actors.errors import ConfigError


def check_has_cluster(variables: Container[str]) -> None:
    """Raise ConfigError in a pool's job, unless the job's own variables name a cluster."""
    if "JOBD_IN_POOL" not in variables:
        return
    from actors.core.python.connection import CLUSTER  # other clients start without it

    if not any(name in variables for name in CLUSTER):
        raise ConfigError(
            "a job in a pool can't submit jobs or call JobD, because a pool has no connection to "
            "your nodes; run this function on a node, and put only its children in the pool"
        )
