"""The invariants of a cluster under simulation, checked at every commit of the shared order.

C-a  an attempt is spawned at most once
C-b  what was acknowledged is there, or has ended
C-c  a record runs exactly while it has one attempt, of its own number
C-d  a node has no more attempts than slots, one to a slot
C-e  a terminal record never changes, and only terminal records go, once a majority has them in
     its history
C-f  no attempt is claimed after a cancel of its job was answered
C-g  a permit is below its maximum and held by the attempt that names it; no window of a rate limit
     contains more claims than its maximum
C-h  open tasks never exceed the parallelism
C-i  an attempt is claimed by a node that its job allows, in a session that is up
C-j  what the actors derive equals a rescan of the state; reconcile repairs nothing
C-k  no actor crashes
C-m  who is cut off for long spawns nothing
C-n  when the faults end, every job ends and nothing is left, not on a drained node either
C-o  no node is lost that a majority could hear
C-p  a node claims nothing once it has seen that it is cordoned
C-q  all nodes execute the same command at the same place

Those of pipelines, C-r to C-t, are in run_monitor.py, and C-l in end_monitor.py.
"""

from __future__ import annotations

from collections import Counter

from actors import addresses
from actors.controllers.jobs import JobHome
from actors.core import job as jobs
from actors.core.cluster.availability import cordoned
from actors.core.job.waiting.permits import hash_of
from actors.core.job.work import is_queued, load
from actors.core.store.state import State
from actors.core.store.txn import Txn
from actors.execution.scheduler import Scheduler
from actors.model import keys
from actors.model.job import TERMINAL
from tests.sim.cluster.end_monitor import EndMonitor
from tests.sim.cluster.machine import SLOTS, TIMEOUT_MS, Machine, Process
from tests.sim.cluster.run_monitor import RunMonitor
from tests.sim.cluster.shared_order import SharedOrder
from tests.sim.violation import ViolationError, need

_CLOCKS_MS = 300  # by which the nodes' clocks may differ
_NOTE_S = 0.02  # contact is looked at so often
_KINDS = ("job/", "task/", "attempt/", "permit/", "idempotency/", "closed/")


class Monitor:
    """Judges the same order on a state of its own."""

    def __init__(self, order: SharedOrder, machines: dict[str, Machine]) -> None:
        self._order = order
        self._machines = machines
        for machine in machines.values():
            machine.spawned = self._spawned
        self.truth = State()
        self._judged = 0
        self._ended: dict[str, str] = {}
        self._cancelled: dict[str, int] = {}
        self.starts_ms: dict[str, list[int]] = {}  # when the claims of each rate limit committed
        self.spawns: set[str] = set()
        self._cut_off_s: dict[str, float] = {}
        self._well_ms: dict[str, int] = {}  # since when a node runs, in contact with a majority
        self._noted_s = 0.0
        self._cordoned_ms: dict[str, int] = {}  # since when a node has seen that
        self._ever_cordoned: set[str] = set()
        self._stored_leftover: str | None = None  # known until the next commit
        self.accepted: dict[str, int] = {}
        self.coverage: Counter[str] = Counter()
        self.runs = RunMonitor(self.truth, self.coverage)
        self.ends = EndMonitor(machines, self.coverage)
        order.host.on_send = self.ends.sent

    # -- what clients were told

    def acknowledged(self, job_id: str, revision: int) -> None:
        self.accepted.setdefault(job_id, revision)

    def cancel_acknowledged(self, job_id: str, revision: int) -> None:
        self._cancelled.setdefault(job_id, revision)

    # -- what machines do

    def _spawned(self, node: str, attempt: str) -> None:
        need(attempt not in self.spawns, "C-a", f"{attempt} spawned twice")
        self.spawns.add(attempt)
        now_s = self._order.host.clock.elapsed_s
        since_s = self._cut_off_s.get(node, now_s)
        # Two intervals until it knows, and the frame that starts it may be stalled on its way.
        late = now_s - since_s > TIMEOUT_MS / 1000 + 5
        need(not late, "C-m", f"{attempt} spawned, {node} cut off for {now_s - since_s:.1f} s")

    # -- commits

    def look(self) -> None:
        """Judge what was ordered since."""
        entries = self._order.entries
        if self._judged < len(entries):
            self.ends.look()
            for node, _, _, txn in entries[self._judged :]:
                self._commit(node, txn)
            self._judged, self._stored_leftover = len(entries), None
            self._accepted()
        if self._order.host.clock.elapsed_s >= self._noted_s + _NOTE_S:
            self._note_contact()
        if self._ever_cordoned:
            self._note_cordons()

    def _note_contact(self) -> None:
        host = self._order.host
        now_s, now_ms = host.clock.elapsed_s, host.true_ms
        self._noted_s = now_s
        for name, machine in self._machines.items():
            in_contact = self._order.has_quorum(name)
            if in_contact:
                self._cut_off_s.pop(name, None)
            else:
                self._cut_off_s.setdefault(name, now_s)
            if in_contact and machine.process is not None and not host.is_paused(name):
                self._well_ms.setdefault(name, now_ms)
            else:
                self._well_ms.pop(name, None)

    def _note_cordons(self) -> None:
        for name in self._ever_cordoned:
            process = self._machines[name].process
            if process is not None and cordoned(process.state, name):
                self._cordoned_ms.setdefault(name, self._order.host.true_ms)
            else:
                self._cordoned_ms.pop(name, None)

    def _commit(self, node: str, txn: Txn) -> None:
        truth = self.truth
        before = {key: truth.get(key) for key, _ in txn.ops}
        ended = [k for k, v in txn.ops if v is None and k.startswith("attempt/")]
        holders = {key: entry.record.node for key in ended if (entry := before[key])}
        sessions = {holder: self._session_of(holder) for holder in holders.values()}
        revision = truth.revision
        result = truth.apply(txn)
        events = truth.take_events()
        claims = any(k.startswith("attempt/") for k, r in txn.checks if r == 0)
        if claims:
            self.coverage[f"claim {type(result).__name__}"] += 1
        if truth.revision == revision:  # refused, or a repeat
            return
        for event in events:
            self.coverage[event.type] += 1
            if event.type == "jobd:node:lost":
                self._lost(event.data["node"], txn.now_ms)
        for key, value in txn.ops:
            self._op(node, key, value is None, txn.now_ms)
            self.runs.look(key)
            if key.startswith("attempt/") and value is not None:
                self._rates(key)
        for key in ended:
            need(key in holders, "C-l", f"{node} ends {key}, which had ended")
            self.ends.ended(key, holders[key], sessions[holders[key]], node, txn)
        self._slots()
        self._permits()

    def _lost(self, node: str, said_ms: int) -> None:
        well_ms = said_ms - self._well_ms.get(node, said_ms)
        need(well_ms < TIMEOUT_MS + 3_000, "C-o", f"{node} is lost, well for {well_ms} ms")

    def _op(self, node: str, key: str, gone: bool, now_ms: int) -> None:
        match keys.kind(key):
            case "job" | "task":
                self._record(key, gone)
            case "attempt" if not gone:
                self._claim(node, key, now_ms)
            case "node" if cordoned(self.truth, keys.last(key)):
                self._ever_cordoned.add(keys.last(key))
        parts = key.split("/")
        if parts[0] in ("job", "task", "attempt"):
            self._running(parts[1])

    def _session_of(self, node: str) -> int:
        """Return the revision of a node's session, or 0 unless it is up."""
        entry = self.truth.get(keys.session(node))
        return entry.revision if entry is not None and entry.record.state == "up" else 0

    def _record(self, key: str, gone: bool) -> None:
        known = self._ended.get(key)
        if gone:
            need(known is not None, "C-e", f"open {key} is gone")
            if key.startswith("job/"):
                job = ("job", keys.last(key))
                kept = sum(m.history.has[job] > 0 for m in self._machines.values())
                need(kept > len(self._order.voters) // 2, "C-e", f"{key} is in {kept} histories")
                self.coverage["evicted"] += 1
            return
        entry = self.truth.get(key)
        assert entry is not None
        need(known is None, "C-e", f"{key} was {known}, is written again")
        if entry.record.state in TERMINAL:
            self._ended[key] = entry.record.state
            self.coverage[f"{keys.kind(key)} {entry.record.state} ({entry.record.reason})"] += 1

    def _claim(self, node: str, key: str, now_ms: int) -> None:
        entry = self.truth.get(key)
        assert entry is not None
        job_id, index, _ = keys.attempt_parts(key)
        asked = self._cancelled.get(job_id)
        need(asked is None or entry.revision < asked, "C-f", f"{key} claimed after its cancel")
        work = load(self.truth, job_id, index)
        assert work is not None
        wanted = work.spec.placement
        allowed = wanted.node in (None, node) and wanted.labels.get("node", node) == node
        need(allowed and entry.record.node == node, "C-i", f"{key} claimed by {node}: {wanted}")
        seen_ms = self._cordoned_ms.get(node, now_ms)
        need(now_ms - seen_ms < _CLOCKS_MS, "C-p", f"{key} claimed by {node}, which is cordoned")
        need(self._session_of(node) > 0, "C-i", f"{key} claimed by {node}, which has no session")

    def _running(self, job_id: str) -> None:
        truth, job = self.truth, self.truth.get(keys.job(job_id))
        held = sorted(
            keys.attempt_parts(key)[1:] for key, _ in truth.scan(keys.attempts_of(job_id))
        )
        if job is None:
            need(not held, "C-c", f"job {job_id} is gone, attempts {held} are not")
            return
        records = {0: job.record}
        if job.record.tasks > 1:
            tasks = truth.scan(keys.tasks_of(job_id))
            records = {int(keys.last(key)): entry.record for key, entry in tasks}
            spec = truth.get(keys.spec(job_id))
            assert spec is not None
            live = sum(record.state not in TERMINAL for record in records.values())
            most = spec.record.parallelism or spec.record.tasks
            need(live <= most, "C-h", f"{live} open tasks of {job_id}")
        wanted = sorted((i, r.n) for i, r in records.items() if r.state == "running")
        need(held == wanted, "C-c", f"{job_id} runs {wanted}, attempts {held}")

    def _slots(self) -> None:
        taken: dict[str, list[int]] = {}
        for _, entry in self.truth.scan("attempt/"):
            taken.setdefault(entry.record.node, []).append(entry.record.slot)
        for node, slots in taken.items():
            ok = len(slots) <= SLOTS and len(set(slots)) == len(slots)
            need(ok, "C-d", f"slots {slots} of {node}")

    def _rates(self, attempt: str) -> None:
        spec = self.truth.get(keys.spec(keys.attempt_parts(attempt)[0]))
        assert spec is not None
        now_ms = self._order.host.true_ms
        for limit in (each for each in spec.record.concurrency if each.per_ms):
            starts = self.starts_ms.setdefault(hash_of(limit), [])
            starts.append(now_ms)
            recent = sum(now_ms - each < limit.per_ms - _CLOCKS_MS for each in starts)
            need(recent <= limit.max, "C-g", f"{attempt} is start {recent} in its window")

    def _permits(self) -> None:
        truth = self.truth
        for key, entry in truth.scan("permit/"):
            if entry.record.per_ms:
                continue
            attempt = truth.get(entry.record.attempt)
            named = attempt is not None and key in attempt.record.permits
            need(named, "C-g", f"{key} is held by {entry.record.attempt}, which is gone")
            spec = truth.get(keys.spec(keys.attempt_parts(entry.record.attempt)[0]))
            assert spec is not None
            most = {hash_of(each): each.max for each in spec.record.concurrency}
            _, hashed, number = key.split("/")
            need(int(number) < most[hashed], "C-g", f"{key} is above {most[hashed]}")

    def _accepted(self) -> None:
        for job_id in self.accepted:
            key = keys.job(job_id)
            there = key in self._ended or self.truth.get(key) is not None
            need(there, "C-b", f"accepted job {job_id} is lost")

    # -- what is derived

    def derived(self) -> None:
        """Compare what actors keep, where they have caught up, with their node's state."""
        for cell in self._order.host.cells.values():
            if cell.incarnation > 1 or cell.last_error:
                raise ViolationError("C-k", f"{cell.address} failed: {cell.last_error}")
        for machine in self._machines.values():
            process = machine.process
            if process is None:
                continue
            scheduler, home = process.actor(addresses.SCHEDULER), process.actor(addresses.HOME)
            if scheduler._cursor == process.state.revision:
                self._scheduler(process, scheduler)
            if home._cursor == process.state.revision:
                self._home(process, home)
            repaired = process.actor(addresses.RUNS).repairs
            need(repaired == 0, "C-j", f"reconcile of {machine.name} repaired {repaired} runs")

    def _scheduler(self, process: Process, scheduler: Scheduler) -> None:
        state, wanted = process.state, set()
        for kind in ("job/", "task/"):
            for key, entry in state.scan(kind):
                work = is_queued(entry.record) and load(state, *_work_of(key))
                fanned = kind == "job/" and entry.record.tasks > 1
                if not fanned and work and not work.stopping:
                    wanted.add(_work_of(key))
        queued = set(scheduler._waiting.backlog) | set(scheduler._waiting.blocked)
        queued -= {each for each in queued if (work := load(state, *each)) and work.stopping}
        claiming = {_work_of(h) for h in scheduler._slots if not h.startswith("attempt/")}
        need(queued <= wanted <= queued | claiming, "C-j", f"{queued} waits, not {wanted}")

    def _home(self, process: Process, home: JobHome) -> None:
        for kind in _KINDS:
            for key, _ in process.state.scan(kind):
                known = key in home._turns or home.undecided(key) or home._line_moves(key)
                due_ms = None if known else jobs.due_at(process.state, key)
                need(due_ms is None, "C-j", f"{key} is due at {due_ms}, unknown at {process.name}")
        need(home.repairs == 0, "C-j", f"reconcile of {process.name} repaired {home.repairs}")

    # -- the end

    def leftover(self) -> str:
        """Return what still keeps the cluster from being at rest."""
        if self._stored_leftover is None:
            self._stored_leftover = self._leftover_in_store()
        return self._stored_leftover or self._leftover_on_nodes()

    def _leftover_in_store(self) -> str:
        truth = self.truth
        if open_run := self.runs.leftover():
            return open_run
        live = [key for key, e in truth.scan("job/") if e.record.state not in TERMINAL]
        if live:
            return f"open jobs {[(k, truth.get(k)) for k in live[:2]]}"
        for kind in ("attempt/", "permit/"):
            if truth.count(kind[:-1]):
                return f"{kind}: {list(truth.scan(kind))}"
        return ""

    def _leftover_on_nodes(self) -> str:
        for machine in self._machines.values():
            process = machine.process
            if process is None or not process.is_ready:
                return f"{machine.name} is not ready"
            scheduler = process.actor(addresses.SCHEDULER)
            if scheduler.queue_depth or scheduler._slots:
                return f"held slots of {machine.name}: {scheduler._slots}"
            if machine.supervisor:
                return f"{len(machine.supervisor)} attempts in the spool of {machine.name}"
        return ""


def _work_of(key: str) -> tuple[str, int]:
    """The (job id, task index) of a job's or a task's key."""
    parts = key.split("/")
    return parts[1], int(parts[2]) if parts[0] == "task" else 0
