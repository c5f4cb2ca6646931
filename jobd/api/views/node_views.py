"""API response types for nodes and their actors."""

from __future__ import annotations

from typing import Any, Literal

import msgspec

from actors.model.reports import ActorReport
from jobd.api.base.stamp import Stamp
from jobd.api.views.page import Page

DrainMode = Literal["finish", "requeue"]


class Condition(msgspec.Struct, frozen=True):
    """A problem that limits what a node can do.

    Examples of `type` are `read_only`, `not_ready`, `isolated`, `clock_skew` and `outdated`.
    """

    type: str
    message: str


class DrainView(msgspec.Struct, frozen=True):
    """A drain in progress.

    In the mode `finish`, running jobs may finish until the deadline, if there is one, and are then
    interrupted. In the mode `requeue`, they are moved to other nodes immediately. `running` counts
    the attempts that are still on the node. At 0 the node is drained, and it stays drained until
    you uncordon it.
    """

    mode: DrainMode
    deadline: Stamp | None
    running: int


class SoleCopyView(msgspec.Struct, frozen=True):
    """Data that only one node has.

    `kind` is `artifacts`, `dataset`, `files`, `checkpoint`, `abandoned`, `folder` or `logs`. `name`
    is a dataset's name, or the id of a job or a workspace. `copying` means that another node
    fetches the data even without an evacuation. `problem` says why an evacuation doesn't copy it.
    A workspace is a `folder` that `moves`: the node doesn't keep its copy.
    """

    kind: str
    name: str | None
    description: str
    size_bytes: int | None
    copying: bool
    problem: str | None
    moves: bool = False


class MovedWorkspaceView(msgspec.Struct, frozen=True):
    """A workspace that is now on `node`. `problem` says why that node can't run its jobs."""

    id: str
    description: str
    size_bytes: int | None
    node: str
    problem: str | None


class SoleCopies(msgspec.Struct, frozen=True):
    """The data that would be lost with a node. `omitted` counts the entries that didn't fit.

    Only the node that got the request for an evacuation knows `evacuating`, and the workspaces
    that the last evacuation has `moved`. `progress` changes as long as data leaves the node, and is
    null if that node can't be asked. `stranded` has the unfinished jobs that can run on no other
    node, each with a node that could take it, or else an empty name.
    """

    data: list[SoleCopyView]
    omitted: int
    evacuating: bool
    progress: int | None
    stranded: dict[str, str] = {}
    moved: list[MovedWorkspaceView] = []


class LastChange(msgspec.Struct, frozen=True):
    """The last remote upgrade, change of settings or restart of a node that has ended.

    `state` is `done`, `failed` or `rolled_back`. `GET /nodes/{id}/machine` has the reason.
    """

    id: str
    kind: str
    state: str
    at: Stamp


class NodeView(msgspec.Struct, frozen=True, kw_only=True):
    """A node with its total and free resources, in the units of a job spec. Times are RFC 3339.

    `state` is `up`, `lost` (the other nodes have given up on it) or `left`. `heard_ms` is the time
    since the responding node last heard from this node, or null if there has been no contact since
    the responding node started. The version, labels, executors and totals are those reported at the
    last contact, and are empty or 0 before any contact. `executed` counts the consensus commands
    that the node has executed. `addresses` gives the address of each of its endpoints.
    `remote_upgrades` is true if an admin can upgrade and configure the node through the API.
    The response to a cordon or a drain has a `warning` if saved work is going to wait for the node.
    """

    id: str
    name: str
    version: str
    role: Literal["voter", "worker"]
    incarnation: int
    state: Literal["starting", "up", "lost", "left"]
    since: Stamp | None
    uptime_s: float | None
    heard_ms: int | None
    labels: dict[str, str]
    executors: list[str]
    slots_total: int
    slots_free: int
    cpu_milli_total: int
    cpu_milli_free: int
    memory_bytes_total: int
    memory_bytes_free: int
    cordoned: bool
    drain: DrainView | None
    executed: int
    conditions: list[Condition]
    addresses: dict[str, str]
    remote_upgrades: bool = False
    last_change: LastChange | None = None
    warning: str | None = None


class ActorView(msgspec.Struct, frozen=True, kw_only=True):
    """A running actor.

    `rate` is the number of messages per second since the previous request to this node. `handler_s`
    is the time spent handling messages since the node started. `last_error` is the reason for the
    actor's last restart.

    Lists leave the remaining fields empty. The `report` has what only this actor knows. `summary`
    says that in one line, and `details` in lines by label. If there is no report, `summary` is the
    reason, and `stuck` says whether the actor was asked in vain.
    """

    address: str
    parent: str | None
    class_: str = msgspec.field(name="class")
    state: str
    mailbox: int
    handled: int
    rate: float
    handler_s: float
    restarts: int
    last_error: str | None
    node: str | None = None
    node_name: str | None = None
    report: ActorReport | None = None
    summary: str | None = None
    details: dict[str, list[str]] = {}
    stuck: bool = False


class ActorPage(Page[ActorView], frozen=True):
    """A page of actors, sorted by address. Use `parent` to build the tree."""


class NodePage(Page[NodeView], frozen=True):
    """The nodes of the cluster."""


class NodeStatus(msgspec.Struct, frozen=True, kw_only=True):
    """The status of a node."""

    node: str
    name: str
    version: str
    uptime_s: float
    revision: int
    slots_total: int
    slots_free: int
    jobs: dict[str, int]  # by state
    storage: dict[str, Any]  # engine, keys, bytes
    read_only: str | None = None  # why writes are refused
    role: str = "solo"  # in consensus: solo, voter or learner
    epoch: int = 1
    nodes_alive: int = 1  # that are heard, this one included
    isolated_ms: int = 0  # for how long it has heard no majority of the voters
    zone_data: str = ""  # the release of the time zones that its schedules go by
    zone_data_of_others: dict[str, str] = {}  # of nodes that have another one
    damaged_partitions: tuple[str, ...] = ()  # as TOPIC/NUMBER; its copies with unrepaired damage
    hold: str = ""  # why a restored cluster starts nothing
