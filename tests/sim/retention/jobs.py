"""Run a job in the simulated year. This plays its program, its slot and its schedule's health."""

from __future__ import annotations

import hashlib
from dataclasses import dataclass
from typing import Literal

from msgspec.structs import replace

from actors.core import job as decisions
from actors.core.disk.ports import StoredLog
from actors.core.files.kept import job_folder
from actors.core.job.attempt import launch
from actors.core.job.finish import LOST, Ending
from actors.core.job.kept_files.artifacts import Collected, is_uncollected, with_artifacts
from actors.core.job.work import put
from actors.core.store.txn import Txn
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.model import keys
from actors.model.cause import Cause
from actors.model.health import HealthRecord
from actors.model.ids import make_id
from actors.model.job import TERMINAL
from actors.model.job_files import ArtifactRecord, Artifacts
from actors.model.spec import Checkpoint, JobSpec
from tests.sim.retention.cluster import Cluster
from tests.sim.retention.disk import ARTIFACT, SAVE, UNNAMED, Folder
from tests.sim.retention.facts import DAY_MS, GB, HOUR_MS, Files, Job
from tests.sim.retention.machine import CLOUD, Machine
from tests.unit.jobs.file_sets import sent

_COPIED = 2**30  # node.copy_artifacts_up_to
_SCHEDULES = ("night", "backup")


@dataclass(kw_only=True)
class Program:
    """It has the sizes of the files that a job gets and writes. `unnamed` ones are no artifacts.

    After a `reboot` during its first attempt, the cluster has waited for the node or given it up.
    """

    name: str
    hours: int
    sent: int = 0
    artifacts: int = 0
    unnamed: int = 0
    checkpoint: int = 0
    output: int = 0
    log: int = 0
    fails: bool = False
    keep_days: int = 0
    has_copy_every: bool = False
    reboot: Literal["", "awaited", "given up"] = ""


class Run:
    """One job of a program, on one machine."""

    def __init__(self, cluster: Cluster, machine: Machine, program: Program) -> None:
        self._cluster, self._machine, self._program = cluster, machine, program
        cluster.minted += 1
        self.job = Job(
            id=make_id(cluster.now, cluster.minted),
            name=program.name,
            submitted_ms=cluster.now,
            is_costly=program.hours > 0,
            has_checkpoint=program.checkpoint > 0,
            has_copy_every=program.has_copy_every,
        )
        self._inputs = [self._new_set("input", program.sent)] if program.sent else []
        checkpoint = Checkpoint(copy_every_ms=HOUR_MS if program.has_copy_every else 0)
        artifacts = Artifacts((ARTIFACT,), (program.keep_days or 7) * DAY_MS)
        self._spec = JobSpec(
            name=program.name,
            type="command",
            files=sent(*(files.key for files in self._inputs)),
            checkpoint=checkpoint if program.checkpoint else None,
            artifacts=artifacts if program.artifacts else None,
        )
        self._written: dict[str, Files] = {}  # by key; they exist nowhere else
        self._ended: dict[str, bool] = {}  # whether each attempt's artifacts are in its folder

    async def submit(self) -> bool:
        """Send the job's files and create the job. Return whether the voter had room."""
        cluster, job = self._cluster, self.job
        for files in self._inputs:
            if not await cluster.receive(cluster.cloud, files):
                return False
            cluster.facts.add(files, CLOUD)
            await cluster.cloud.files.holdings.promise(files.key)
        fire = f"{job.name}@2026-01-01T02:00:00+00:00"
        cause = Cause("schedule", fire) if job.name in _SCHEDULES else None
        request = {"principal": "", "body_hash": "", "cause": cause, "now_ms": cluster.now}
        cluster.commit(decisions.accept(cluster.state, self._spec, job.id, **request))
        cluster.facts.jobs[job.id] = job
        if job.is_costly:
            cluster.facts.latest_costly_run[job.name, self._machine.name] = job
        return True

    async def finish(self) -> None:
        """Run the job's attempts, and show the oracles what they have written."""
        cluster, machine, job = self._cluster, self._machine, self.job
        for files in self._inputs if machine.name != CLOUD else ():
            if await cluster.receive(machine, files):
                cluster.facts.add(files, machine.name)
        await self._attempt(self._program.reboot)
        if cluster.job(job.id).state not in TERMINAL:
            await self._attempt("")
        job.has_succeeded = cluster.job(job.id).state == "succeeded"
        cluster.facts.end(job)
        if job.name == "backup" and job.has_succeeded:
            cluster.facts.last_backup = job
            health = HealthRecord(success_ms=cluster.job(job.id).since_ms)
            cluster.commit(Txn((), (put(keys.health(keys.schedule(job.name)), health),)))
        cluster.finished.update(keys.job(job.id))
        for files in self._written.values():
            cluster.facts.add(files, machine.name)
            cluster.rules.read_limits(files)
        with cluster.step("trim", machine):
            for attempt, stays in self._ended.items():
                await machine.kept.settle(attempt, stays)
        for files in self._written.values():
            if not files.nodes:
                continue
            if files.kind == "output":
                await self._store_output(files)
            if files.is_set and machine.name != CLOUD and self._is_copied(files):
                await cluster.copy_to_voter(files)

    async def _attempt(self, reboot: str) -> None:
        cluster, machine, program = self._cluster, self._machine, self._program
        attempt = cluster.claim(self.job.id, node=machine.name, session_revision=machine.session)
        started_ms = cluster.now
        cluster.wait(program.hours * HOUR_MS + 1000)
        machine.disk.folders.by_name[attempt] = Folder()
        await self._write("folder", attempt, UNNAMED, program.unnamed)
        await self._write("checkpoint", job_folder(self.job.id, 0), SAVE, program.checkpoint)
        if reboot:
            await self._write("folder", attempt, ARTIFACT, program.artifacts)
            await self._reboot(attempt, is_awaited=reboot == "awaited")
            return
        exit_ = ExitRecord(
            reason="exit", code=int(program.fails), started_ms=started_ms, ended_ms=cluster.now
        )
        ending = with_artifacts(self._ending(exit_), await self._collect(attempt))
        if program.log:
            machine.disk.logs[attempt] = StoredLog(attempt, cluster.now, program.log)
            self._written["log"] = Files("logs", attempt, self.job, program.log)
        await self._end(attempt, exit_, ending)

    async def _write(self, kind: str, name: str, path: str, size: int) -> None:
        """Write as much of a file as fits, while the node cleans its disk."""
        disk, done = self._machine.disk, 0
        while done < size:
            folder = disk.folders.by_name.setdefault(name, Folder())
            piece = min(size - done, 15 * GB, disk.usage().free_bytes - GB)
            done += max(piece, 1)
            folder.write(path, done)
            self._written[name] = Files(
                kind, name, self.job, folder.size, has_artifacts=path == ARTIFACT
            )
            if piece <= 0:
                return
            await self._cluster.clean(self._machine)

    def _ending(self, exit_: ExitRecord) -> Ending:
        if self._program.fails or not self._program.output:
            return launch.ending(exit_, self._spec, None)
        files = self._new_set("output", self._program.output)
        self._written[files.key] = files
        self._machine.disk.outputs.ended_ms[self.job.id] = self._cluster.now
        return launch.ending(exit_, self._spec, launch.FiledOutput(files.key, files.size))

    async def _collect(self, attempt: str) -> Collected:
        if not self._program.artifacts:
            return Collected()
        files = self._new_set("artifacts", self._program.artifacts)
        copies = "one" if self._is_copied(files) else "none"
        if not await self._cluster.receive(self._machine, files, copies):
            if self._program.checkpoint and not self._program.fails:  # the node carries them over
                await self._write("checkpoint", job_folder(self.job.id, 0), ARTIFACT, files.size)
            else:
                await self._write("folder", attempt, ARTIFACT, files.size)
            return Collected(problem="its artifacts could not be kept")
        self._written[files.key] = files
        return Collected(ArtifactRecord(set=files.key, files=1, size_bytes=files.size))

    async def _reboot(self, attempt: str, *, is_awaited: bool) -> None:
        cluster, machine, exit_ = self._cluster, self._machine, ExitRecord(reason="lost")
        await cluster.switch_off(machine)
        if not is_awaited:
            self._record(attempt, LOST)
        cluster.switch_on(machine)
        if not is_awaited:
            await machine.attempts.leave_without_slot(attempt, exit_)
            return
        problem = "the machine was restarted" if self._program.artifacts else ""
        ending = launch.ending(exit_, self._spec, None)
        exit_ = replace(exit_, ended_ms=cluster.now)
        await self._end(attempt, exit_, with_artifacts(ending, Collected(None, problem, True)))

    async def _end(self, attempt: str, exit_: ExitRecord, ending: Ending) -> None:
        machine, spec = self._machine, self._spec
        left = await machine.attempts.leave(attempt, spec, exit_, ending)
        self._record(attempt, replace(ending, left=left))
        self._ended[attempt] = is_uncollected(self._cluster.state, attempt, spec, exit_)

    def _record(self, attempt: str, ending: Ending) -> None:
        state, now_ms = self._cluster.state, self._cluster.now
        self._cluster.commit(decisions.finish(state, attempt, ending, now_ms=now_ms, rand=0))

    async def _store_output(self, files: Files) -> None:
        machine = self._machine
        with self._cluster.step("receive", machine, files.size) as step:
            for _ in range(2):  # its plain file goes a minute later
                await machine.outputs.trim()
            step.is_admitted = files.key in machine.disk.sets.marks

    def _is_copied(self, files: Files) -> bool:
        if files.key not in self._machine.disk.sets.marks and files.kind == "output":
            return False
        return self.job.has_copy_every or files.size <= _COPIED

    def _new_set(self, kind: str, size: int) -> Files:
        digest = hashlib.sha256(f"{kind} {self.job.id}".encode()).hexdigest()
        self._cluster.sizes[digest] = size
        return Files(kind, digest, self.job, size, self._program.keep_days * (kind != "input"))
