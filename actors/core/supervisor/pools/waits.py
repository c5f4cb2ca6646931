"""Say what a job waits for in its pool. A pool sends nothing but this sentence to the node."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Final

from actors.core.text.sizes import size_text

NO_MACHINE: Final = "no machine of the cluster has"  # on Kubernetes
_NO_NODE: Final = "no Ray node has"  # the gateways of all releases say so


def why_waiting(demand: Mapping[str, float], nodes: Sequence[Mapping[str, float]]) -> str:
    """Return what a task with this demand waits for."""
    *others, last = (_amount(name, amount) for name, amount in demand.items())
    wanted = f"{', '.join(others)} and {last}" if others else last
    if any(all(node.get(name, 0) >= demand[name] for name in demand) for node in nodes):
        return f"waiting for a Ray worker with {wanted} free"
    return f"{_NO_NODE} {wanted}; waiting for one to join, or for Ray's autoscaler to add one"


def fits_no_machine(why: str) -> bool:
    """Return whether a job that waits for this reason needs a larger machine."""
    return why.startswith((_NO_NODE, NO_MACHINE))


def may_need_person(message: str) -> bool:
    """Return whether a message about a job's wait says that a machine or an image is missing."""
    return any(sign in message for sign in (_NO_NODE, NO_MACHINE, "failed to pull"))


def _amount(name: str, amount: float) -> str:
    if name == "memory":
        return f"{size_text(round(amount))} of memory"
    return f"{amount:g} {name}{'' if amount == 1 else 's'}"
