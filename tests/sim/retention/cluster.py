"""The store, the clock and the machines of the simulated year, as the two oracles observe them."""

from __future__ import annotations

from contextlib import contextmanager
from types import SimpleNamespace

from actors.core.cluster import node_state
from actors.core.dag.reuses import Reuses
from actors.core.files import references
from actors.core.retention import artifacts
from actors.core.retention.finished import Finished
from actors.core.retention.keep import keep_job
from actors.core.store.txn import Txn
from actors.execution.folder_service.remote import JobFolders
from actors.execution.moving.move_keeper import TakeFolder, TakeState
from actors.files.messages import CopySet, TakeSet
from actors.model import keys
from actors.model.keeping import FOREVER_MS
from jobd.api.gateway import cluster
from jobd.api.gateway.evacuations import Evacuations
from jobd.api.gateway.retention import Retention
from tests.sim.retention.disk import Disk
from tests.sim.retention.facts import DAY_MS, GB, Facts, Files, Job, Space, Step
from tests.sim.retention.ledger import Ledger
from tests.sim.retention.machine import CLOUD, Machine
from tests.sim.retention.rules import Rules
from tests.sim.retention.screens import Screens
from tests.sim.violation import need
from tests.unit.health.watched import WithAlert
from tests.unit.jobs.resuming import NEWEST

_MOST_KEYS = 600


class Cluster(WithAlert):
    """It has one voter, and is also the clock and the writer of every node."""

    def __init__(self) -> None:
        super().__init__()
        self.commit(NEWEST)
        self.lose_node()
        self.add_alert()
        self.facts, self.screens = Facts(self.now, CLOUD), Screens(self)
        self.ledger, self.rules = Ledger(self.facts), Rules(self.facts, self.screens)
        self.sizes: dict[str, int] = {}  # of the sets
        self.machines: dict[str, Machine] = {}
        self.finished = Finished(self.state)
        self.cloud = self.join(CLOUD, Disk(20 * GB, other_data=4 * GB))

    def now_ms(self) -> int:
        return self.now

    def monotonic_s(self) -> float:
        return self.now / 1000

    async def write(self, decide, **_):
        if isinstance(txn := decide(), Txn):
            self.commit(txn)
        return self.state.revision

    async def barrier(self) -> None:
        """All nodes share one view."""

    def running(self) -> list[Machine]:
        return [machine for machine in self.machines.values() if machine.is_up]

    def wait(self, ms: int) -> None:
        self.rules.alerted(self.screens.alerts())
        self.now += ms
        self.facts.pass_time(ms)
        for machine in self.running():
            machine.pass_time(ms)

    # -- what the owner does

    def join(self, name: str, disk: Disk) -> Machine:
        machine = self.machines[name] = Machine(self, name, disk)
        self.switch_on(machine)
        return machine

    def switch_on(self, machine: Machine) -> None:
        if machine.is_up:
            return
        machine.boot()
        if machine.name == CLOUD:
            self.finished = Finished(self.state)
        self.facts.up.add(machine.name)
        self._exchange_heartbeats()

    async def switch_off(self, machine: Machine) -> None:
        if not machine.is_up:
            return
        with self.step("trim", machine):
            await machine.kept.sweep()  # a node does that every few minutes
        machine.lose_power()
        self.facts.up.remove(machine.name)
        self._exchange_heartbeats()

    def _exchange_heartbeats(self) -> None:
        for machine in self.running():
            machine.hear(frozenset(self.facts.up))

    def drain(self, machine: Machine) -> None:
        self.commit(node_state.drain(self.state, machine.name, "finish", by_ms=0, now_ms=self.now))
        self.facts.drained.add(machine.name)

    def uncordon(self, machine: Machine) -> None:
        self.commit(node_state.uncordon(self.state, machine.name, now_ms=self.now))
        self.facts.drained.remove(machine.name)

    async def evacuate(self, machine: Machine) -> None:
        evacuations = self._evacuations()
        evacuations.start(machine.name)
        await evacuations._tasks[machine.name]
        report = await evacuations.report(machine.name)
        self.rules.evacuated(machine.name, {item.name for item in report.data if item.problem})

    async def remove(self, machine: Machine) -> None:
        await self.switch_off(machine)
        listed = {item.name for item in (await self._evacuations().report(machine.name)).data}
        gateway = SimpleNamespace(_state=self.state, _clock=self)
        self.commit(cluster.Cluster._forget(gateway, machine.name))
        del self.machines[machine.name]
        self.rules.removed(machine.name, listed)

    def _evacuations(self) -> Evacuations:
        cloud = self.cloud
        folders = JobFolders(cloud, self.state, cloud.peers, cloud.files)
        return Evacuations(cloud, self.state, cloud.peers, folders, self)

    async def set_age(self, age: str, days: int) -> None:
        repeats = SimpleNamespace(state=self.state, writer=self, clock=self)
        retention = Retention(repeats, self.cloud, self.cloud.peers, overdue=str)
        await retention.change({f"{age}_ms": days * DAY_MS})
        self.facts.set_age(age, days)
        for files in self.facts.files:
            self.rules.read_limits(files)
        self.finished = Finished(self.state)
        await self.trim()

    def keep(self, job: Job) -> None:
        self.commit(keep_job(self.state, job.id, FOREVER_MS, self.now))
        job.is_kept = True
        self.finished = Finished(self.state)

    async def prune(self, machine: Machine) -> None:
        with self.step("prune", machine):
            await machine.cleaner.prune((), dry_run=False)

    # -- what the nodes do

    async def receive(self, machine: Machine, files: Files, copies: str = "none") -> bool:
        with self.step("receive", machine, files.size) as step:
            step.is_admitted = await machine.files.receive(files.key, copies)
        if step.is_admitted:
            return True
        await self.clean(machine)
        fits_now = files.size <= space_of(machine).room
        need(fits_now or machine.reports_no_room(), "status", f"nothing reports {step}")
        return False

    async def copy_to_voter(self, files: Files) -> None:
        action = "cache" if self.ledger.is_cache(files, CLOUD) else "receive"
        with self.step(action, self.cloud, files.size) as step:
            await self.cloud.keep_up([files.key])
            step.is_admitted = files.key in self.cloud.disk.sets.marks
        if step.is_admitted:
            self.facts.add(files, CLOUD)

    async def carry(self, node: str, message):
        """Let a node answer a message of an evacuation."""
        machine = self.machines[node]
        if not isinstance(message, CopySet | TakeSet | TakeFolder | TakeState):
            return await machine.answer(message)
        files = next(files for files in self.facts.files if _is_about(message, files))
        rooms = {other.name: space_of(other).room for other in self.running()}
        with self.step("take", machine, 0 if node in files.nodes else files.size) as step:
            answer = await machine.answer(message)
            step.is_admitted = True
        self.rules.taken(files, node, rooms)
        return answer

    async def clean(self, machine: Machine) -> None:
        if machine.disks().is_low:
            with self.step("clean", machine):
                await machine.cleaner.clean()

    async def trim(self) -> None:
        """Apply all ages and limits."""
        self._trim_records()
        with self.step("trim", self.cloud):
            self._trim_results()
            await self._expire_sets()
        for machine in self.running():
            with self.step("trim", machine) as step:
                await machine.trim()
            self.ledger.trimmed(step)
        self.rules.check_records()
        count = len(self.state) - self.state.count("closed")  # nothing compacts those here
        need(count <= _MOST_KEYS, "bounds", f"the store has {count} keys")

    def _trim_results(self) -> None:
        for key, _ in list(self.state.scan(keys.ARTIFACTS)):
            if txn := artifacts.expire(self.state, key, Reuses(), self.state.revision, self.now):
                self.commit(txn)
        for _ in ("RESULTS", "AGED_RESULTS"):
            for txn in filter(None, artifacts.trimming(self.state, Reuses(), self.now)):
                self.commit(txn)

    def _trim_records(self) -> None:
        while self.finished.advance(self.now, 256):
            pass
        if ids := [keys.last(key) for key in self.finished.leaving("job", 128)]:
            while txn := self.finished.evict("job", ids, self.now):
                self.commit(txn)
            for job_id in ids:
                self.finished.update(keys.job(job_id))
                self.ledger.evicted(self.facts.jobs[job_id])
            self.facts.evict(ids)

    async def _expire_sets(self) -> None:
        for key, _ in list(self.state.scan(keys.FILE_SETS)):
            if txn := references.expire(self.state, keys.last(key), self.now):
                self.commit(txn)
        for machine in self.running():
            marked = machine.disk.sets.marked()
            await machine.keep_up([held for held in marked if not self._has(keys.file_set(held))])

    # -- observing

    @contextmanager
    def step(self, action: str, machine: Machine, arriving: int = 0):
        """Show the oracles which copies disappear in a block, even if the block fails."""
        step = Step(action, machine.name, space_of(machine), arriving=arriving)
        try:
            yield step
        finally:
            step.after = space_of(machine)
            copies = ((files, node) for files in self.facts.files for node in sorted(files.nodes))
            gone = [(files, node) for files, node in copies if not self.can_fetch(files, node)]
            self.rules.judge(step, gone)
            self.ledger.judge(step, gone)

    def can_fetch(self, files: Files, node: str) -> bool:
        disk, job_id = self.machines[node].disk, files.job.id
        if files.key in disk.sets.marks:
            record = keys.stored_output if files.kind == "output" else keys.artifacts
            return files.kind == "input" or self._has(record(job_id, 0))
        if files.kind == "output":
            return job_id in disk.outputs.ended_ms
        return files.key in (disk.logs if files.kind == "logs" else disk.folders.by_name)

    def _has(self, key: str) -> bool:
        return self.state.raw(key) is not None


def space_of(machine: Machine) -> Space:
    disk = machine.disk
    empty = sum(not folder.size for folder in disk.folders.by_name.values())
    return Space(disk.total, disk.usage().free_bytes, sum(disk.sets.sizes.values()), empty)


def _is_about(message, files: Files) -> bool:
    match message:
        case TakeState():
            return (files.kind, files.job.id) == ("checkpoint", message.move.job_id)
        case TakeFolder():
            return (files.kind, files.key) == ("folder", message.attempt)
    return files.key == message.digest
