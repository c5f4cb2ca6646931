"""The variables by which a client connects to a cluster, and where a job may get them from.

A job that gets an attempt's token must call its own node with that token. Otherwise its calls
aren't its children, and it lends no slot while it waits. An env file often belongs to a service,
so it never supplies these variables to such a job.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

from actors.model.notice import Notice

CLUSTER: Final = ("JOBD_URL", "JOBD_ADDRESS", "JOBD_DATA", "JOBD_CONTEXT")
CLUSTER_OR_TOKEN: Final = (*CLUSTER, "JOBD_TOKEN")  # a job that sets one gets no attempt's token
CONNECTION: Final = (*CLUSTER_OR_TOKEN, "JOBD_KEY", "JOBD_KEY_FILE", "JOBD_CA", "JOBD_OWN_NODE")


def names_to_leave_out(of_file: Iterable[str], own: Iterable[str]) -> list[str]:
    """Return the variables of an env file that a Python job on a node doesn't get."""
    if set(own).isdisjoint(CLUSTER_OR_TOKEN):
        return sorted(set(of_file).intersection(CONNECTION))
    return []


def left_out_notice(names: Iterable[str], file: str) -> Notice:
    """Return the notice about the result of `names_to_leave_out`."""
    return Notice(
        "connection_in_env_file",
        f"the job calls its own cluster with its own token, so it doesn't get {', '.join(names)} "
        f"from {file}",
        "keep such variables in another file, or set JOBD_URL in `environment` to call another "
        "cluster",
    )
