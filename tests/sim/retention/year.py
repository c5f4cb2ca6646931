"""A year of a voter with 20 GB and a PC with 500 GB or 4 TB, judged by the oracle in `ledger.py`.

    python -m tests.sim.retention.year [SEEDS [FIRST]]        # 200 seeds from 0 by default

There are trainings, uploads, sweeps with typos, a nightly job that leaves 30 GB, other programs
that fill the disks, reboots, prunes, and three weeks in which the PC is off. The sizes are real,
and `LIMITS` lowers the counts so far that they are reached. The nodes apply their ages and limits
every fourth day, and clean whenever a disk is low.
"""

from __future__ import annotations

import asyncio
import hashlib
import logging
import random
import sys
from collections import Counter
from contextlib import contextmanager
from unittest.mock import patch

from msgspec.structs import replace

from actors import limits
from actors.core import job as jobs
from actors.core.attention.lost_results import LostResults
from actors.core.dag.reuses import Reuses
from actors.core.files import references
from actors.core.files.kept import KeptFolder, job_folder
from actors.core.job.keeping import why_deleted
from actors.core.retention import artifacts
from actors.core.retention.finished import Finished
from actors.core.retention.keep import keep_job
from actors.core.storage.ports import StoredLog
from actors.model import keys
from actors.model.cause import Cause
from actors.model.ids import make_id
from actors.model.job_files import ArtifactRecord, Artifacts
from actors.model.keeping import FOREVER_MS
from actors.model.leftovers import LeftFiles, Leftovers
from actors.model.spec import Checkpoint, JobSpec
from tests.sim.retention.ledger import DAY_MS, GB, HOUR_MS, Files, Job, Ledger, Space, Step
from tests.sim.retention.machine import CLOUD, PC, Machine
from tests.sim.violation import ViolationError, need
from tests.unit.jobs.file_sets import sent
from tests.unit.jobs.given import Given
from tests.unit.jobs.resuming import NEWEST

LIMITS = {
    "RESULTS": 24,
    "KEPT_FOLDERS": 2,
    "LEFT_FOLDERS": 8,
    "OVERDUE_RESULTS": 12,
    "OVERDUE_RECORDS": 16,
    "DELETIONS": 64,
}
_MODEL = 800 * 10**6
_COPIED = 2**30  # node.copy_artifacts_up_to
_MOST_KEYS = 600


class Year(Given):
    """The store, the clock and the owner of both machines."""

    def __init__(self, seed: int) -> None:
        super().__init__()
        self.commit(NEWEST)
        self.rng, self.ledger = random.Random(seed), Ledger(self.now, CLOUD)
        self.sizes: dict[str, int] = {}  # of the sets
        self.jobs: dict[str, Job] = {}  # those in the store
        self.finished = Finished(self.state)
        self.cloud = Machine(self, CLOUD, 20 * GB, other_data=4 * GB)
        self.pc = Machine(self, PC, (500, 4000)[seed % 2] * GB, other_data=100 * GB)
        self.machines = {CLOUD: self.cloud, PC: self.pc}
        self.ledger.up.update(self.machines)

    def now_ms(self) -> int:
        return self.now

    def monotonic_s(self) -> float:
        return self.now / 1000

    def running(self) -> list[Machine]:
        return [machine for machine in self.machines.values() if machine.is_up]

    def wait(self, ms: int) -> None:
        self.now += ms
        self.ledger.pass_time(ms)
        for machine in self.running():
            machine.pass_time(ms)

    # -- the owner

    async def live(self) -> None:
        rng, began_ms = self.rng, self.now
        holiday = rng.randrange(30, 330)
        night = rng.choice(("folder", "checkpoint", "artifacts"))
        uploads_per_day = rng.choice((0.02, 0.05, 0.2))
        for day in range(365):
            self.switch(self.pc, is_up=not holiday <= day < holiday + 21 and rng.random() > 0.1)
            for machine in self.running():
                await self.use(machine)
            if rng.random() < uploads_per_day:
                recording = rng.choice((1, 2, 4)) * GB // 2
                await self.run("transcribe", "artifacts", 1000, 1, sends=recording, on=CLOUD)
            if self.pc.is_up:
                await self.run("night", night, 30 * GB, 2)
                await self.experiment()
            if day % 4 == 0:
                await self.trim()
            self.wait(max(0, began_ms + (day + 1) * DAY_MS - self.now))

    async def use(self, machine: Machine) -> None:
        rng = self.rng
        if rng.random() < 0.05:
            self.switch(machine, is_up=False)
            self.switch(machine, is_up=True)
        if rng.random() < 0.02:
            with self.step("prune", machine):
                await machine.cleaner.prune((), dry_run=False)
        if rng.random() < 0.25:
            machine.game = 0
        elif rng.random() < 0.03:
            disk = machine.disk()
            machine.game += max(0, disk.free_bytes - rng.randrange(disk.low_bytes))
        await self.clean(machine)

    def switch(self, machine: Machine, *, is_up: bool) -> None:
        if is_up and not machine.is_up:
            machine.boot()
            self.ledger.up.add(machine.name)
            if machine is self.cloud:
                self.finished = Finished(self.state)
        elif machine.is_up and not is_up:
            machine.shut_down()
            self.ledger.up.remove(machine.name)

    async def experiment(self) -> None:
        rng, dice = self.rng, self.rng.random()
        if dice < 0.2:
            await self.train()
        elif dice < 0.35:
            await self.run("report", "artifacts", 10**8, 0, keep_days=rng.choice((0, 0, 5)))
        elif dice < 0.38:
            for _ in range(rng.randint(2, 5)):
                await self.run("train", "folder", 1000, 0)
        elif dice < 0.41:
            kind, size = rng.choice((("artifacts", _MODEL), ("folder", 15 * GB)))
            for _ in range(rng.choice((6, 14))):
                await self.run("sweep", kind, size, 1)
            await self.trim()

    async def train(self) -> None:
        rng = self.rng
        kind = rng.choice(("folder", "checkpoint", "artifacts", "artifacts"))
        size = rng.choice((_MODEL, _MODEL, 2 * GB, 25 * GB))
        options = {"sends": rng.choice((0, 0, GB))}
        if kind == "artifacts":
            options["keep_days"] = rng.choice((0, 0, 40))
            options["copy_every"] = size <= 2 * GB and rng.random() < 0.2
        job = await self.run("train", kind, size, 8, **options)
        if job and size == _MODEL and rng.random() < 0.08:
            self.commit(keep_job(self.state, job.id, FOREVER_MS, self.now))
            job.is_kept = True
            self.finished = Finished(self.state)

    # -- jobs

    async def run(self, name, kind, size, hours, *, keep_days=0, sends=0, copy_every=False, on=PC):
        """Run a job, if its node takes work. It fails unless it leaves artifacts."""
        machine = self.machines[on]
        if machine.disk().is_full:
            return None
        self.minted += 1
        job = Job(
            id=make_id(self.now, self.minted),
            name=name,
            node=on,
            is_costly=hours > 0,
            is_scheduled=name == "night",
            has_checkpoint=kind == "checkpoint" or copy_every,
            has_copy_every=copy_every,
        )
        inputs = [self.new_set("input", job, sends)] if sends else []
        for files in inputs:
            if not await self.receive(self.cloud, files):
                return None
            await self.cloud.holdings.promise(files.key)
        attempt = self.start(job, inputs, keep_days)
        for files in inputs if on == PC else ():
            await self.receive(machine, files)
        self.wait(hours * HOUR_MS + 1000)
        if kind == "artifacts":
            await self.leave_artifacts(job, attempt, self.new_set(kind, job, size, keep_days))
        else:
            await self.leave_folder(job, attempt, kind, size, hours * HOUR_MS)
        if log_size := {"report": 2 * GB, "train": 10**8}.get(name):
            machine.logs[attempt] = StoredLog(attempt, self.now, log_size)
            self.ledger.add(Files("logs", attempt, job, log_size), on)
        job.ended_ms = self.now
        self.finished.update(keys.job(job.id))
        return job

    def start(self, job: Job, inputs: list[Files], keep_days: int) -> str:
        checkpoint = Checkpoint(copy_every_ms=HOUR_MS if job.has_copy_every else 0)
        spec = JobSpec(
            name=job.name,
            type="command",
            files=sent(*(files.key for files in inputs)),
            checkpoint=checkpoint if job.has_checkpoint else None,
            artifacts=Artifacts(("out",), (keep_days or 7) * DAY_MS),
        )
        cause = Cause("schedule", f"{job.name}@0") if job.is_scheduled else None
        request = {"principal": "", "body_hash": "", "cause": cause}
        self.commit(jobs.accept(self.state, spec, job.id, now_ms=self.now, **request))
        self.jobs[job.id] = job
        if job.is_costly:
            self.ledger.latest_costly_run[job.name] = job
        return self.claim(job.id, node=job.node, session_revision=self.machines[job.node].session)

    def new_set(self, kind: str, job: Job, size: int, keep_days: int = 0) -> Files:
        digest = hashlib.sha256(f"{kind} {job.id}".encode()).hexdigest()
        self.sizes[digest] = size
        return Files(kind, digest, job, size, keep_days)

    async def receive(self, machine: Machine, files: Files, copies: str = "none") -> bool:
        with self.step("receive", machine, files.size) as step:
            step.is_admitted = await machine.receive(files.key, copies)
        if step.is_admitted:
            self.ledger.add(files, machine.name)
            return True
        await self.clean(machine)
        fits_now = files.size <= _space(machine).room
        need(fits_now or machine.reports_no_room(), "status", f"nothing reports {step}")
        return False

    async def leave_artifacts(self, job: Job, attempt: str, files: Files) -> None:
        is_copied = job.has_copy_every or files.size <= _COPIED
        if not await self.receive(self.machines[job.node], files, "one" if is_copied else "none"):
            self.finish(attempt, "failed")
            return
        self.finish(
            attempt, artifacts=ArtifactRecord(set=files.key, files=1, size_bytes=files.size)
        )
        job.has_succeeded = True
        if is_copied and job.node == PC:
            action = "receive" if job.has_copy_every else "cache"
            with self.step(action, self.cloud, files.size) as step:
                await self.cloud.keep_up([files.key])
                step.is_admitted = files.key in self.cloud.store.marks
            if step.is_admitted:
                self.ledger.add(files, CLOUD)

    async def leave_folder(self, job: Job, attempt: str, kind: str, size: int, work_ms: int):
        pc, until_ms = self.pc, self.now + DAY_MS
        while pc.writing < size and pc.disk().free_bytes > GB:
            pc.writing += min(size - pc.writing, 15 * GB, pc.disk().free_bytes - GB)
            await self.clean(pc)
        size, pc.writing = max(pc.writing, 1), 0
        left = LeftFiles(kind, 1, PC, ("out",), 1, size, until_ms, stays_longer=True)
        self.finish(attempt, "failed", left=Leftovers((left,)) if work_ms else None)
        folder = KeptFolder(attempt, until_ms, False, self.now, work_ms=work_ms, size_bytes=size)
        if kind == "checkpoint":
            folder = replace(folder, attempt=job_folder(job.id, 0), is_left=True, used_by=attempt)
        pc.folders.markers[folder.attempt] = folder
        self.ledger.add(Files(kind, folder.attempt, job, size), PC)

    # -- the nodes

    async def clean(self, machine: Machine) -> None:
        if machine.disks().is_low:
            with self.step("clean", machine):
                await machine.cleaner.clean()

    async def trim(self) -> None:
        self.trim_records()
        with self.step("trim", self.cloud):
            self.trim_artifacts()
            await self.expire_sets()
        for machine in self.running():
            with self.step("trim", machine) as step:
                machine.folders.trim()
                await machine.kept_logs.trim()
                await machine.cleaner.trim()
            self.ledger.trimmed(step)
        count = len(self.state) - self.state.count("closed")  # nothing compacts those here
        need(count <= _MOST_KEYS, "bounds", f"the store has {count} keys")

    def trim_artifacts(self) -> None:
        for key, _ in list(self.state.scan(keys.ARTIFACTS)):
            if txn := artifacts.expire(self.state, key, Reuses(), self.state.revision, self.now):
                self.commit(txn)
        if self.state.count("result") > limits.RESULTS:
            for txn in filter(None, artifacts.trimming(self.state, Reuses(), self.now)):
                self.commit(txn)

    def trim_records(self) -> None:
        while self.finished.advance(self.now, 256):
            pass
        if ids := [keys.last(key) for key in self.finished.leaving("job", 128)]:
            while txn := self.finished.evict("job", ids, self.now):
                self.commit(txn)
            for job_id in ids:
                self.finished.update(keys.job(job_id))
                self.ledger.evicted(self.jobs.pop(job_id))

    async def expire_sets(self) -> None:
        for key, _ in list(self.state.scan(keys.FILE_SETS)):
            if txn := references.expire(self.state, keys.last(key), self.now):
                self.commit(txn)
        for machine in self.running():
            marked = machine.store.marked()
            await machine.keep_up([held for held in marked if not self.has(keys.file_set(held))])

    # -- observing

    @contextmanager
    def step(self, action: str, machine: Machine, arriving: int = 0):
        """Show the oracle which files disappear in a block."""
        step = Step(action, machine.name, _space(machine), arriving=arriving)
        yield step
        step.after = _space(machine)
        copies = ((files, node) for files in self.ledger.files for node in files.nodes)
        gone = [(files, node) for files, node in copies if not self.can_fetch(files, node)]
        for files in self.ledger.judge(step, gone):
            need(self.is_listed(files), "status", f"nothing reports the loss of {files}")
        for files, _ in gone:
            if files.job.is_costly and not files.nodes and files.kind not in ("input", "logs"):
                why = why_deleted(self.state, files.job.id, files.kind)
                need(bool(why), "status", f"nothing explains the loss of {files}")

    def can_fetch(self, files: Files, node: str) -> bool:
        machine = self.machines[node]
        if files.key in machine.store.marks:
            return files.kind == "input" or self.has(keys.artifacts(files.job.id, 0))
        return files.key in (machine.logs if files.kind == "logs" else machine.folders.markers)

    def has(self, key: str) -> bool:
        return self.state.raw(key) is not None

    def is_listed(self, files: Files) -> bool:
        lost = LostResults(self.state, self.now - DAY_MS)
        for key, entry in self.state.scan(keys.deletion(files.job.id, files.kind)):
            lost.add(key, entry.record)
        return any(lost.items())


def _space(machine: Machine) -> Space:
    return Space(machine.total, machine.disk().free_bytes, sum(machine.store.sizes.values()))


def live(seed: int) -> Counter:
    """Return how often each kind of deletion happened. `LIMITS` must be in force."""
    year = Year(seed)
    try:
        with patch.object(asyncio, "to_thread", year.cloud.run):
            asyncio.run(year.live())
    except ViolationError as error:
        error.add_note(f"seed {seed}, day {year.cloud.up_ms // DAY_MS}")
        raise
    return year.ledger.seen


if __name__ == "__main__":
    logging.disable(logging.WARNING)
    vars(limits).update(LIMITS)
    seeds = int(sys.argv[1]) if sys.argv[1:] else 200
    first = int(sys.argv[2]) if sys.argv[2:] else 0
    seen = sum(map(live, range(first, first + seeds)), Counter())
    sys.stdout.writelines(f"{count:8} {what}\n" for what, count in seen.most_common())
