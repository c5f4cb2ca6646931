"""Which archived logs a node deletes, by the records of their jobs."""

from contextlib import asynccontextmanager
from functools import partial

import pytest
from msgspec.structs import replace

from actors import limits
from actors.backends.logs.job_logs import JobLogs
from actors.backends.logs.output_files import OutputFiles
from actors.core.disk.disk_users import Disks
from actors.core.disk.usage import DiskUsage
from actors.core.job.keeping import why_deleted
from actors.core.job.work import put
from actors.core.records.retention_policy import default_policy
from actors.core.store.txn import Txn
from actors.execution.disks.disk_cleaner import DiskCleaner
from actors.execution.folder_service.kept import Membership
from actors.execution.results.kept_logs import KeptLogs
from actors.execution.results.run_log import RunLog
from actors.model import keys
from actors.model.gpu import GpuRequest
from actors.model.keeping import FOREVER_MS, Keep
from tests.support.archived_logs import archived, text_of
from tests.unit.files.nodes import cluster, on_loop, pass_time
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.resuming import NEWEST

LARGE = b"line of a large log\n" * 40_000
DAY_MS = 86_400_000


class Logs(Given):
    def __init__(self, host, directory, max_bytes):
        super().__init__()
        self.commit(NEWEST)
        self.host, self.directory, self.store = host, directory, JobLogs(directory)
        host.spawn(
            lambda: RunLog(
                self.store, OutputFiles(directory / "artifacts"), on_output=lambda _: None
            ),
            "/logs",
        )
        member = Membership(NODE, self.state, lambda: True, self.submit)
        self.kept = KeptLogs(partial(host.ask, "/logs"), member, host.clock, max_bytes)

    async def submit(self, txn):
        return self.state.apply(txn)

    def add(self, days, text=b"x\n", is_costly=False):
        job_id = self.accept(gpu=GpuRequest() if is_costly else None)
        archived(self.directory, self.store, job_id, text, self.host.clock.now_ms() - days * DAY_MS)
        return job_id

    async def trimmed(self):
        await self.kept.trim()
        return {keys.attempt_parts(each)[0] for each in self.store.since(0)}


@asynccontextmanager
async def logs_in(directory, max_bytes=1 << 30):
    async with cluster(1) as (node,):
        yield Logs(node.host, directory, max_bytes)


@pytest.mark.limits("LOG_KEEP_S")
@on_loop
async def test_costly_and_kept_logs_outlast_their_segment_unless_an_admin_sets_the_age(tmp_path):
    async with logs_in(tmp_path) as logs:
        _, costly, kept = logs.add(8), logs.add(8, b"loss\n", is_costly=True), logs.add(8)
        recent = logs.add(6)
        logs.commit(Txn((), (put(keys.keep(kept), Keep(FOREVER_MS)),)))
        assert await logs.trimmed() == {costly, kept, recent}
        assert text_of(logs.store, costly) == b"loss\n"
        logs.commit(Txn((), (put(keys.RETENTION, replace(default_policy(), logs_ms=DAY_MS)),)))
        assert await logs.trimmed() == {kept}
        assert "an admin had set" in why_deleted(logs.state, costly, "logs")


@pytest.mark.limits("LOG_KEEP_BYTES")
@on_loop
async def test_the_size_limit_takes_the_logs_of_cheap_work_first(tmp_path):
    async with logs_in(tmp_path, len(LARGE) * 5 // 2) as logs:
        costly, _, newest = (logs.add(days, LARGE, is_costly=days == 3) for days in (3, 2, 1))
        assert await logs.trimmed() == {costly, newest}


@pytest.mark.limits(LOG_KEEP_BYTES=len(LARGE) * 3 // 2)
@on_loop
async def test_the_default_size_leaves_promised_logs_to_a_low_disk(tmp_path):
    async with logs_in(tmp_path, limits.LOG_KEEP_BYTES) as logs:
        oldest, costly, cheap = (logs.add(days, LARGE, is_costly=days > 1) for days in (3, 2, 1))
        assert await logs.trimmed() == {oldest, costly, cheap}
        full = Disks(DiskUsage(10 * len(LARGE), 10 * len(LARGE)))
        await DiskCleaner(logs.host.clock, lambda: full, [], [], [logs.kept]).clean()
        assert await logs.trimmed() == {costly}
        assert "short of disk space" in why_deleted(logs.state, oldest, "logs")


@on_loop
async def test_a_wrong_clock_expires_no_log(tmp_path):
    async with logs_in(tmp_path) as logs:
        expected = {logs.add(1)}
        assert await logs.trimmed() == expected
        pass_time([logs], 999 * 86_400)
        assert await logs.trimmed() == expected
