"""Open the things that a node's actors are given: its disk, keys, links and helper processes."""

from __future__ import annotations

import asyncio
import logging
import socket
from pathlib import Path
from typing import Final

from actors import addresses
from actors.backends.disks.disk import disk_usage
from actors.backends.logs.output_files import OutputFiles
from actors.backends.security.audit_log import AuditSegments
from actors.core.cluster.peers import Peers
from actors.core.consensus.chain import Chain
from actors.core.disk.disk_users import DiskUser
from actors.core.security.sealing import Vault
from actors.core.server.stopping import Served
from actors.core.text.starting_over import CLEAR_DATA
from actors.core.timing.cluster_clock import ClusterClock
from actors.errors import DataDirectory, JobdError, StorageFailed
from actors.execution.gpus import Gpus
from actors.files.node_files import NodeFiles
from actors.model import keys
from actors.model.epoch import Epoch
from actors.model.event import Event
from actors.runtime import LoopHost
from actors.runtime.hosts.clock import SystemClock
from jobd.api.base.event_tail import EventTails
from jobd.api.gateway.secrets import ready_key, ready_secrets
from jobd.node.config import Config
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.data.identities import Identities
from jobd.node.processes.history_process import HistoryProcess
from jobd.node.serving.audit import NodeAudit
from jobd.node.telemetry.job_traces import JobTraces
from jobd.node.telemetry.metrics import NodeMetrics
from jobd.node.telemetry.otlp import open_export
from jobd.node.upgrade.machine import LocalMachine
from jobd.node.wiring.actors import PinnedActors
from jobd.node.wiring.capacity import own_capacity
from jobd.node.wiring.cluster_switch import ClusterSwitch
from jobd.node.wiring.disk import open_disk
from jobd.node.wiring.disk_space import DiskSpace, set_floor
from jobd.node.wiring.execution import supervisor_ports
from jobd.node.wiring.files import open_chunks
from jobd.node.wiring.gate import Gate
from jobd.node.wiring.gpus import gpu_probe
from jobd.node.wiring.hooks import open_fetch
from jobd.node.wiring.inspector import NodeInspector
from jobd.node.wiring.isolation import isolation_rules
from jobd.node.wiring.links import NodeLinks
from jobd.node.wiring.port_keys import open_keys
from jobd.node.wiring.seal_box import open_seal_box
from jobd.node.wiring.tls import NodeTls
from jobd.node.wiring.topics import open_topic_log
from jobd.node.wiring.unknown_logs import UnknownLogs
from jobd.node.wiring.upgrades import FORMATS

_log: Final = logging.getLogger(__name__)


def _warn_of_late_peers(config: Config, epoch: Epoch) -> None:
    if len(config.cluster.bootstrap_peers) > 1 and len(epoch.members) == 1:
        _log.warning(
            "bootstrap_peers is ignored, because this node is already a cluster of its own; add "
            "other nodes to it with --join; to form a new cluster instead, stop it and %s",
            CLEAR_DATA,
        )


def _warn_of_new_host_name(config: Config, earlier: str, name: str) -> None:
    if not config.node.name and earlier != name:
        _log.warning(
            "this node is now named %s, after its host name, so jobs for node %s can't start; "
            "to keep that name, set node.name to %s and restart the node",
            *(name, earlier, earlier),
        )


class NodeParts:
    """A node that has recovered its state, before it has an API or any actor."""

    def __init__(
        self,
        config: Config,
        directory: NodeDirectory,
        machine: LocalMachine | None,
        config_file: Path | None,
    ) -> None:
        self.machine = machine or LocalMachine(config, None, FORMATS, lambda: None)
        self.config, self.directory = config, directory
        self.isolation = isolation_rules(config, config_file, directory.path)
        set_floor(directory.path, config.storage.min_free_bytes)
        self.disk_users: list[DiskUser] = []  # each part adds its own when it starts
        name = config.node.name or socket.gethostname().lower()
        self.capacity = own_capacity(directory.node_id, name, config)
        self.loop = asyncio.get_running_loop()
        self.fatal: asyncio.Future[JobdError] = self.loop.create_future()
        self.arrived: asyncio.Future[None] = self.loop.create_future()  # go on from a snapshot
        self.clock = ClusterClock(
            SystemClock(), directory.node_id, wait_ms=config.cluster.failure_timeout_ms
        )
        self.host = LoopHost(clock=self.clock, on_fatal=self._gave_up)
        self.actors = PinnedActors(self.host)
        self.spans = open_export(config.telemetry.otlp_endpoint, directory.node_id)
        self.disk = open_disk(config, directory)
        self.topic_log = open_topic_log(directory.path)
        self.state = self.disk.recovered.state
        self.group = self._recovered_group()
        self._warn_of_settings(name)
        voters = self.group.epoch.nodes if config.cluster.enabled else ()
        self.peers = Peers(directory.node_id, voters)
        self.gate = Gate(self.host, self.state, directory.node_id, self.fail)
        self.keys = open_keys(
            directory.path, config.cluster, self.clock, self.state, lambda: self.group.epoch
        )
        self.identities = Identities(directory, self.state, self.group, self.fail)
        self.saving = self.host.beside(self.identities.keep_saved())
        self.links = self._make_links()
        self.metrics = NodeMetrics(self.state)
        self.metrics.registry.register(self.spans)
        self._traces = JobTraces(self.state, self.spans.recorder)
        self.vault = Vault(self.state, directory.node_id, lambda: open_seal_box(directory.path))
        self.readying = self.host.beside(ready_secrets(self.vault, self.state))
        self.tls = NodeTls(self.host, self.state, directory, config, self.ready_key)
        self.audit_log = AuditSegments.open(directory.path / "audit")
        self.audit = NodeAudit(self.host, self.state, self.audit_log, clock=self.host.clock)
        self.tails, self.fetch = EventTails(), open_fetch(config)
        self.outputs = OutputFiles(directory.path / "artifacts")
        self.ports = supervisor_ports(self.host, directory, config.execution)
        self.probe = gpu_probe(self.host)
        self.chunks = open_chunks(directory.path, config.storage.files.max_percent)
        copied_bytes = config.node.copied_artifacts_bytes
        self.files = NodeFiles(self.host, self.state, self.peers, self.chunks, copied_bytes)
        logs = UnknownLogs(self.host, directory, self.files, self.outputs)
        self.switch = ClusterSwitch(config, directory, self.state, self.group, self.links, logs)
        isolates_all = config.execution.isolate
        self.space = DiskSpace(self.host, self.state, directory, self.disk_users, isolates_all)
        self.space.serve(self.files.holdings)
        self.history = HistoryProcess(self.host, directory, config, disk_usage)
        self.served: dict[str, Served] = {}
        self.inspector = self._make_inspector()

    def _make_inspector(self) -> NodeInspector:
        return NodeInspector(
            self.actors,
            self.state,
            self.disk.store,
            self.directory,
            name=self.capacity.name,
            config=self.config,
            clock=self.host.clock,
            peers=self.peers,
            gate=self.gate,
        )

    def _warn_of_settings(self, name: str) -> None:
        _warn_of_late_peers(self.config, self.group.epoch)
        if (session := self.state.get(keys.session(self.directory.node_id))) is not None:
            _warn_of_new_host_name(self.config, session.record.name or name, name)

    def _recovered_group(self) -> Chain:
        recovered = self.disk.recovered
        group = recovered.group.finish(
            recovered.last_index,
            self.directory.start(recovered.last_index),
            durable_decisions=self.config.cluster.durable_decisions,
        )
        self.directory.belong(group.epoch.cluster)  # a crash may have been between the two
        return group

    def _make_links(self) -> NodeLinks:
        return NodeLinks(
            self.host,
            self.state,
            self.directory.node_id,
            lambda: self.group.epoch,
            self.config.cluster.failure_timeout_ms / 1000,
            self.identities,
            self.peers,
        )

    @property
    def addresses(self) -> dict[str, str]:
        """Where it is reached, by door; who opens one enters it."""
        return self.inspector.addresses

    @property
    def conditions(self) -> dict[str, str]:
        """Messages by condition. Add an entry to make the node unhealthy, and remove it later."""
        return self.inspector.conditions

    @property
    def gpus(self) -> Gpus:
        """The present actor of the GPUs."""
        return self.actors.get(addresses.GPUS, Gpus)

    def ready_key(self) -> asyncio.Task[None]:
        """Create the node's X25519 key. Calls take turns, so that only one of them creates it."""
        self.readying = self.host.beside(ready_key(self.vault, self.readying))
        return self.readying

    def observe_event(self, event: Event) -> None:
        """Pass a committed event to the metrics, the traces and the open event streams."""
        self.metrics.observe_event(event)
        self._traces.observe(event)
        self.tails.publish(event)

    def has_arrived(self) -> None:
        """Have the node restart from the snapshot that it has received."""
        if not self.arrived.done():
            self.arrived.set_result(None)

    def fail(self, error: JobdError) -> None:
        """End the node with an error. Only the first error counts."""
        if not self.fatal.done():
            self.fatal.set_result(error)

    def _gave_up(self, reason: str, error: BaseException | None) -> None:
        self.fail(
            error
            if isinstance(error, JobdError)
            else JobdError(
                f"{reason}: {error!r}", remedy="start the node again; its log shows where it failed"
            )
        )

    def storage_failed(self, error: StorageFailed) -> None:
        """End the node, from any thread."""
        self.loop.call_soon_threadsafe(self.fail, error)

    def directory_gone(self) -> None:
        """End the node, from any thread, because its data directory has vanished."""
        error = DataDirectory(
            f"the data directory {self.directory.path} no longer exists",
            remedy=(
                "start the node with the directory's new path, or with an empty directory if it "
                "was removed"
            ),
        )
        self.loop.call_soon_threadsafe(self.fail, error)
