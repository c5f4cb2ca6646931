"""List, serve and free this node's folders (see `core/job/kept_files/folder_dates.py`).

The markers on the disk are the only state. An attempt's folder that has outlived it without a
marker was left by a crash, and counts as uncollected. Each change of a folder holds its lock and
checks that no attempt uses it, so an attempt that has had the lock once has the folder to itself.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import (
    AsyncIterator,
    Awaitable,
    Callable,
    Collection,
    Iterable,
    Mapping,
    Sequence,
)
from contextlib import AsyncExitStack, asynccontextmanager, nullcontext, suppress
from functools import cached_property
from typing import Final, NamedTuple, Protocol
from weakref import WeakValueDictionary

from msgspec.structs import replace

from actors import limits
from actors.core.disk.disk_users import DiskItem, UnmeasuredError
from actors.core.files.kept import FolderSize, KeptFolder, Selection, is_job_folder
from actors.core.files.work_port import Check
from actors.core.job.files.checkpoint import directory_of
from actors.core.job.files.leftovers import record_folder
from actors.core.job.kept_files.artifacts import has_record, works_in_node_folder
from actors.core.job.kept_files.folder_dates import (
    is_needed,
    job_folder_of,
    kept_until,
    owner_of,
    user_of,
    work_in,
)
from actors.core.job.work import load_job
from actors.core.retention.folder_limits import (
    FolderAge,
    FolderGroup,
    before_deletion,
    groups_of,
    resumable_until_ms,
    surplus,
    with_superseded,
)
from actors.core.store.txn import Committed, Txn
from actors.core.store.view import View
from actors.core.timing.ageing import Ageing
from actors.errors import Busy, Conflict, JobdError, NotFound
from actors.execution.folder_service.readings import FolderReadings, Open
from actors.files.threads import FileThreads
from actors.model import keys
from actors.model.keeping import Reason
from actors.model.leftovers import LeftFiles
from actors.runtime import Clock

_log: Final = logging.getLogger(__name__)
_READS_PER_ATTEMPT: Final = 25  # folders that the end of an attempt may read, on average


class KeptStore(Protocol):
    """The directories that outlive their attempts. Methods block, and raise JobdError."""

    def folders(self, *creators: str) -> list[str]:
        """Return the names of all folders, or of those that some jobs have created."""

    def has_files(self, name: str) -> bool:
        """Return whether a folder has a working directory that can be read."""

    def exists(self, name: str) -> bool:
        """Return whether a folder is there."""

    def is_in_engine(self, name: str) -> bool:
        """Return whether a folder's files are in a volume of the container engine."""

    def take(self, attempt: str, source: str) -> None:
        """Move a temporary working directory out of a spool, unless that is done already."""

    def marker(self, name: str) -> KeptFolder | None:
        """Return a folder's marker."""

    def mark(self, folder: KeptFolder) -> None:
        """Delete a folder's secrets and write its marker durably, unless the folder is missing."""

    def drop_secrets(self, name: str) -> None:
        """Delete the secret files in a folder."""

    def drop_archive(self, attempt: str) -> None:
        """Delete the archive of artifacts that have been collected."""

    def measure(self, names: Collection[str], check: Check) -> dict[str, FolderSize]:
        """Return the size of each folder."""

    def delete(self, name: str, check: Check) -> None:
        """Delete a folder, if it is there."""

    def empty_trash(self, check: Check) -> None:
        """Finish the deletions that were interrupted."""


class Membership(NamedTuple):
    """This node in its cluster. Until it `has_session`, its view may be older than its folders."""

    node: str
    view: View
    has_session: Callable[[], bool]
    submit: Callable[[Txn], Awaitable[object]]


class InSlot:
    """An attempt in a slot. Its job may leave the store before the attempt has exited."""

    def __init__(self, job_folder: str) -> None:
        self.job_folder = job_folder


class KeptFolders:
    """The folders of this node. It is a `DiskUser` and a `ResultOwner`."""

    def __init__(
        self,
        store: KeptStore,
        open_: Open,
        membership: Membership,
        threads: FileThreads,
        clock: Clock,
        age: FolderAge,
    ) -> None:
        self._store = store
        self.node, self._view, self._has_session, self._submit = membership
        self._threads = threads
        self._clock = clock
        self._ageing = Ageing(clock)
        self.age, self.keep_ms = age, age.keep_ms
        self._started_s = clock.monotonic_s()
        self._locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()
        # The attempts with a job folder that slots hold. Even a superseded one may still be saving.
        self.in_slots: WeakValueDictionary[str, InSlot] = WeakValueDictionary()
        self._attempts_before_trim = 0
        self.readings = FolderReadings(open_, threads, clock)

    @cached_property
    def _started_ms(self) -> int:
        """When the node started. It didn't know the cluster's time then."""
        return self._ageing.now_ms() - int((self._clock.monotonic_s() - self._started_s) * 1000)

    def lock(self, name: str) -> asyncio.Lock:
        """Return the lock that each change of a folder holds."""
        return self._locks.setdefault(name, asyncio.Lock())

    # -- the start and the end of an attempt

    async def hand_over(self, name: str) -> None:
        """Wait until nothing reads or changes the job folder of an open attempt."""
        async with self.lock(name):
            self.readings.close(name)

    def is_in_slot(self, name: str, apart_from: str = "") -> bool:
        """Return whether another attempt's process may be using a job folder."""
        held = self.in_slots.items()
        return any(slot.job_folder == name for attempt, slot in held if attempt != apart_from)

    def _check_at_rest(self, name: str, apart_from: str = "") -> None:
        if not self._has_session() or self.is_in_slot(name, apart_from):
            raise Busy("an earlier attempt is still using the job's folder")

    @asynccontextmanager
    async def at_rest(self, name: str, apart_from: str = "") -> AsyncIterator[None]:
        """Guard a folder that no client reads and no other attempt uses. Raises Busy."""
        async with self.lock(name):
            self._check_at_rest(name, apart_from)
            has_other_user = user_of(self._view, self.node, name) not in ("", apart_from)
            if has_other_user or self.readings.is_read(name):
                raise Busy("the job's folder is in use")
            self.readings.close(name)
            yield

    @asynccontextmanager
    async def replacing(
        self, name: str, attempt: str, install: Callable[[bool], Awaitable[None]]
    ) -> AsyncIterator[None]:
        """Call `install(is_protected)` for a job folder, and guard that folder. Raises Busy."""
        async with self.lock(name):
            self._check_at_rest(name, apart_from=attempt)
            self.readings.close(name)
            old = await self._marker(name)
            await install(old is not None and old.is_protected)
            new = self._completed(name, None)
            await self._mark(replace(new, work_ms=work_in(self._view, new)), old)
            yield

    async def take(self, attempt: str, left_in: str) -> None:
        """Make the directory that an attempt has `left_in` a spool its folder. Raises JobdError."""
        if left_in:
            await self._threads.run(self._store.take, attempt, left_in)

    async def keep(
        self, attempt: str, is_uncollected: bool, *, is_left: bool = False, work_ms: int = 0
    ) -> None:
        """Mark an attempt's folder. Raises JobdError."""
        folder = replace(self._from_now(attempt, is_uncollected), is_left=is_left, work_ms=work_ms)
        async with self.lock(attempt):
            await self._mark(folder, await self._marker(attempt))

    async def record(self, attempt: str, left: LeftFiles) -> None:
        """Record that this node has the folder of an attempt that has ended. Raises JobdError."""
        here = replace(left, node=self.node)
        for _ in range(limits.RULES_RETRIES):
            txn = record_folder(self._view, attempt, here, self._clock.now_ms())
            if txn is None or isinstance(await self._submit(txn), Committed):
                return
        raise Busy("the write conflicted with other writes too many times")

    async def keep_shared(
        self, name: str, attempt: str, work_ms: int, *, is_uncollected: bool
    ) -> None:
        """Mark a job folder in which an attempt has ended. Raises JobdError."""
        async with self.lock(name):
            if (old := await self._marker(name)) is not None:
                is_uncollected |= old.is_uncollected and not work_ms
                work_ms = old.work_ms + (work_ms if old.used_by != attempt else 0)
            if user_of(self._view, self.node, name) in ("", attempt):
                new = self._from_now(name, is_uncollected)
                await self._mark(replace(new, is_left=True, work_ms=work_ms, used_by=attempt), old)

    async def _mark(self, folder: KeptFolder, old: KeptFolder | None) -> None:
        is_protected = old is not None and old.is_protected
        await self._threads.run(self._store.mark, replace(folder, is_protected=is_protected))

    def _from_now(self, name: str, is_uncollected: bool) -> KeptFolder:
        self._ageing.now_ms()  # so that it notices a sleep before the first sweep
        now_ms = self._clock.now_ms()
        until_ms = now_ms + self.age.lifetime_ms(is_uncollected)
        return KeptFolder(name, until_ms, is_uncollected, max(now_ms, self._started_ms))

    async def settle(self, attempt: str, is_uncollected: bool) -> None:
        """Delete the folder of an attempt that has left the store, unless it is to be kept."""
        marker = await self._marker(attempt)
        if is_uncollected and not (marker and marker.is_left):  # else its job folder has them
            await self.keep(attempt, is_uncollected, work_ms=marker.work_ms if marker else 0)
            return
        if marker is not None and not marker.is_uncollected:
            await self._threads.run(self._store.drop_archive, attempt)
        stays = marker is not None and not (
            marker.is_uncollected and has_record(self._view, attempt)
        )
        if not (stays and await self._threads.run(self._store.has_files, attempt)):
            await self._remove(attempt)
        else:
            await self.trim_if_due()

    # -- finding

    def _is_idle(self, name: str) -> bool:
        is_known = self._has_session() or not is_job_folder(name)
        return is_known and not user_of(self._view, self.node, name)

    async def _marker(self, name: str) -> KeptFolder | None:
        return await self._threads.run(self._store.marker, name)

    def _completed(self, name: str, marker: KeptFolder | None) -> KeptFolder:
        """Return a marker as of now, or a stand-in for a folder that has none."""
        if marker is not None:
            return marker.resumed(self._started_ms)
        folder = self._from_now(name, is_uncollected=not is_job_folder(name))
        return replace(folder, is_left=is_job_folder(name))

    async def _all(self, *creators: str) -> list[KeptFolder]:
        """Return the job folders, and the folders of attempts that have a marker."""
        store = self._store
        markers = await self._threads.run(
            lambda: {name: store.marker(name) for name in store.folders(*creators)}
        )
        return [
            self._completed(name, marker)
            for name, marker in markers.items()
            if marker is not None or is_job_folder(name)
        ]

    def _has_ended(self, folder: KeptFolder) -> bool:
        """This node may see an attempt's finish later than the node that asks for its folder."""
        return user_of(self._view, self.node, folder.attempt) in (
            "",
            folder.used_by or folder.attempt,
        )

    async def of_job(self, job_id: str, *, checkpoints: bool = False) -> list[KeptFolder]:
        """Return a job's folders that can be read, or its job folders even without files."""
        job = self._view.get(keys.job(job_id))
        # Without the job's record, only a marker knows whose folder the job has resumed.
        creators = () if job is None else (job_id, directory_of(job_id, job.record))
        found = {
            folder.attempt: folder
            for folder in await self._all(*creators)
            if owner_of(self._view, folder) == job_id
        }
        for name in await self._threads.run(self._store.folders, job_id):
            if _is_attempt_of(job_id, name) and self._is_idle(name):
                found.setdefault(name, self._completed(name, None))
        is_wanted = is_job_folder if checkpoints else self._store.has_files
        names = await self._threads.run(lambda: list(filter(is_wanted, found)))
        return [self._with_deadline(found[name]) for name in names if self._has_ended(found[name])]

    def _with_deadline(self, folder: KeptFolder) -> KeptFolder:
        until_ms = kept_until(self._view, self.node, folder, self.keep_ms)
        if until_ms is not None:
            return replace(folder, until_ms=until_ms)
        earliest_ms = max(folder.until_ms, self._clock.now_ms() + self.keep_ms)
        resumable_ms = resumable_until_ms(self._view, owner_of(self._view, folder))
        return replace(folder, until_ms=max(earliest_ms, resumable_ms))

    async def of_failures(self, job_ids: Collection[str], task: int) -> list[str]:
        """Return the failed or lost attempts of a task of these jobs that have a folder."""
        kept = (folder.attempt for folder in await self._all(*job_ids) if not folder.is_left)
        return [e for e in kept if keys.attempt_parts(e)[1] == task and not is_job_folder(e)]

    async def locate(self, selection: Selection) -> Selection:
        """Return a selection with the name of the folder that has its files. Raises NotFound."""
        attempt = selection.attempt
        if selection.move:
            async with self.lock(attempt):  # paths in a workspace may be being deleted
                self._check_at_rest(attempt)
            return selection
        work = load_job(self._view, keys.attempt_parts(attempt)[0])
        is_stub = work is not None and work.spec.is_resumable and works_in_node_folder(work.spec)
        if not (selection.checkpoint or is_job_folder(attempt) or is_stub):
            own = await self._marker(attempt)
            is_carried = selection.is_artifacts and (own is None or own.is_left)
            if await self._threads.run(self._store.has_files, attempt) and not is_carried:
                return selection
        name = await self._job_folder_of(attempt)
        async with self.lock(name):
            if not self._has_ended(self._completed(name, await self._marker(name))):
                raise NotFound("the job is running in its folder", remedy="Hold the job first.")
            if self._is_idle(name):
                await self._threads.run(self._store.drop_secrets, name)
        has_files = await self._threads.run(self._store.has_files, name)
        return replace(selection, attempt=name) if selection.checkpoint or has_files else selection

    async def _job_folder_of(self, attempt: str) -> str:
        task = keys.attempt_parts(attempt)[:2]
        if self._view.get(keys.job(task[0])) is None:  # then only the marker knows of a resume
            for folder in await self._all():
                if folder.used_by and keys.attempt_parts(folder.used_by)[:2] == task:
                    return folder.attempt
        return job_folder_of(self._view, attempt)

    # -- the disk

    async def _groups(self) -> list[FolderGroup]:
        """Return all folders but those of running attempts. A job folder in use is needed."""
        folders = [
            folder
            for folder in await self._all()
            if is_job_folder(folder.attempt) or self._is_idle(folder.attempt)
        ]
        groups = []
        for group in groups_of(self._view, self.node, folders, self.age):
            # Without a session, this node can't know which folders are in use.
            if self._has_session() and self._is_unused(group):
                groups.append(group)
            else:
                groups.append(group._replace(result=replace(group.result, is_needed=True)))
        return groups

    def _is_unused(self, group: FolderGroup) -> bool:
        return all(self._is_idle(folder.attempt) for folder in group.folders)

    async def _measure(self, names: Collection[str]) -> dict[str, FolderSize]:
        return await self._threads.run_long(
            "disk", lambda worker: self._store.measure(names, worker.check)
        )

    def _item(self, group: FolderGroup, sizes: Mapping[str, FolderSize]) -> DiskItem:
        size_bytes = sum(sizes[each.attempt].size_bytes for each in group.folders)
        is_used = not all(self._is_idle(each.attempt) for each in group.folders)
        is_used |= any(is_needed(self._view, self.node, each) for each in group.folders)
        is_read = any(self.readings.is_read(each.attempt) for each in group.folders)
        return DiskItem(
            kind=group.listed_kind,
            other_kind=group.kind,
            name=group.job_id,
            size_bytes=size_bytes,
            used_ms=group.result.ended_ms,
            kept_for=f"job {group.job_id}" if is_used else "",
            is_in_engine=sizes[group.result.key].is_in_engine,
            result=replace(
                group.result, size_bytes=size_bytes, is_needed=group.result.is_needed or is_read
            ),
        )

    async def items(self) -> list[DiskItem]:
        """List the folders with their present sizes. Raises UnmeasuredError."""
        groups = await self._groups()
        sizes = await self._measure([each.attempt for group in groups for each in group.folders])
        items = [self._item(each, sizes) for each in groups]
        if problem := max((each.problem for each in sizes.values()), default=""):
            raise UnmeasuredError(f"the sizes of containers' folders are unknown: {problem}", items)
        return items

    async def results(self) -> list[DiskItem]:
        """List the folders that aren't needed, with the sizes in their markers where possible."""
        groups = with_superseded(self._view, self.node, await self._groups(), self._clock.now_ms())
        groups = [each for each in groups if not each.result.is_needed]
        sizes = await self._known_sizes(groups)
        return [self._item(each, sizes) for each in groups]

    async def total_bytes(self) -> int:
        """Return the size of all listed folders, from their markers where possible."""
        sizes = await self._known_sizes(await self._groups())
        return sum(each.size_bytes for each in sizes.values())

    async def _known_sizes(self, groups: Iterable[FolderGroup]) -> dict[str, FolderSize]:
        known = {each.attempt: each.size_bytes for group in groups for each in group.folders}
        in_engine = await self._threads.run(lambda: set(filter(self._store.is_in_engine, known)))
        sizes = {name: FolderSize(size, name in in_engine) for name, size in known.items()}
        return sizes | await self._measure([name for name, size in known.items() if not size])

    # -- deleting

    async def delete(self, item: DiskItem, wanted_bytes: int) -> None:
        """Delete the folders of a listed item for an admin. Raises Conflict."""
        groups = await self._unchanged([item])
        if not groups:
            raise Conflict("it has just been resumed or deleted")
        await self._free(groups[0], "pruned")

    async def release(self, items: Sequence[DiskItem], reason: Reason) -> None:
        """Delete the folders of listed results."""
        await self._free_each([(each, reason) for each in await self._unchanged(items)])

    async def _unchanged(self, items: Sequence[DiskItem]) -> list[FolderGroup]:
        """Return the groups of listed items, with the listed sizes, unless a job has taken them."""
        sizes = {(item.result.key, item.name): item.size_bytes for item in items if item.result}
        unchanged = []
        for group in await self._groups():
            size_bytes = sizes.get((group.result.key, group.job_id))
            if size_bytes is not None and self._is_unused(group):
                unchanged.append(
                    group._replace(result=replace(group.result, size_bytes=size_bytes))
                )
        return unchanged

    async def forget(self, job_id: str) -> None:
        """Delete the folders of a job that has been deleted.

        A job folder only expires, because this node may have yet to see that it was resumed.
        """
        for name in await self._threads.run(self._store.folders):
            if _is_attempt_of(job_id, name):
                await self._remove(name)
        if shared := await self.of_job(job_id, checkpoints=True):
            for folder in shared:
                self.readings.close(folder.attempt)
                await self._update(folder.attempt, until_ms=0)
            await self.trim()

    async def sweep(self) -> None:
        """Give the directories that a crash has left their deadline, and delete the old ones."""
        await self.trim()
        await self._threads.run_long("disk", lambda worker: self._store.empty_trash(worker.check))
        for name in await self._threads.run(self._store.folders):
            await self._update(name)

    async def _update(self, name: str, **changes: int) -> None:
        """Change the marker of an idle folder, and record that the node is running.

        A node's downtime postpones a folder's deadline. Each sweep records that the node is
        running, so a node that restarts daily still reaches the deadline.
        """
        async with self.lock(name):
            folder = self._completed(name, await self._marker(name))
            folder = replace(folder, seen_ms=max(folder.seen_ms, self._ageing.now_ms()), **changes)
            try:
                if self._is_idle(name):
                    await self._threads.run(self._store.mark, folder)
            except JobdError as error:
                _log.warning("the folder of %s can't be marked as kept: %s", name, error.message)

    async def trim_if_due(self) -> None:
        """Trim after an attempt. That reads every folder, so a node with many does it less often.

        The limits are thus exceeded by a few folders, at most until the next sweep.
        """
        if self._attempts_before_trim and self.keep_ms:  # with an age of 0, a folder goes at once
            self._attempts_before_trim -= 1
            return
        names = await self._threads.run(self._store.folders)
        self._attempts_before_trim = len(names) // _READS_PER_ATTEMPT
        await self.trim()

    async def trim(self) -> None:
        """Delete the folders that have expired, or that exceed the node's limits."""
        groups = await self._groups()
        unmeasured = []
        for group in groups:
            if group.limit not in ("failed", "quick") and not group.result.is_needed:
                unmeasured += [folder.attempt for folder in group.folders if not folder.size_bytes]
        if unmeasured:
            for name, size in (await self._measure(unmeasured)).items():
                if not size.problem:
                    await self._update(name, size_bytes=max(size.size_bytes, 1))
            groups = await self._groups()
        await self._free_each(surplus(self._view, groups, self._ageing.now_ms()))

    async def _free_each(self, going: Iterable[tuple[FolderGroup, Reason]]) -> None:
        for group, reason in going:
            what = f"the {group.kind} of job {group.job_id}"
            if any(self.readings.is_read(each.attempt) for each in group.folders):
                continue
            try:
                await self._free(group, reason)
            except JobdError as error:
                _log.warning("%s will go later: %s", what, error.message)
            else:
                if group.result.is_costly or reason == "disk":
                    _log.info("deleted %s (reason: %s)", what, reason)

    async def _free(self, group: FolderGroup, reason: Reason) -> None:
        """Delete a group's folders, unless a resume or a `job keep` comes first."""
        async with AsyncExitStack() as locks:
            for folder in group.folders:
                await locks.enter_async_context(self.lock(folder.attempt))
                marker = await self._marker(folder.attempt)
                if marker is not None and marker.until_ms > folder.until_ms:
                    raise Conflict("it has just been used or replaced")
            if not await self._threads.run(self._store.exists, group.result.key):
                return  # another deletion had the lock
            # The commit precedes the deletion, so a resume either wins or sees the loss.
            txn = before_deletion(self._view, self.node, group, reason, self._clock.now_ms())
            needs_no_commit = reason == "pruned" and group.kind == "folder"  # only for its event
            with suppress(JobdError) if needs_no_commit else nullcontext():
                if txn is not None and not isinstance(await self._submit(txn), Committed):
                    raise Conflict("its job has just been resumed, kept or deleted")
            for folder in group.folders:
                await self._remove(folder.attempt)

    async def _remove(self, name: str) -> None:
        self.readings.close(name)
        await self._threads.run_long("disk", lambda worker: self._store.delete(name, worker.check))


def _is_attempt_of(job_id: str, name: str) -> bool:
    return name.startswith(keys.attempts_of(job_id)) and not is_job_folder(name)
