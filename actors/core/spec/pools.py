"""Refuse the keys of a job that its pool can't honour.

The job's type tells the kind of pool, so this needs no knowledge of the nodes' configuration.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Any, Final

from actors.core.spec.job_types.job_type import Values
from actors.core.spec.problems import Problems
from actors.core.supervisor.pools.settings import KINDS

_CHOOSES_GPUS: Final = "the pool chooses whole GPUs, so give only their number"
_CHOOSES_MACHINE: Final = "the pool chooses the machine"
# Each key, as a path with dots, and the reason why it can't work.
_IN_ANY_POOL: Final = {
    "checkpoint": "the next attempt may run on another machine",
    "expires": "use schedule_timeout, which includes the wait in the pool",
    "placement.labels": _CHOOSES_MACHINE,
    "placement.node": _CHOOSES_MACHINE,
    "placement.spread": _CHOOSES_MACHINE,
    "preempt": "jobs in a pool have no checkpoints, so none can be interrupted",
    "resources.gpu.compute": _CHOOSES_GPUS,
    "resources.gpu.driver": _CHOOSES_GPUS,
    "resources.gpu.memory": _CHOOSES_GPUS,
    "resources.gpu.mig": _CHOOSES_GPUS,
    "resources.gpu.model": _CHOOSES_GPUS,
    "resources.gpu.uuid": _CHOOSES_GPUS,
}
_REFUSED: Final = {
    "ray": {
        "user": "jobs run as the user of Ray's workers",
    },
    "kubernetes": {
        "devices": "a Pod gets devices from the plugins of its cluster",
        "limits": "a Pod can't set them",
        "network": "a Pod uses the network of its cluster",
        "ports": "a Pod publishes no ports on the node",
        "ulimits": "a Pod can't set them",
        "volumes": "use files, or add the volume to the pool's pod_template",
    },
}


def check_pool(written: Values, type_: str, problems: Problems) -> None:
    """Add a problem for each key of a spec that can't work in the pool that the spec names."""
    if _at(written, "placement.pool") is None:
        return
    kind = next((kind for kind, each in KINDS.items() if type_ in each.job_types), None)
    if kind is None:
        runs = ", and ".join(each.description for each in KINDS.values())
        problems.add(("placement", "pool"), f"a job of type {type_} can't run in a pool: {runs}")
        return
    refusal = f"a job in a {KINDS[kind].title} pool does not support"
    for key, why in (_IN_ANY_POOL | _REFUSED[kind]).items():
        if _at(written, key) is not None:
            problems.add(tuple(key.split(".")), f"{refusal} {key}: {why}")
    if kind == "kubernetes":
        for key, text in _refused_in_pods(written):
            problems.add((key,), f"{refusal} {text}")


def _refused_in_pods(written: Values) -> Iterator[tuple[str, str]]:
    """Yield the keys that a Pod supports with other values, each with its explanation."""
    if written.get("stdin") == "input":
        yield "stdin", "`stdin: input`: read the file $JOBD_INPUT instead"
    if written.get("init") is False:
        yield "init", "`init: false`: the Pod's own init process is always process 1"
    if not re.fullmatch(r"[0-9]+(:[0-9]+)?", str(written.get("user") or 0)):
        yield "user", 'a user or group by name: give their numbers, such as "1000:1000"'
    if "host-gateway" in str(written.get("extra_hosts")):
        yield "extra_hosts", "host-gateway: a Pod doesn't run on a JobD node, so give an address"


def _at(value: Any, key: str) -> Any:
    for name in key.split("."):
        value = value.get(name) if type(value) is dict else None
    return value
