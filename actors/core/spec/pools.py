"""Refuse the keys of a job that its pool can't honour, and drop those that are only hints.

This needs no knowledge of the nodes' configuration, so `supervisor/pools/kinds.py` has the rest.
"""

from __future__ import annotations

import posixpath
import re
from collections.abc import Iterator
from typing import Any, Final

from msgspec.structs import replace

from actors.core.spec.job_types.job_type import Values
from actors.core.spec.problems import Path, Problems
from actors.core.supervisor.container_rules import PUSH_INSTEAD
from actors.core.supervisor.volume import is_relative, volumes_of
from actors.model.notice import Notice

_CHOOSES_GPUS: Final = "the pool chooses whole GPUs, so give only their number"
_CHOOSES_MACHINE: Final = "the pool chooses the machine"
_NO_CONNECTION: Final = "JobD can't connect to a job in a pool"
# Each key, as a path with dots, and the reason why it can't work.
_IN_ANY_POOL: Final = {
    "expires": "use schedule_timeout, which includes the wait in the pool",
    "interactive": _NO_CONNECTION,
    "isolated": "only a node can isolate a job",
    "placement.labels": _CHOOSES_MACHINE,
    "placement.node": _CHOOSES_MACHINE,
    "resources.gpu.compute": _CHOOSES_GPUS,
    "resources.gpu.driver": _CHOOSES_GPUS,
    "resources.gpu.mig": _CHOOSES_GPUS,
    "resources.gpu.model": _CHOOSES_GPUS,
    "resources.gpu.uuid": _CHOOSES_GPUS,
    "trigger.serve": _NO_CONNECTION,
}
# The keys that a pool ignores, and what happens instead.
_NEW_PROCESS: Final = "each call in a pool starts a new process"
_HINTS: Final = {
    "durable": ("a durable function runs on a node", "give the pool to its children"),
    "placement.spread": (f"`spread` has no effect, because {_CHOOSES_MACHINE}", "remove it"),
    "preempt": ("`preempt` has no effect, because the pool decides which jobs run", "remove it"),
    "resources.gpu.memory": (
        "the job gets a whole GPU of the pool, whose memory JobD can't check",
        "give only the number of GPUs",
    ),
    "idle": (f"`idle` has no effect, because {_NEW_PROCESS}", "remove it"),
    "reuse": (f"`reuse` has no effect, because {_NEW_PROCESS}", "remove it"),
}
_OF_PROGRAMS: Final = {
    "user": "the pool chooses the user",
    "volumes": "a volume stays on one node, so send the files, or on Ray use a dataset",
}
_REFUSED: Final = {
    "command": _OF_PROGRAMS,
    "python": _OF_PROGRAMS,
    "container": {
        "build": f"run a command with a `project`, or for Kubernetes, {PUSH_INSTEAD}",
        "devices": "a Pod gets devices from the plugins of its cluster",
        "limits": "a Pod can't set them",
        "network": "a Pod uses the network of its cluster",
        "ports": "a Pod publishes no ports on the node",
        "ulimits": "a Pod can't set them",
    },
}


def pool_warnings(written: Values) -> Iterator[tuple[Path, Notice]]:
    """Yield a warning for each hint that asks for something."""
    if _at(written, "placement.pool") is None:
        return
    asked = [key for key in _HINTS if _at(written, key)]
    for key in ["durable"] if "durable" in asked else asked:
        yield tuple(key.split(".")), Notice("ignored_in_pool", *_HINTS[key])


def take_pool(written: Values, values: Values, type_: str, problems: Problems) -> None:
    """Add a problem for each key of a spec that can't work in the pool that the spec names."""
    if _at(written, "placement.pool") is None:
        if getattr(values.get("checkpoint"), "copy_every_ms", 0):
            if values.get("tasks", 1) > 1:
                problems.add(("checkpoint",), "a fan-out can have copy_every only in a pool")
            if values["checkpoint"].folder and written.get("cwd") and type_ != "container":
                problems.add(("cwd",), "copy_every can't copy the job's own cwd; remove either key")
        return
    if values.get("durable"):
        if values.get("placement") is not None:
            values["placement"] = replace(values["placement"], pool=None)
        return
    for hint in ("preempt", "reuse", "idle_ms"):
        values.pop(hint, None)
    if type_ not in _REFUSED:
        problems.add(("placement", "pool"), f"a job of type {type_} runs only on a node")
        return
    refusal = f"a {type_} job in a pool does not support"
    for key, why in (_IN_ANY_POOL | _REFUSED[type_]).items():
        if _at(written, key) is not None and _at(written, key) is not False:
            problems.add(tuple(key.split(".")), f"{refusal} {key}: {why}")
    if type_ != "container" and _at(written, "checkpoint.folder") and written.get("cwd"):
        problems.add(("cwd",), f"{refusal} cwd with checkpoint.folder: JobD can't move that folder")
    if type_ == "container":
        for key, text in _refused_in_pods(written):
            problems.add((key,), f"{refusal} {text}")


def _refused_in_pods(written: Values) -> Iterator[tuple[str, str]]:
    """Yield the keys that a Pod supports with other values, each with its explanation."""
    if written.get("stdin") == "input":
        yield "stdin", "`stdin: input`: read the file $JOBD_INPUT instead"
    if resumes_in_root(written):
        remedy = "leave out cwd, and the job starts in a folder that is kept"
        yield "cwd", f"cwd: the next attempt can't get the files of / back, so {remedy}"
    if written.get("init") is False:
        yield "init", "`init: false`: the Pod's own init process is always process 1"
    if not re.fullmatch(r"[0-9]+(:[0-9]+)?", str(written.get("user") or 0)):
        yield "user", 'a user or group by name: give their numbers, such as "1000:1000"'
    if not all(is_relative(str(each.get("source"))) for each in volumes_of(written)):
        remedy = "give a relative path for a copy, or add the volume to the pool's pod_template"
        yield "volumes", f"volumes: {remedy}"
    files = written.get("files")
    if type(files) is list and any(_at(each, "dataset") for each in files):
        yield "files", "datasets: add a volume with the data to the pool's pod_template"
    if "host-gateway" in str(written.get("extra_hosts")):
        yield "extra_hosts", "host-gateway: a Pod doesn't run on a JobD node, so give an address"


def resumes_in_root(written: Values) -> bool:
    """Return whether a resumable job starts in `/`, where its folder can't be mounted."""
    is_root = not posixpath.normpath(str(written.get("cwd") or ".")).strip("/")
    return is_root and bool(_at(written, "checkpoint.folder"))


def _at(value: Any, key: str) -> Any:
    for name in key.split("."):
        value = value.get(name) if type(value) is dict else None
    return value
