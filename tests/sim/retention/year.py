"""A year on a 500 GB disk, with the product's decisions and an independent oracle (`ledger.py`).

    python -m tests.sim.retention.year [SEEDS]        # 200 by default

There are weekly trainings, some with a sent dataset, sweeps with typos, a nightly job that leaves
30 GB, games that fill the disk, and three weeks switched off. One job stands for four days of a job
every minute, and `LIMITS` lowers the counts so far that they are still reached. The sizes are real.
The node applies its ages and limits every fourth day, and cleans whenever its disk is low.
"""

from __future__ import annotations

import hashlib
import random
import sys
from collections import Counter

from msgspec.structs import replace

from actors import limits
from actors.core import job
from actors.core.dag.reuses import Reuses
from actors.core.files import holders, references
from actors.core.files.kept import KeptFolder, job_folder
from actors.core.job.keeping import record_deletion
from actors.core.retention import artifacts, folders
from actors.core.retention.finished import Finished
from actors.core.retention.keep import keep_job
from actors.core.retention.logs import log_result, surplus_logs
from actors.core.retention.room import Room
from actors.core.retention.uptime import add_hours
from actors.core.storage.cleaning import beyond_share, results_to_delete
from actors.core.storage.disk_users import DiskItem, Disks
from actors.core.storage.ports import DiskUsage, StoredLog
from actors.model import keys
from actors.model.cause import Cause
from actors.model.ids import make_id
from actors.model.job_files import ArtifactRecord, Artifacts
from actors.model.keeping import FOREVER_MS, Deletion
from actors.model.leftovers import LeftFiles, Leftovers
from actors.model.spec import Checkpoint, JobSpec
from tests.sim.retention.ledger import DAY_MS, DISK, GB, HOUR_MS, Item, Ledger
from tests.sim.violation import ViolationError, need
from tests.unit.jobs.file_sets import sent, store
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.resuming import NEWEST

LIMITS = {
    "RESULTS": 9,
    "KEPT_FOLDERS": 2,
    "LEFT_FOLDERS": 4,
    "OVERDUE_RESULTS": 8,
    "OVERDUE_RECORDS": 16,
    "KEPT_BYTES": 100_000,
    "DELETIONS": 16,
}
_SCHEDULES = ("night", "minute")
_MOST_KEYS = 200
_OTHER_DATA = 100 * GB
_AGE = folders.FolderAge(DAY_MS)
_REUSES = Reuses()


class Year(Given):
    """A node whose disk is a sum of sizes."""

    def __init__(self, seed: int) -> None:
        super().__init__()
        self.commit(NEWEST)
        self.rng, self.ledger = random.Random(seed), Ledger(self.now)
        self.folders: dict[str, KeptFolder] = {}
        self.logs: dict[str, StoredLog] = {}
        self.sets: dict[str, tuple[str, str]] = {}  # the kind and job of each set with a reference
        self.records: dict[str, bool] = {}  # whether each job is costly
        self.finished = Finished(self.state)
        self.game = self.writing = self.hours = 0

    @property
    def free(self) -> int:
        return DISK - _OTHER_DATA - self.game - self.writing - self.ledger.size

    def wait(self, ms: int, *, is_up: bool = True) -> None:
        self.now = self.ledger.now_ms = self.now + ms
        self.ledger.up_ms += ms * is_up

    # -- the owner

    def live(self) -> None:
        rng = self.rng
        off_day, game_days = rng.randrange(30, 330), 0
        night = rng.choice(("folder", "checkpoint", "artifacts"))
        for day in range(365 - 21):
            began_ms = self.now
            if day == off_day:
                self.switch_off(21 * DAY_MS)
                began_ms = self.now
            if game_days := max(0, game_days - 1):
                self.clean()
            elif rng.random() < 0.03:
                game_days, self.game = (
                    rng.randint(2, 9),
                    self.game + self.free - rng.randint(0, 35) * GB,
                )
                self.clean()
            else:
                self.game = 0
            self.run("night", night, 30 * GB, hours=2)
            if day % 7 == 0:
                self.train()
            if rng.random() < 0.03:
                for _ in range(rng.randint(2, 5)):
                    self.run("train", "folder", 1000)
            if rng.random() < 0.01:
                size = rng.choice((1, 18)) * GB
                for _ in range(5):
                    self.run("sweep", "folder", size, hours=1)
                    self.trim()
            if day % 4 == 0:
                self.run("minute", "artifacts", 1000, keep_days=rng.choice((0, 0, 5)))
                self.trim()
            self.wait(began_ms + DAY_MS - self.now)

    def train(self) -> None:
        rng = self.rng
        kind, size = (
            rng.choice(("folder", "checkpoint", "artifacts")),
            rng.choice((1, 2, 9, 25)) * GB,
        )
        keep_days = rng.choice((0, 0, 40)) if kind == "artifacts" else 0
        dataset = rng.choice((0, 0, 4 * GB)) * (self.free > 20 * GB)
        job_id = self.run("train", kind, size, hours=8, keep_days=keep_days, dataset=dataset)
        if job_id and size < 9 * GB and rng.random() < 0.08:
            self.commit(keep_job(self.state, job_id, FOREVER_MS, self.now))
            self.ledger.kept.add(job_id)
            self.finished = Finished(self.state)

    def switch_off(self, ms: int) -> None:
        self.count_hours()
        self.folders = {
            name: replace(folder, seen_ms=self.now).resumed(self.now + ms)
            for name, folder in self.folders.items()
        }
        self.wait(ms, is_up=False)
        self.finished = Finished(self.state)
        self.trim()

    # -- jobs

    def run(self, name: str, kind: str, size: int, hours=0, keep_days=0, dataset=0) -> str:
        """Run a job, if the node takes work. It fails unless it leaves artifacts."""
        if self.disks().data.is_full:
            return ""
        kept = Artifacts(("out",), keep_days * DAY_MS) if keep_days else Artifacts(("out",))
        self.minted += 1
        job_id, cause = make_id(self.now, self.minted), Cause("schedule", f"{name}@0")
        spec = JobSpec(
            name=name,
            files=sent(self.new_set("input", job_id, dataset)) if dataset else (),
            type="command",
            checkpoint=Checkpoint() if kind == "checkpoint" else None,
            artifacts=kept if kind == "artifacts" else None,
        )
        request = {"principal": "", "body_hash": "", "cause": cause if name in _SCHEDULES else None}
        self.commit(job.accept(self.state, spec, job_id, now_ms=self.now, **request))
        self.records[job_id], attempt = bool(hours), self.claim(job_id)
        self.ledger.nights += [job_id] * (name == "night")
        self.wait(hours * HOUR_MS + 1000)
        if dataset:
            self.ledger.add(Item("input", job_id, name, "inputs", dataset, True, 7 * DAY_MS))
        while self.writing < size and self.free > GB:
            self.writing += min(size - self.writing, 15 * GB, self.free - GB)
            self.clean()
        size, self.writing = self.writing, 0
        self.leave(attempt, name, kind, max(size, 1), hours * HOUR_MS, keep_days)
        self.finished.update(keys.job(job_id))
        return job_id

    def new_set(self, kind: str, job_id: str, size: int) -> str:
        digest = hashlib.sha256(f"{kind} {job_id}".encode()).hexdigest()
        store(self, digest, size_bytes=size)
        self.sets[digest] = kind, job_id
        return digest

    def leave(self, attempt: str, name: str, kind: str, size: int, work_ms: int, keep_days: int):
        job_id, until_ms = keys.attempt_parts(attempt)[0], self.now + DAY_MS
        pool, days = {"folder": "left" if work_ms else "failed"}.get(kind, kind), keep_days or 7
        if kind == "artifacts":
            digest = self.new_set(kind, job_id, size)
            self.finish(attempt, artifacts=ArtifactRecord(set=digest, files=1, size_bytes=size))
        else:
            files = LeftFiles(kind, 1, NODE, ("out",), 1, size, until_ms)
            self.finish(attempt, "failed", left=Leftovers((files,)) if work_ms else None)
            folder = KeptFolder(
                attempt, until_ms, False, self.now, work_ms=work_ms, size_bytes=size
            )
            if kind == "checkpoint":
                folder = replace(
                    folder, attempt=job_folder(job_id, 0), is_left=True, used_by=attempt
                )
            self.folders[folder.attempt], days = folder, 14 if kind == "checkpoint" else 1
        is_costly = bool(work_ms)
        self.ledger.add(
            Item(kind, job_id, name, pool, size, is_costly, days * DAY_MS, keep_days > 0)
        )
        if log_size := {"minute": 2 * GB, "train": 10**8 * is_costly}.get(name):
            self.logs[attempt] = StoredLog(attempt, self.now, log_size)
            self.ledger.add(Item("logs", job_id, name, "logs", log_size, is_costly, 7 * DAY_MS))

    # -- the node

    def disks(self) -> Disks:
        return Disks(DiskUsage(DISK - self.free, DISK))

    def items(self, *, is_low: bool = False) -> dict[DiskItem, object]:
        groups = folders.groups_of(self.state, NODE, self.folders.values(), _AGE)
        if is_low:
            groups = folders.with_superseded(self.state, NODE, groups, self.now)
        found = [(each.kind, each.result, each) for each in groups]
        found += [("logs", log_result(self.state, e, self.now), e) for e in self.logs.values()]
        room = self.room()
        for digest, (kind, _) in self.sets.items():
            if result := room.result(digest):
                found.append((kind, result, digest))
        return {
            DiskItem(
                kind=kind,
                name=self.sets[source][1] if result.is_file_set else result.key.split("/")[1],
                size_bytes=result.size_bytes,
                used_ms=result.ended_ms * (kind != "logs"),
                result=result,
            ): source
            for kind, result, source in found
        }

    def release(self, items: dict[DiskItem, object], going: list[tuple[DiskItem, str]]) -> None:
        if not going:
            return
        free = self.free
        for item, reason in going:
            source, txn, events = items.pop(item), None, []
            if item.result.is_file_set:
                events = self.free_set(source, reason)
            elif item.kind == "logs":
                gone = Deletion(kind="logs", reason=reason, at_ms=self.now)
                txn = item.result.is_costly and record_deletion(self.state, item.name, gone)
                del self.logs[source.key]
            else:
                txn = folders.before_deletion(self.state, NODE, source, reason, self.now)
                del self.folders[item.result.key]
            is_told = "jobd:job:result_deleted" in (self.commit(txn) if txn else events)
            is_result = item.kind not in ("logs", "input")
            was_costly = is_result and self.ledger.items[item.kind, item.name].is_costly
            need(is_told or not was_costly, "Y5", f"{item} left no event")
        self.ledger.deleted([(e.kind, e.name, why) for e, why in going], free, self.records)
        self.note_evictions()

    def room(self, reason: str = "disk") -> Room:
        return Room(self.state, self.state.revision + 1, self.now, NODE, reason)

    def free_set(self, digest: str, reason: str) -> list[str]:
        """Free a set as a node does, and return the events."""
        events = []
        while txn := self.room(reason).free(digest):
            events += self.commit(txn)
        self.commit(holders.release(self.state, digest, NODE, [NODE], self.now))
        del self.sets[digest]
        return events

    def note_evictions(self) -> None:
        """Show the oracle the records that went with a set."""
        for job_id in [e for e in self.records if self.state.raw(keys.job(e)) is None]:
            self.finished.update(keys.job(job_id))
            del self.records[job_id]
            self.ledger.took_record(job_id)

    def sweep(self) -> None:
        """Let go of the sets that have lost their last reference."""
        for digest in [e for e in self.sets if not references.is_referenced(self.state, e)]:
            kind, job_id = self.sets[digest]
            self.free_set(digest, "age")
            if kind == "input":
                self.ledger.size -= self.ledger.items.pop((kind, job_id)).size

    def count_hours(self) -> None:
        if hours := self.ledger.up_ms // HOUR_MS - self.hours:
            self.commit(add_hours(self.state, NODE, hours, self.now))
            self.hours += hours

    def clean(self) -> None:
        if (disks := self.disks()).is_low:
            self.count_hours()
            items = self.items(is_low=True)
            going = results_to_delete(items, [], disks, self.now).items()
            self.release(items, [(each, why) for why, some in going for each in some])
            self.ledger.cleaned(self.free, self.game)

    def trim(self) -> None:
        self.count_hours()
        self.trim_artifacts()
        self.trim_records()
        self.sweep()
        items = self.items()
        by_result = {each.result: each for each in items}
        groups = [each for each in items.values() if isinstance(each, folders.FolderGroup)]
        going = [(e.result, why) for e, why in folders.surplus(self.state, groups, self.now)]
        logs = [each.result for each in items if each.kind == "logs"]
        for why, some in surplus_logs(logs, limits.LOG_KEEP_BYTES, self.now).items():
            going += [(e, "record" if why == "age" and not e.name else why) for e in some]
        self.release(items, [(by_result[each], why) for each, why in going])
        self.release(items, [(e, "share") for e in beyond_share(items, self.disks(), self.now)])
        self.ledger.trimmed()
        count = len(self.state) - self.state.count("closed")  # nothing compacts those here
        need(count <= _MOST_KEYS, "Y3", f"the store has {count} keys")

    def trim_artifacts(self) -> None:
        for key, entry in list(self.state.scan(keys.ARTIFACTS)):
            record = entry.record
            if record.has_own_keep or not record.is_costly or self.rng.random() < 0.1:
                txn = artifacts.expire(self.state, key, _REUSES, self.state.revision, self.now)
                self.commit_artifacts([txn], "age")
        if self.state.count("result") > limits.RESULTS:
            self.commit_artifacts(artifacts.trimming(self.state, _REUSES, self.now), "limit")

    def commit_artifacts(self, txns, reason: str) -> None:
        for txn in filter(None, txns):
            self.commit(txn)
            jobs = [key.split("/")[1] for key, _ in txn.ops if key.startswith(keys.ARTIFACTS)]
            self.ledger.deleted([("artifacts", e, reason) for e in jobs], self.free, self.records)

    def trim_records(self) -> None:
        while self.finished.advance(self.now, 256):
            pass
        if ids := [keys.last(key) for key in self.finished.leaving("job", 128)]:
            while txn := self.finished.evict("job", ids, self.now):
                self.commit(txn)
            for job_id in ids:
                self.finished.update(keys.job(job_id))
                del self.records[job_id]
            self.ledger.evicted(ids, list(self.records.values()).count(False))


def live(seed: int) -> Counter:
    """Return how often each kind of deletion happened. `LIMITS` must be in force."""
    year = Year(seed)
    try:
        year.live()
    except ViolationError as error:
        error.add_note(f"seed {seed}, day {year.ledger.up_ms // DAY_MS}")
        raise
    return year.ledger.seen


if __name__ == "__main__":
    vars(limits).update(LIMITS)
    seen = sum(map(live, range(int(sys.argv[1]) if sys.argv[1:] else 200)), Counter())
    sys.stdout.writelines(f"{count:8} {what}\n" for what, count in seen.most_common())
