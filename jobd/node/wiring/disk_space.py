"""Connect the parts that keep a node's disk from filling up."""

from __future__ import annotations

import asyncio
import os
from collections.abc import Awaitable, Callable, Collection, Sequence
from concurrent import futures
from contextlib import suppress
from functools import partial
from itertools import count
from pathlib import Path
from typing import Any, Final, TypeVar

from actors import addresses, limits
from actors.backends.disk_users.build_cache import BuildCache
from actors.backends.disk_users.directories import OldLogs, OtherData
from actors.backends.disk_users.engine import EngineData, Images, open_store, with_engine
from actors.backends.disk_users.environments import Environments
from actors.backends.disk_users.model_caches import ModelCaches
from actors.backends.disks.disk import MIN_FREE, disk_usage
from actors.backends.disks.disk_reserve import Reserve
from actors.backends.engines.container_engine import engine_sockets, find_engine, lacks_extra
from actors.backends.reports.defined_images import DefinedImages
from actors.core.cluster.disk_conditions import overdue_text
from actors.core.disk.disk_users import Disks, DiskUser, ResultOwner
from actors.core.disk.workspace_paths import PathDeletion
from actors.core.files.volumes import CACHES
from actors.core.job.work import load_job
from actors.core.store.view import View
from actors.core.supervisor.isolation import ISOLATED_HOMES
from actors.core.text.sizes import size_text
from actors.errors import AskTimeout, Busy, ConfigError, JobdError
from actors.execution.disks.disk_cleaner import DiskCleaner, Outcome
from actors.execution.disks.disk_watch import DiskWatch
from actors.execution.disks.workspace_sizes import WorkspaceSizes
from actors.execution.folder_service.workspace_paths import DeletedPaths, WorkspacePaths
from actors.execution.results.kept_logs import KeptLogs
from actors.execution.results.kept_outputs import KeptOutputs
from actors.files.holdings import Holdings
from actors.model import keys
from actors.model.spec import JobSpec
from actors.runtime import LoopHost
from jobd.api.view_builders.disks import disk_report
from jobd.api.views.disk_views import DiskReport
from jobd.node.data.data_directory import RESERVE, NodeDirectory
from jobd.node.wiring.actors import PinnedActors
from jobd.node.wiring.defined_images import list_defined_images
from jobd.system.atomic_file import write_atomically
from jobd.system.user_folders import SYSTEM_HOME, SYSTEM_USER

T = TypeVar("T")
# These entries of the data directory have users of their own.
_COVERED: Final = (
    "checkpoints",
    "containers",
    "files",
    "joblogs",
    "python",
    "trees",
    "work/*.0000",
    "work/*.0000.finished",
    "work/workspace-*",
)
_FIND_ENGINE_S: Final = 5.0
_SIZES_S: Final = 1.0  # for which the measuring of workspaces may delay that of a low disk
_TRIM_EVERY_S: Final = 60.0
_ROUNDS_PER_OVERDUE_CHECK: Final = 10


def set_floor(data: Path, min_free_bytes: int | None) -> None:
    """Apply `storage.min_free` to all processes that use a data directory. Raises ConfigError."""
    content = b"" if min_free_bytes is None else b"%d" % min_free_bytes
    with suppress(FileNotFoundError):
        if (data / MIN_FREE).read_bytes() == content:
            return  # the disk may be full, and a ZFS dataset even shrinks as its pool fills
    most_bytes = disk_usage(data).total // 4  # cleaning starts at three times the floor
    if min_free_bytes and min_free_bytes > most_bytes:
        raise ConfigError(
            f"storage.min_free is more than a quarter of the disk of {data}",
            remedy=f"Set it to less than {size_text(most_bytes)}.",
        )
    write_atomically(data / MIN_FREE, content)


def job_homes(data: Path) -> dict[str, Path]:
    """Return the homes that only jobs use. A node that a person runs has that person's home."""
    homes = {scope: data / path for scope, path in ISOLATED_HOMES.items()}
    home = Path(os.environ.get("HOME", ""))
    # The service of release 0.2.0 has its data directory as its home.
    if home == SYSTEM_HOME or (home == data and os.environ.get("USER") == SYSTEM_USER):
        homes["home"] = home
    return homes


def _own_home() -> dict[str, Path]:
    """Return the home of the node's user, if it can have volumes."""
    home = os.path.expanduser("~")  # noqa: PTH111 - `Path.home` raises for a user without a home
    return {"home": Path(home)} if os.access(home, os.R_OK | os.X_OK) else {}


class DiskSpace:
    """Implements `NodeDisk`, and cleans the disks when they are low. Its lists may still grow."""

    def __init__(
        self,
        host: LoopHost,
        view: View,
        directory: NodeDirectory,
        users: list[DiskUser],
        isolates_all: bool = False,
    ) -> None:
        data = directory.path
        self._host = host
        self._view = view
        self._loop = asyncio.get_running_loop()
        self._directory = directory
        self._running = partial(running_jobs, view, directory.node_id)
        self._reserve = Reserve(data / RESERVE)
        self._reserve.release()  # a node that restarts in place may have left it
        self._users = users
        users.append(Environments(data / "python/environments", self._running, isolates_all))
        users.append(OldLogs(data / "joblogs"))
        self.owners: list[ResultOwner] = []
        homes = job_homes(data)
        inside = (each.relative_to(data) for each in homes.values() if each.is_relative_to(data))
        covered = (*_COVERED, *(str(each / CACHES) for each in inside))
        caches = ModelCaches(homes, _own_home(), self._running)
        self.manual: list[DiskUser] = [OtherData(data, covered), caches]
        self._cleaner = DiskCleaner(host.clock, self._measure, users, self.manual, self.owners)
        self._refused_bytes: Callable[[], int] = lambda: 0
        self._engine_roots: list[Path] = []
        self._tasks: dict[str, asyncio.Task[Any]] = {}  # at most one of each kind runs
        self._is_open = False
        self._paths: WorkspacePaths | None = None
        self._sizes: WorkspaceSizes | None = None

    def add_workspaces(self, paths: WorkspacePaths) -> None:
        """List the node's workspaces, and let their users delete paths in them."""
        self.manual.append(paths.workspaces)
        self._paths, self._sizes = paths, WorkspaceSizes(paths.workspaces.items, self._host.clock)

    def serve(self, holdings: Holdings) -> None:
        """Clean the disk for arriving files, and report the files that are still refused."""
        holdings.clean_disk = self._cleaner.make_room
        self._refused_bytes = holdings.refused_bytes

    def start(
        self,
        actors: PinnedActors,
        logs: KeptLogs,
        outputs: KeptOutputs,
        engine: str,
        on_gone: Callable[[], None],
        may_clean: asyncio.Event,
    ) -> None:
        """Start to watch the disks. `engine` is the configured address, if there is one."""

        async def later(work: Callable[[], Awaitable[None]]) -> None:
            await may_clean.wait()
            await work()

        watch = partial(DiskWatch, self._measure_with_workspaces, self._measured, on_gone)
        sockets = engine_sockets(engine, os.environ)
        self._tasks["engine"] = self._host.beside(later(partial(self._start, sockets)))
        self.owners.append(logs)
        self._tasks["trim"] = self._host.beside(later(partial(self._trim, logs)))
        self._tasks["outputs"] = self._host.beside(later(partial(_trim_outputs, outputs)))
        actors.spawn(addresses.DISK_WATCH, watch)

    async def _trim(self, logs: KeptLogs) -> None:
        for round_ in count():
            await asyncio.sleep(_TRIM_EVERY_S)
            with suppress(JobdError, OSError):  # the disk refuses: the next round does it
                await logs.trim()
                await self._cleaner.trim_builds()
                if round_ % _ROUNDS_PER_OVERDUE_CHECK == 0:
                    await self._cleaner.trim()

    def overdue(self) -> str:
        """Describe the overdue results if they take much of the disk, or else return ""."""
        return overdue_text(self._cleaner.overdue)

    def close(self) -> None:
        """Stop cleaning."""
        self._is_open = False
        for task in self._tasks.values():
            task.cancel()
        if self._sizes is not None:
            self._sizes.close()
        self._reserve.close()

    async def _start(self, sockets: Sequence[str]) -> None:
        """Wait for an engine. Cleaning waits for the first try, so that images go before logs."""
        while True:
            address = await find_engine(sockets)
            if address is not None and not lacks_extra(address):
                with suppress(OSError):
                    await self._add_engine(address)
            self._is_open = True
            if self._engine_roots:
                return
            await asyncio.sleep(_FIND_ENGINE_S)

    async def _add_engine(self, address: str) -> None:
        data = self._directory.path
        store = await asyncio.to_thread(open_store, address, data)
        self._engine_roots = await asyncio.to_thread(store.roots)
        records = data / "containers/images"
        if "defined" not in self._tasks:
            listing = list_defined_images(self._view, DefinedImages(records))
            self._tasks["defined"] = self._host.beside(listing)
        cache = BuildCache(store, records)
        self._cleaner.builders = Images(store, records, self._running), cache
        self._users.extend(self._cleaner.builders)
        self.manual.append(EngineData(store, self._running, cache.built_ms))

    def _measure(self) -> Disks:
        self._directory.check_in_place()
        data = self._directory.path
        disks = with_engine(disk_usage(data), data, self._engine_roots)
        return disks._replace(
            deletable=self._cleaner.deletable,
            refused_bytes=self._refused_bytes(),
            stays_low=self._cleaner.stays_low,
        )

    def _measure_with_workspaces(self) -> Disks:
        """An alert keeps its first message, so that message should already have their sizes."""
        disks = self._measure()
        if self._sizes is None or not (disks.data.excess_bytes or disks.data.is_full):
            return disks
        refresh = asyncio.run_coroutine_threadsafe(self._sizes.refresh(disks.data), self._loop)
        futures.wait([refresh], _SIZES_S)
        refresh.cancel()
        return disks._replace(workspaces=self._sizes.latest)

    def _measured(self, disks: Disks) -> None:
        self._reserve.adjust(disks.data)
        self._loop.call_soon_threadsafe(self._clean, disks)

    def _clean(self, disks: Disks) -> None:
        session = self._view.get(keys.session(self._directory.node_id))
        is_idle = self._is_open and not self._runs("clean")
        if is_idle and self._cleaner.is_due(disks, session.revision if session else 0):
            self._tasks["clean"] = asyncio.ensure_future(self._cleaner.clean())

    def _runs(self, kind: str) -> bool:
        return kind in self._tasks and not self._tasks[kind].done()

    async def report(self) -> DiskReport:
        """List the contents of the disks. Concurrent requests share one listing."""
        if not self._runs("listing"):
            self._tasks["listing"] = asyncio.ensure_future(self._cleaner.survey())
        return await self._report_on(await self._result_of("listing"))

    async def prune(
        self, named: Collection[tuple[str, str]], *, dry_run: bool, even_if_kept: bool = False
    ) -> DiskReport:
        """Delete items, even if the client leaves meanwhile. Raises Busy, AskTimeout."""
        prune = partial(self._cleaner.prune, named, dry_run=dry_run, even_if_kept=even_if_kept)
        return await self._report_on(await self._free("prune", prune, dry_run=dry_run))

    async def _report_on(self, outcome: Outcome) -> DiskReport:
        disks = await asyncio.to_thread(self._measure)
        return disk_report(disks, *outcome, self._view, self._host.clock.now_ms())

    async def delete_paths(self, asked: PathDeletion) -> DeletedPaths:
        """Delete paths in a workspace, even if the client leaves meanwhile. Raises JobdError."""
        if self._paths is None or self._sizes is None:
            raise Busy("the node is still starting", remedy="Try again in a moment.")
        try:
            # Even a dry run waits for the end of a run, which the reserve may have to allow.
            return await self._free("deletion", partial(self._paths.delete, asked), dry_run=False)
        finally:
            self._sizes.expire()

    async def _free(self, kind: str, delete: Callable[[], Awaitable[T]], *, dry_run: bool) -> T:
        async def work() -> T:
            if not dry_run and (await asyncio.to_thread(self._measure)).data.is_full:
                await asyncio.to_thread(self._reserve.release)
            return await delete()

        if self._runs(kind):
            raise Busy(f"another {kind} is still running on the node", remedy="Try again later.")
        self._tasks[kind] = asyncio.ensure_future(work())
        result: T = await self._result_of(kind)
        return result

    async def _result_of(self, kind: str) -> Any:
        try:
            return await asyncio.wait_for(asyncio.shield(self._tasks[kind]), limits.DISK_REQUEST_S)
        except TimeoutError:
            raise AskTimeout(
                f"the {kind} did not finish within {limits.DISK_REQUEST_S} s (DISK_REQUEST_S)",
                remedy="It continues on the node. Check the result with `jobctl node disk`.",
            ) from None


async def _trim_outputs(outputs: KeptOutputs) -> None:
    while True:
        await asyncio.sleep(_TRIM_EVERY_S)
        with suppress(JobdError):  # the disk refuses: the next round does it
            await outputs.trim()


def running_jobs(view: View, node: str) -> dict[str, JobSpec]:
    """Return the specs of the jobs that have an attempt on a node, by their ids."""
    attempts = view.scan(keys.ATTEMPTS)
    own = (key for key, entry in attempts if entry.record.node == node and not entry.record.pool)
    jobs = (load_job(view, keys.attempt_parts(key)[0]) for key in own)
    return {job.job_id: job.spec for job in jobs if job is not None}
