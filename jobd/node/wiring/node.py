"""Spawn a node's actors on its `NodeParts`, and shut the node down in reverse order.

The inputs are the configuration and the data directory. Actors get their dependencies injected and
never look them up. Sibling modules such as `disk`, `cluster` and `execution` build the parts.
"""

from __future__ import annotations

import asyncio
import logging
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import Final

from actors import addresses
from actors.cluster.certificates import Certificates
from actors.cluster.peer_door import PeerDoor
from actors.cluster.seal_keys import SealKeys
from actors.controllers.deploys import DeployHome
from actors.controllers.evictor import Evictor
from actors.controllers.health import HealthWatch
from actors.controllers.jobs import JobHome
from actors.controllers.schedules import ScheduleHome
from actors.controllers.task_set import TaskSet
from actors.core.history.history_port import CatchUp
from actors.core.ownership.homes import Homes
from actors.core.store.state import State
from actors.core.timing.ageing import Ageing
from actors.errors import JobdError
from actors.execution.agent import ClaimsForbidden, Leave, NodeAgent
from actors.execution.folder_service.attempts import AttemptFolders
from actors.execution.folder_service.kept import Membership
from actors.execution.folder_service.workspace_paths import WorkspacePaths
from actors.execution.inputs.trees import Trees
from actors.execution.results.kept_logs import KeptLogs
from actors.execution.results.kept_outputs import KeptOutputs
from actors.files.finished_sets import FinishedSets
from actors.files.pushes import UnfinishedPushes
from actors.files.spare_sets import SpareSets
from actors.history.audit_trail import AuditTrail
from actors.history.load_series import LoadSeries
from actors.history.recorder import History
from actors.model import keys
from actors.runtime.link.link import Link
from actors.store.replica import Settle
from actors.store.wakeups import Wakeups
from actors.topics.local import LocalNode
from actors.topics.partitions import ReleasePartitions
from jobd.node.config import Config
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.data.invite_note import Contacts
from jobd.node.serving.job_calls import JobCalls
from jobd.node.upgrade.machine import LocalMachine
from jobd.node.wiring.actors import PinnedActors
from jobd.node.wiring.alerts import AlertSender
from jobd.node.wiring.broadcasts import start_broadcasts
from jobd.node.wiring.cluster import Callbacks, start_cluster, start_replica
from jobd.node.wiring.execution import start_agent, start_execution
from jobd.node.wiring.files import start_files, start_trees
from jobd.node.wiring.gateway import open_gateway
from jobd.node.wiring.groups import start_groups
from jobd.node.wiring.hooks import finish_deliveries, start_hooks
from jobd.node.wiring.job_logs import start_job_logs
from jobd.node.wiring.old_supervisors import replace_old_supervisors
from jobd.node.wiring.parts import NodeParts
from jobd.node.wiring.pipelines import start_pipelines
from jobd.node.wiring.pools import start_pool_leases
from jobd.node.wiring.reports import description_of, expose_metrics, heartbeat_report, sampler_of
from jobd.node.wiring.servers import server_probe
from jobd.node.wiring.topics import start_topics
from jobd.node.wiring.upgrades import NodeUnderChange
from jobd.node.wiring.volumes import start_volume_reports
from jobd.node.wiring.working_directories import membership_of, open_folders
from jobd.tunnel.door import TunnelDoor

_log: Final = logging.getLogger(__name__)
_TASK_SET_IDLE_S: Final = 60.0
_SETTLE_S: Final = 2.0
_RECORD_S: Final = 5.0
_LEAVE_S: Final = 1.0
_SHUTDOWN_S: Final = 2.0


class Node(NodeParts):
    """One node's actors, running on the present event loop."""

    def __init__(
        self,
        config: Config,
        directory: NodeDirectory,
        machine: LocalMachine | None = None,
        config_file: Path | None = None,
    ) -> None:
        super().__init__(config, directory, machine, config_file)
        self.gateway = open_gateway(self)
        self._alerts = AlertSender(self.gateway, self.vault, config, self.addresses)
        self._upkeep: list[asyncio.Task[None]] = []

    # -- the actors

    def start(self) -> None:
        """Spawn the actors, those first that others rest on."""
        actors, state = self.actors, self.state
        homes = Homes(state, self.peers)
        callbacks = Callbacks(
            self.storage_failed,
            self.metrics.observe_fsync,
            self.observe_event,
            lambda: self.loop.call_soon_threadsafe(self.has_arrived),
        )
        parts = (self.disk, self.config, self.directory, self.group, self.links, callbacks)
        start_replica(actors, self.host, *parts)
        actors.spawn(addresses.WAKEUPS, lambda: Wakeups(state))
        member = membership_of(self.host, state, self.directory)
        self._start_keeping(member)
        self.host.entities(
            addresses.task_set(""),
            lambda address: TaskSet(state, keys.last(address), homes),
            idle_s=_TASK_SET_IDLE_S,
        )
        actors.spawn(
            addresses.HISTORY,
            lambda: History(state, self.history, sampler_of(self), self.links.donors),
        )
        self._start_controllers(homes)
        actors.spawn(addresses.AUDIT, lambda: AuditTrail(self.audit_log))
        if self.config.cluster.enabled:  # before the agent, which waits for contact
            report = partial(heartbeat_report, self)
            start_cluster(actors, *parts, peers=self.peers, clock=self.clock, report=report)
            actors.spawn(addresses.SEAL_KEYS, self._seal_keys)
        actors.spawn(addresses.TUNNELS, lambda: TunnelDoor(self.gateway.tunnels))
        actors.spawn(addresses.CERTIFICATES, self._certificates)
        actors.spawn(addresses.JOB_CALLS, lambda: JobCalls(state, self.host.clock.monotonic_s))
        self._start_execution(actors, state)
        start_pool_leases(actors, state, self.peers.node, self.config.execution.pools)
        start_broadcasts(actors, self.host, state, self.peers, self.history)
        actors.spawn(addresses.DEPLOYS, lambda: DeployHome(state, self.peers, self.gateway.rooms))
        actors.spawn(addresses.LOAD_SERIES, lambda: LoadSeries(self.inspector.load))
        expose_metrics(self, self.gateway)
        self._follow_upgrades()
        data, settings = self.directory.path, self.config.execution
        self._upkeep.append(start_volume_reports(self.host, member, data, settings))
        self.gateway.changes.follow()

    def _start_execution(self, actors: PinnedActors, state: State) -> None:
        folders = self._open_folders()
        execution = start_execution(
            actors,
            state,
            self.directory,
            self.peers,
            capacity=self.capacity,
            ports=self.ports,
            settings=self.config.execution,
            isolation=self.isolation,
            vault=self.vault,
            probe=self.probe,
            folders=folders,
            trees=self._start_trees(),
            cluster=lambda: self.group.epoch.cluster,
            served=self.served,
            probe_server=server_probe(actors, self.host, state),
            awaited=self.gateway.job_waits.awaited,
        )
        start_agent(
            actors,
            state,
            self.directory,
            self.peers,
            capacity=self.capacity,
            settings=self.config.execution,
            own=self.config.node,
            vault=self.vault,
            describe=description_of(self).record,
            cards=execution.cards,
            executors=self.ports,
            folders=folders,
            on_level=self.gate.follow_level,
        )

    def _open_folders(self) -> AttemptFolders:
        data, member = self.directory.path, membership_of(self.host, self.state, self.directory)

        def is_clearing(job_type: str) -> bool:
            return self.actors.get(addresses.AGENT, NodeAgent).is_clearing(job_type)

        parts = self.files, self.host, self.peers, data, self.config
        folders = open_folders(member, *parts, is_clearing)
        self.disk_users.append(folders.kept)
        self.space.owners.append(folders.kept)
        paths = WorkspacePaths(
            folders.workspaces,
            folders.kept,
            self.gateway.job_folders,
            member,
            self.files.threads,
            self.clock,
        )
        self.space.add_workspaces(paths)
        return folders

    def _start_trees(self) -> Trees:
        data = self.directory.path
        trees = start_trees(self.actors, self.state, self.peers.node, self.files, data)
        self.disk_users += trees, UnfinishedPushes(self.files, self.clock)
        return trees

    def _follow_upgrades(self) -> None:
        node = NodeUnderChange(self.host, self.actors, self.state)
        self.machine.attach(node)
        replacing = replace_old_supervisors(self.host, self.actors, self.directory.path)
        self._upkeep = list(map(self.host.beside, (node.raise_level(self.machine), replacing)))

    def _start_keeping(self, member: Membership) -> None:
        """Start the parts that archive logs and outputs, and that keep the disk from filling up."""
        actors, state, data = self.actors, self.state, self.directory.path
        ask = partial(self.host.ask, addresses.RUN_LOG)
        logs = KeptLogs(ask, member, self.clock, self.config.storage.logs.max_bytes)
        max_bytes = self.config.storage.outputs.max_bytes
        outputs = KeptOutputs(ask, member, self.files, self.clock, max_bytes)

        def on_output(attempt: str) -> None:
            self.loop.call_soon_threadsafe(lambda: self.host.beside(outputs.follow(attempt)))

        start_job_logs(
            actors,
            state,
            self.peers,
            data,
            self.outputs,
            self.config,
            lambda: self.gpus.meter,
            on_output,
        )
        actors.spawn(addresses.PEER_DOOR, lambda: PeerDoor(self.gateway.past.forget))
        engine = self.config.execution.container.address
        self.space.start(actors, logs, outputs, engine, self.directory_gone, self.gate.opened)

    def _start_controllers(self, homes: Homes) -> None:
        actors, state, own = self.actors, self.state, self.inspector
        actors.spawn(
            addresses.HOME, lambda: JobHome(state, self.peers, lambda: own.scheduler.rooms)
        )
        actors.spawn(addresses.EVICTOR, lambda: Evictor(state, self.peers))
        actors.spawn(
            addresses.SCHEDULES,
            lambda: ScheduleHome(state, self.peers, self.metrics.schedules.observe_lateness),
        )
        actors.spawn(
            addresses.HEALTH,
            lambda: HealthWatch(state, self.peers, lambda: own.scheduler.rooms, own.details),
        )
        self._start_topics()
        start_files(actors, self.host, state, self.peers, self.files)
        self.disk_users.append(SpareSets(self.state, self.files))
        self.space.owners.append(FinishedSets(self.files.holdings))
        start_pipelines(actors, self.host, state, self.peers, homes)
        start_hooks(
            actors,
            self.host,
            state,
            self.peers,
            vault=self.vault,
            fetch=self.fetch,
            alerts=self._alerts,
            cluster=lambda: self.group.epoch.cluster,
        )

    def _start_topics(self) -> None:
        actors = self.actors
        start_topics(actors, self.host, self._for_topics(), self.topic_log, self.storage_failed)
        start_groups(actors, self.state, self.peers)

    def _for_topics(self) -> LocalNode:
        return LocalNode(
            self.directory.node_id,
            self.state,
            incarnation=lambda: self.directory.incarnation,
            voters=lambda: self.group.epoch.nodes,
            has_room=self.topic_log.has_room,
            is_disk_full=self.topic_log.is_disk_full,
            ageing=Ageing(self.clock),
        )

    def _seal_keys(self) -> SealKeys:
        return SealKeys(self.state, self.vault, make_ready=self.ready_key)

    def _certificates(self) -> Certificates:
        node = self.directory.node_id
        return Certificates(self.state, self.tls, node=node, voters=lambda: self.group.epoch.nodes)

    def open_links(self, link: Link, contacts: Contacts) -> None:
        """Link up with the other nodes, over the port that is open now."""
        if self.config.cluster.enabled:
            self.links.open(link, self.config.cluster, contacts)
            self._upkeep.append(self.host.beside(self.switch.prepare(self.keys, self.has_arrived)))
            self._upkeep.append(self.host.beside(self.switch.complete()))

    # -- the end

    def claim_no_more(self) -> None:
        """Have nothing start here any more; what runs goes on."""
        self.host.tell(addresses.SCHEDULER, ClaimsForbidden())

    async def finish_deliveries(self) -> None:
        """Wait for the alerts and webhooks in flight, which a restart would otherwise repeat."""
        await finish_deliveries(self.host, self._alerts)

    async def leave(self) -> None:
        """Hand over partitions, and have the others know unless jobs go on without this node."""
        steps = [(addresses.PARTITIONS, ReleasePartitions()), (addresses.AGENT, Leave())]
        for address, message in steps if self.gate.opened.is_set() else steps[1:]:
            try:
                await self.host.ask(address, message, timeout_s=_LEAVE_S)
            except JobdError as error:
                _log.info("can't tell the other nodes that this node is stopping: %s", error)

    async def stop(self) -> None:
        """End the actors; running jobs stay with the job supervisor.

        What the image lacks is in the log, so a disk that does not answer only costs a replay.
        Raises JobdError when it was to go on from a snapshot, and an actor is in the files still.
        """
        self.gateway.changes.close()
        for task in self._upkeep:
            task.cancel()
        self.links.close()
        self.identities.close()
        await asyncio.wait([self.saving], timeout=_SETTLE_S)
        await self.readying
        await self.tls.close()
        await self.audit.close(_SETTLE_S)
        if self.gate.opened.is_set():
            with suppress(JobdError):  # the next start records the rest
                await self.host.ask(addresses.HISTORY, CatchUp(if_used=True), timeout_s=_RECORD_S)
        try:
            await self.host.ask(addresses.REPLICA, Settle(), timeout_s=_SETTLE_S)
        except JobdError as error:
            _log.warning(
                "the on-disk state is incomplete, so the next start replays the log: %s", error
            )
        try:
            await asyncio.wait_for(self.host.shutdown(), _SHUTDOWN_S)
        except TimeoutError:
            late = f"some actors did not stop within {_SHUTDOWN_S:g} s"
            if self.arrived.done():
                raise JobdError(late, remedy="start the node again") from None
            _log.warning("%s", late)
        else:
            await asyncio.to_thread(self.topic_log.close)
        self.space.close()
        with suppress(TimeoutError, JobdError):  # unsynced chunks are only sent again
            await asyncio.wait_for(self.files.close(), _SHUTDOWN_S)
        await self.fetch.close()
        await self._alerts.close()
        await self.history.close()
        await self.probe.close()
        await asyncio.to_thread(self.spans.close, _SHUTDOWN_S)
        for port in self.ports.values():
            await port.close()
