"""A worker's switch to a restored cluster, by the rules in `actors/core/cluster/adoption.py`.

The worker talks to that cluster through an `Entrance` of its own, so the running node and its links
stay untouched until the switch is committed.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from typing import Final

from actors import addresses
from actors.backends.job_folders.kept import protect_folder
from actors.backends.job_folders.work_directories import WorkDirectories
from actors.core.cluster.adoption import AskDescent, Descent, may_leave, why_not_follow
from actors.core.consensus.group import Group
from actors.core.files.kept import is_job_folder, job_folder
from actors.core.files.work_port import WORK_ROOT
from actors.core.job.outages.carryover import CarriedOver, Carryover, report
from actors.core.job.outages.newer_state import AskBackupRecords, Differences, differences
from actors.core.store.view import View
from actors.errors import JobdError
from actors.model.codec import SCHEMA
from actors.model.keys import attempt_parts
from actors.runtime.hosts.clock import SystemClock
from actors.runtime.transport.keys import Keys
from jobd.node.config import Config
from jobd.node.data.data_directory import NodeDirectory
from jobd.node.serving.cluster_port import endpoint
from jobd.node.wiring.entrance import Entrance
from jobd.node.wiring.links import NodeLinks
from jobd.node.wiring.snapshots import AdoptionFolder
from jobd.node.wiring.unknown_logs import UnknownLogs

_log: Final = logging.getLogger(__name__)


class ClusterSwitch:
    """Prepares the switch while the node runs, and commits it once the node has stopped."""

    def __init__(
        self,
        config: Config,
        directory: NodeDirectory,
        view: View,
        group: Group,
        links: NodeLinks,
        logs: UnknownLogs,
    ) -> None:
        self._config = config
        self._directory = directory
        self._view = view
        self._group = group
        self._links = links
        self._logs = logs
        self._folder = AdoptionFolder(directory.path, config.storage.engine)
        self._work = WorkDirectories(directory.path / WORK_ROOT)
        self._recorded: list[CarriedOver] = []
        self._open_logs: list[str] = []
        self._reported: int | None = None  # the old state's revision, once the new state is here

    async def prepare(self, keys: Keys | None, restart: Callable[[], None]) -> None:
        """Visit each cluster that responds in a voter's place, until one has adopted this node."""
        logged = ""
        while True:
            await self._links.met_another_cluster()
            if not self._may_leave(self._view.revision):
                continue
            try:
                obstacle = await self._visit(keys)
            except JobdError as error:
                obstacle = error.message
            if not obstacle:
                return restart()
            if obstacle != logged:
                logged = obstacle
                _log.warning("not following the cluster at a voter's address: %s", obstacle)

    async def complete(self) -> None:
        """After a switch, keep the logs of the attempts that the switch stops."""
        await self._logs.save_postponed(self._view)

    def _may_leave(self, reported: int) -> bool:
        node, silent_s = self._directory.node_id, self._links.without_voters_s()
        return may_leave(self._view, node, self._group.epoch, silent_s, reported)

    async def _visit(self, keys: Keys | None) -> str:
        """Fetch the other cluster's state, or return why not. Raises JobdError."""
        where = endpoint(("127.0.0.1", 0), has_keys=keys is not None)
        only_voters = keys and Keys(keys.own)  # the entrance adds the keys that it dials
        entrance = Entrance(self._config, self._directory, where, only_voters)
        try:
            voter = await entrance.visit(self._links.voter_contacts())
            other: Descent = await entrance.ask(voter, addresses.JOIN, AskDescent(SCHEMA))
            obstacle = why_not_follow(self._group.epoch.cluster, other)
            return obstacle or await self._move(entrance, other)
        finally:
            await entrance.close()

    async def _move(self, entrance: Entrance, other: Descent) -> str:
        voter, revision = await entrance.link_to(other.cluster), self._view.revision
        if (backup := other.revisions.get(self._group.epoch.cluster)) is not None:
            records = await entrance.ask(voter, addresses.CARRYOVER, AskBackupRecords(backup))
            found = Differences(differences(self._view, records))
            if not (await entrance.ask(voter, addresses.CARRYOVER, found)).may_follow:
                return "this node has newer records than its backup; see `jobctl cluster adopt`"
        names = await asyncio.to_thread(self._work.folders)
        checkpoints = [attempt_parts(name)[:2] for name in names if is_job_folder(name)]
        folders = [name for name in names if not is_job_folder(name)]
        logs = await self._logs.since(other.known_until_ms)
        pages = report(self._view, self._directory.node_id, checkpoints, folders, logs)
        self._recorded = [await entrance.ask(voter, addresses.CARRYOVER, page) for page in pages]
        unknown = [attempt for page in self._recorded for attempt in page.unknown_logs]
        copies, self._open_logs = await self._logs.save(unknown)
        last = Carryover(pages[0].running, files=copies)
        self._recorded.append(await entrance.ask(voter, addresses.CARRYOVER, last))
        await entrance.receive(voter, self._folder, self._recorded[-1].index)
        self._reported = revision
        return ""

    def commit(self) -> None:
        """Make a prepared switch durable. Raises ReadOnly, StorageFailed."""
        if self._reported is None:
            return
        if not self._may_leave(self._reported):
            _log.warning("staying in this node's own cluster, which has responded again")
            return
        for page in self._recorded:
            for name in (*(job_folder(*each) for each in page.unknown), *page.unknown_folders):
                protect_folder(self._work, name, SystemClock().now_ms())
        self._logs.postpone(self._open_logs)
        self._folder.commit()
        _log.info("left the cluster %s for its restored successor", self._group.epoch.cluster)
