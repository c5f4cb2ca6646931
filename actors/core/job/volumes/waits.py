"""Keep a single job waiting for the nodes that have its named volume.

Rules:
- A one-off job waits for them even if they are away or cordoned, because a fresh volume would give
  it a wrong result. It doesn't wait for a node that could never run it.
- Saved work that spreads waits for them only while they take work, so it still fails over.
- A `placement`, the node of saved work and the wait for a checkpoint come first.
- Fan-outs, maps, sweeps, broadcasts and the calls of apps use all nodes.
"""

from __future__ import annotations

from typing import NamedTuple

from actors.core.cluster.node_names import name_of
from actors.core.job.files.checkpoint_wait import bound_to, lasting_obstacles
from actors.core.job.usual_node.nodes import absence_of, all_nodes, other_nodes
from actors.core.job.usual_node.ties import tie_of
from actors.core.job.volumes.records import best_stocked, named_volumes, nodes_with
from actors.core.job.work import Work
from actors.core.python.own_keys import has_map_label
from actors.core.spec.machine_signs import is_unplaced
from actors.core.store.view import View
from actors.model import keys
from actors.model.job import Job
from actors.model.labels import swept_values
from actors.model.spec import JobSpec


class VolumeWait(NamedTuple):
    """The nodes that may claim a job, and the name of a volume that they all have."""

    nodes: tuple[str, ...]
    volume: str
    fails_over: bool

    def matters(self, view: View, spec: JobSpec) -> bool:
        """Return whether the wait keeps a job from any node that could run it."""
        return any(node not in self.nodes for node in other_nodes(view, self.nodes[0], spec))

    def text(self, view: View) -> str:
        """Return words such as `node pc, which has its volume db and is away`."""
        if self.nodes[1:]:
            names = " or ".join(name_of(view, node) for node in self.nodes)
            return f"node {names}, which have its volume {self.volume}"
        (node,) = self.nodes
        text = f"node {name_of(view, node)}, which has its volume {self.volume}"
        return f"{text} and {absence}" if (absence := absence_of(view, node)) else text


def volume_wait(view: View, work: Work, now_ms: int) -> VolumeWait | None:
    """Return a job's wait for its volume, unless it first waits for its checkpoint."""
    if "volumes" not in work.spec.backend:
        return None
    saved = bound_to(view, work.job_id, work.job, work.task_index, work.record, work.spec)
    return None if saved and saved.holds(now_ms) else wait_for_volume(view, work.job, work.spec)


def wait_for_volume(view: View, job: Job, spec: JobSpec) -> VolumeWait | None:
    """Like `volume_wait`, whatever the job's checkpoint. Return None if any node will do."""
    volumes = named_volumes(spec)
    if not volumes or not is_unplaced(spec) or _is_one_of_many(job, spec):
        return None
    tie = tie_of(view, job, spec)
    if tie is not None and (tie.node or tie.part.is_many):
        return None
    is_able = _could_ever_run if tie is None else _takes
    able = [node for node in _holders(view, spec) if is_able(view, node, spec)]
    nodes = best_stocked(view, spec, able)
    if not nodes or nodes == all_nodes(view):
        return None
    volume = next(each for each in volumes if nodes[0] in nodes_with(view, each))
    return VolumeWait(tuple(nodes), keys.last(volume), fails_over=tie is not None)


def keys_behind_wait(view: View, spec: JobSpec) -> list[str]:
    """Return the keys whose change may begin or end a job's wait for its volume."""
    of_nodes = (key for n in _holders(view, spec) for key in (keys.node(n), keys.session(n)))
    return [*named_volumes(spec), *of_nodes]


def _holders(view: View, spec: JobSpec) -> list[str]:
    return sorted({node for volume in named_volumes(spec) for node in nodes_with(view, volume)})


def _is_one_of_many(job: Job, spec: JobSpec) -> bool:
    if spec.fanned_out or has_map_label(spec.labels) or swept_values(spec.labels):
        return True
    return job.cause is not None and job.cause.kind == "broadcast"


def _could_ever_run(view: View, node: str, spec: JobSpec) -> bool:
    """A node that has a container's volume has an engine too, even if that is stopped now."""
    codes = {reason.code for reason in lasting_obstacles(view, node, spec)}
    return not codes or (codes == {"executor"} and spec.type == "container")


def _takes(view: View, node: str, spec: JobSpec) -> bool:
    return not (absence_of(view, node) or lasting_obstacles(view, node, spec))
