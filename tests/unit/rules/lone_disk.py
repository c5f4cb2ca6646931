"""The in-memory node with its controllers, and the disk and cleaners of the simulated year."""

from __future__ import annotations

import hashlib

from msgspec.structs import replace

from actors import addresses
from actors.controllers.consumers import Consumers
from actors.controllers.triggers import Triggers
from actors.core import schedule
from actors.core.alert.announce import announce, sent_together
from actors.core.alert.message import message_of
from actors.core.dag.reuses import Reuses
from actors.core.files.kept import job_folder
from actors.core.health.losses import LOSSES, assess_losses
from actors.core.history.history_source import Position, _of_job
from actors.core.job.attempt import launch
from actors.core.job.files.checkpoint import directory_of
from actors.core.job.kept_files.artifacts import Collected, with_artifacts
from actors.core.retention import artifacts
from actors.core.retention.finished import KINDS, Finished
from actors.core.server.starting import next_step
from actors.core.server.status import server_named
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.core.trigger import Sent, sent
from actors.execution.folder_service.keeper import FindFolders, FoundFolders
from actors.model import keys
from actors.model.codec import SCHEMA
from actors.model.job_files import ArtifactRecord
from actors.runtime import LoopActor, Reply, handles
from tests.integration.node_process import until
from tests.sim.retention.disk import SAVE, UNNAMED, Disk, Folder
from tests.sim.retention.facts import GB, HOUR_MS
from tests.sim.retention.machine import Machine
from tests.unit.rules.work import open_tasks, set_level, settle

RESULT_BYTES = GB


class _Machine(Machine):
    async def _submit(self, txn):
        self.clock.node.order.add(txn)
        return self.clock.node.replica.last


class _Keeper(LoopActor):
    def __init__(self, folders):
        super().__init__()
        self._folders = folders

    @handles(FindFolders)
    def find(self, message, context):
        markers = map(self._folders.marker, self._folders.folders(message.job_id))
        return [Reply(context.reply, FoundFolders(tuple(filter(None, markers))))]


class LoneDisk:
    """Plays the slot, the history and the timers. Each job runs for an hour and leaves `result`."""

    def __init__(self, served, result, *, fails):
        self.served, self.node, self.state = served, served.node, served.node.state
        self._result, self._fails, self.sizes, self.machines = result, fails, {}, {}
        self.commit, self.now_ms = self.node.commit, self.node.clock.now_ms
        self.disk = Disk(100 * GB, other_data=10 * GB)
        self._machine = _Machine(self, self.node.name, self.disk)
        self._machine.peers = self.node.peers
        set_level(served, SCHEMA)
        served.do(self._start)
        self.call("PUT", "/secrets/url", b"json://phone.invalid")
        self.call("PUT", "/hooks/phone", {"alert": {"to": {"secret": "url"}}})

    def _start(self):
        host, state, peers = self.node.host, self.state, self.node.peers
        self._machine.boot()
        host.spawn(lambda: Triggers(state, peers), addresses.TRIGGERS)
        host.spawn(lambda: Consumers(state, peers), addresses.CONSUMERS)
        host.spawn(lambda: _Keeper(self.disk.folders), addresses.FOLDERS)

    @property
    def now(self):
        return self.node.clock.time_ms

    def monotonic_s(self):
        return self.now / 1000

    # -- for `STARTS`

    def call(self, method, path, body=None):
        headers = {"Content-Type": "application/octet-stream"} if isinstance(body, bytes) else {}
        answer = self.served.api(method, path, body, headers=headers)
        assert answer.status < 300, answer.body
        return answer.json if answer.body else None

    def await_job(self, name):
        if due_ms := schedule.due_at(self.state, key := keys.schedule(name)):
            self.node.clock.time_ms = due_ms
            self.served.do(lambda: self.commit(schedule.due(self.state, key, now_ms=self.now)))
        return until(lambda: self.served.do(open_tasks, self.node), 20)[0][0]

    def request_server(self, name):
        asked = {"awaited": "", "new_id": self.node.new_id, "now_ms": self.now, "caller": ""}
        server = server_named(self.state, name)
        self.served.do(lambda: self.commit(next_step(self.state, server, **asked)))

    def finish(self, job_id):
        for index in range(self.state.get(keys.job(job_id)).record.tasks):
            self.served.wait(self._run(job_id, index))

    # -- the slot

    async def _run(self, job_id, index):
        spec, machine = self.state.get(keys.spec(job_id)).record, self._machine
        attempt, started_ms = self.node.start(job_id, index), self.now
        self.node.clock.time_ms += HOUR_MS
        times = {"started_ms": started_ms, "ended_ms": self.now}
        exit_ = ExitRecord(reason="exit", code=int(self._fails), **times)
        digest = hashlib.sha256(attempt.encode()).hexdigest()
        self.sizes[digest] = RESULT_BYTES
        ending, folders = launch.ending(exit_, spec, None), self.disk.folders.by_name
        folders[attempt] = Folder()
        match self._result:
            case "artifacts":
                await machine.files.receive(digest, "one")
                record = ArtifactRecord(set=digest, files=1, size_bytes=RESULT_BYTES)
                ending = with_artifacts(ending, Collected(record))
            case "output" if index == 0:
                self.disk.outputs.ended_ms[job_id] = self.now
                ending = launch.ending(exit_, spec, launch.FiledOutput(digest, RESULT_BYTES))
            case "folder":
                folders[attempt].write(UNNAMED, RESULT_BYTES)
            case "checkpoint":
                directory = directory_of(job_id, self.state.get(keys.job(job_id)).record)
                folders.setdefault(job_folder(directory, index), Folder()).write(SAVE, RESULT_BYTES)
        left = await machine.attempts.leave(attempt, spec, exit_, ending)
        self.node.end(attempt, replace(ending, left=left))
        await machine.kept.settle(attempt, False)
        settle(self.node)

    # -- time and space

    @property
    def results_bytes(self):
        """How much of the disk the results take."""
        return sum(self.disk.sets.sizes.values()) + sum(
            e.size for e in self.disk.folders.by_name.values()
        )

    def pass_hours(self, *spans):
        self.served.wait(self._pass_hours(spans))

    async def _pass_hours(self, spans):
        for hours in spans:
            self.node.clock.time_ms += hours * HOUR_MS
            self._machine.pass_time(hours * HOUR_MS)
            await self._machine.trim()
            self._evict()
            for key, _ in list(self.state.scan(keys.ARTIFACTS)):
                if txn := artifacts.expire(
                    self.state, key, Reuses(), self.state.revision, self.now
                ):
                    self.commit(txn)
            await self._machine.trim()

    def _evict(self):
        for kind in ("run", *KINDS):  # a sub-run leaves after its parent
            finished = Finished(self.state)
            while finished.advance(self.now, 256):
                pass
            ids = [keys.last(key) for key in finished.leaving(kind, 128)]
            for job_id in ids if kind == "job" else ():
                *_, (_, ended) = _of_job(self.state, 1, job_id, Position(0, "", 0))
                self.node.past.jobs[job_id] = ended
            while txn := finished.evict(kind, ids, self.now):
                self.commit(txn)

    def run_short_of_space(self):
        """Let another program take so much that only deleting all results ends the shortage."""
        while not self._machine.disks().is_low:
            self.disk.game += RESULT_BYTES // 10
        self.disk.game += self.results_bytes - RESULT_BYTES // 2
        self.served.wait(self._machine.cleaner.clean())

    def alerts(self):
        return self.served.do(self._alerts)

    def _alerts(self):
        state, found = self.state, []
        if txn := announce(state, {LOSSES: assess_losses(state, self.now)}, self.now):
            self.commit(txn)
        for key, entry in list(state.scan(keys.DELIVERIES)):
            if state.get(key).record.state == "pending":
                parts = sent_together(state, key, entry.record)
                for part in parts:
                    self.commit(sent(state, part, Sent(200, "", 1), now_ms=self.now))
                found.append(" ".join(message_of(parts.values()).lines))
        return found
