"""Callbacks that tell the gateway facts about its node and cluster that aren't in the store."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Collection, Iterable
from contextlib import AbstractContextManager
from typing import TYPE_CHECKING, Any, NamedTuple, Protocol

from actors.core.consensus.group import GroupStatus
from actors.core.disk.workspace_paths import PathDeletion
from actors.core.gpu.meter import GpuMeter
from actors.core.job.outages.local_stops import LocalStops
from actors.core.placement import NodeRoom
from actors.core.scheduling.listing import QueueListing
from actors.core.scheduling.load import Load
from actors.core.scheduling.pool_report import PoolReport
from actors.core.sso.port import ProviderPorts
from actors.execution.folder_service.workspace_paths import DeletedPaths
from actors.files.node_files import NodeFiles
from actors.model.certificate import Authority
from actors.model.spec import JobSpec
from actors.model.used_image import UsedImage
from jobd.api.base.event_tail import EventTail
from jobd.api.gateway import StagedBackup
from jobd.api.views.backup_views import BackupListing
from jobd.api.views.cluster_views import ClusterView
from jobd.api.views.diagnosis_views import Diagnosis, NodeLogLine
from jobd.api.views.disk_views import DiskReport
from jobd.api.views.node_views import NodeStatus, NodeView
from jobd.release.installed import Release
from jobd.upgrade.changes import Machine

if TYPE_CHECKING:
    from jobd.tunnel.tunnels import Tunnels

ModuleCheck = Callable[[str, dict[str, Any]], Awaitable[str]]  # given its name and its code
ResolveRefs = Callable[[Iterable[str]], Awaitable[dict[str, str]]]  # Git commits, by URL#REF


class NodeDisk(Protocol):
    """The contents of this node's disks."""

    async def report(self) -> DiskReport:
        """List the contents."""

    async def prune(
        self, named: Collection[tuple[str, str]], *, dry_run: bool, even_if_kept: bool
    ) -> DiskReport:
        """Delete the items with these kinds and names, or else the spare ones. Raises Busy."""

    async def delete_paths(self, asked: PathDeletion) -> DeletedPaths:
        """Delete paths in a workspace that this node has. Raises JobdError."""


class NodeBackups(Protocol):
    """The backup that this node stages in its data directory."""

    async def stage(self, *, without_files: bool) -> StagedBackup:
        """Replace the staged backup. Raises Conflict, ReadOnly, ConfigError."""

    async def listing(self, backup_id: str) -> BackupListing:
        """List its files. Raises NotFound."""

    async def read(self, backup_id: str, offset: int) -> bytes:
        """Return a piece of its files. Raises NotFound."""

    async def discard(self, backup_id: str) -> None:
        """Delete it, unless it is already gone."""


class Diagnostics(Protocol):
    """The tools with which an admin troubleshoots this node."""

    disk: NodeDisk

    async def diagnose(self, node: NodeView, cluster: ClusterView) -> Diagnosis:
        """Run the checks of `jobd doctor`. Raises Unavailable if they hang."""

    async def read_log(self, after: int | None, limit: int) -> list[NodeLogLine]:
        """Return the first messages of the node's log after a `seq`, or else the last ones."""


class StartGate(Protocol):
    """The gate that keeps work out until the level has risen (`actors/core/upgrade/gate.py`)."""

    @property
    def waits_for(self) -> str:
        """What keeps the gate closed, or an empty string."""

    async def let_through(self) -> None:
        """Return once the gate is open. Raises Unavailable."""


class OwnNode(NamedTuple):
    """The wiring gives it to the gateway.

    `health` says whether it takes work, and what it waits for. `group` is what its consensus says,
    `rooms` what the nodes that are alive have free. `join_keys` gives, for the secret of a
    join token, its public key and the node's own as text; both are empty without encryption.
    `check_module` says why a module can't be run, with its line; "" when it can. `usage_of`
    measures the CPU time and memory of an attempt here, and blocks. `new_authority` creates a CA
    whose key this node and the owners of the given X25519 keys can unwrap. `pool_waits` gives the
    attempts that wait in a pool that this node holds, each with what it waits for.
    `check_alert_url` says why no message could ever reach a URL, or gives "".
    """

    status: Callable[[], NodeStatus]
    health: Callable[[], tuple[bool, str]]
    view: Callable[[], NodeView]
    explain: Callable[[str], dict[str, Any]]
    list_queue: Callable[[int], QueueListing]
    forecast: Callable[[JobSpec], dict[str, Any]]
    event_tail: Callable[[tuple[str, ...], str | None], AbstractContextManager[EventTail]]
    backups: NodeBackups
    group: Callable[[], GroupStatus]
    rooms: Callable[[], Iterable[NodeRoom]]
    load: Callable[[], Load]
    pools: Callable[[], list[PoolReport]]
    pool_waits: Callable[[str], Iterable[tuple[str, str]]]
    image_of: Callable[[str], UsedImage | None]  # of an attempt that runs here
    usage_of: Callable[[str], tuple[int, int] | None]
    gpu_meter: Callable[[], GpuMeter]
    join_keys: Callable[[str], tuple[bytes, str]]
    check_module: ModuleCheck
    check_alert_url: Callable[[str], Awaitable[str]]
    files: NodeFiles
    diagnostics: Diagnostics
    new_authority: Callable[[Iterable[bytes]], Awaitable[Authority]]
    tunnels: Tunnels
    machine: Machine
    identity_providers: ProviderPorts
    local_stops: Callable[[], LocalStops]
    overdue: Callable[[], str]  # as in its heartbeats
    has_ended_unrecorded: Callable[[str], bool] = lambda _: False
    release: Release | None = None  # pip installs none
    resolve_refs: ResolveRefs | None = None
    gate: StartGate | None = None
