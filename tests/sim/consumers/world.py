"""One partition, its group of jobs, and two nodes that both decide for it.

Every transaction is decided at one step and judged at a later one, or lost. What must hold:
passed   the cursor passes only what was processed, dead-lettered, skipped or told to be expired
order    a job starts only behind all earlier records, but for those of the other jobs allowed
again    no attempt gets a record that was committed, or processed by a job that is still there
alone    a record is given up only after it has failed alone
fence    an attempt that has ended commits nothing
copies   a record is among the dead letters at most once
counted  every record is processed, still waiting, or counted once in an item of `status`
end      once the faults stop, every record is passed, also while more are produced
"""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Callable
from contextlib import suppress
from functools import partial

import msgspec

from actors.core import job
from actors.core.consumer import advance, commit, dead_letters
from actors.core.consumer.advance import Known
from actors.core.consumer.consumer import consumer_at
from actors.core.consumer.definition import late_group
from actors.core.consumer.input import BatchInput
from actors.core.consumer.window import read_of
from actors.core.health.unprocessed import record_problems
from actors.core.job.files.file_sets import put_template
from actors.core.job.finish import LOST, Ending
from actors.core.pausing import set_paused
from actors.core.store.state import State
from actors.core.store.txn import Committed, Txn
from actors.core.supervisor.launch import Launch
from actors.core.topic import batch, unprocessed
from actors.core.topic.batch import Record
from actors.core.topic.requests import Described, Fetched, Lag
from actors.core.topic.topics import create_topic
from actors.core.trigger import define_trigger, remove_trigger
from actors.errors import Conflict
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.ids import make_id
from actors.model.job import TERMINAL
from actors.model.level import Level
from actors.model.session import Session
from actors.model.spec import JobSpec, NodeLost, Retry
from actors.model.target import Target
from actors.model.topic import Cursor, Topic
from actors.model.trigger import StreamSource, TriggerRecord
from tests.sim.violation import need
from tests.support.progress import stalled

TOPIC = Topic("t", 1, 0)
LETTERS = Topic("d", 1, 0)
KEY = keys.cursor(TOPIC.partition_id(0), "g")
TEMPLATE = JobSpec(
    name="c", type="command", retry=Retry(2, delay_ms=1), node_lost=NodeLost(0, "requeue")
)


def is_open(cursor: Cursor, offset: int) -> bool:
    is_held = any(span.offset <= offset < span.end for span in cursor.spans)
    return is_held or offset >= max(cursor.offset, cursor.end)


class World:
    """A run of one seed. `seen` counts what happened in it."""

    def __init__(self, seed: int) -> None:
        self.rng = rng = random.Random(seed)
        self.source = StreamSource(
            "orders",
            "g",
            batch_size=rng.choice((1, 4, 7)),
            batch_timeout_ms=rng.choice((0, 50)),
            concurrency=rng.choice((1, 1, 3)),
            on_failure=rng.choice(("dead_letter", "dead_letter", "skip", "pause")),
        )
        self.state, self.now_ms, self.is_faulty = State(), 1_800_000_000_000, True
        self.template = TEMPLATE
        self.records: list[Record] = []
        self.start = self.end = self.letters_start = self.gaps = 0
        self.poison: set[int] = set()
        self.done: set[int] = set()  # processed, or given up and told
        self.passed: set[int] = set()  # of which an event has told
        self.processed: set[int] = set()
        self.sure: dict[int, str] = {}  # by a commit (""), or by the success of this job
        self.failed_alone: set[int] = set()
        self.letters: dict[int, int] = {}  # by the id of their batch
        self.inputs: dict[str, list[int]] = {}  # by attempt
        self.known = [Known(), Known()]
        self.under_way: list[Callable[[], object]] = []
        self.seen: Counter[str] = Counter()
        self.apply(Txn((), ((keys.session("n"), encode(Session("up", 1, 0))),)))
        self.apply(Txn((), ((keys.LEVEL, encode(Level(SCHEMA))),)))
        self.define()
        self.apply(create_topic(self.state, ["n"], self.source.dead_letters, LETTERS))
        self.apply(create_topic(self.state, ["n"], "orders", TOPIC))
        self.apply(late_group(self.state, keys.consumer("orders", "g"), self.now_ms))

    def run(self) -> World:
        steps = [self.decide] * 6 + [self.deliver] * 8 + [self.work] * 8
        for _ in range(400):
            self.now_ms += 5
            self.rng.choice([*steps, self.produce, self.fault, self.measure, self.correct])()
        self.is_faulty = False
        self.catch_up([*steps, self.repair], is_producing=True)
        self.catch_up([*steps, self.repair], is_producing=False)
        self.check_status()
        return self

    def catch_up(self, steps: list[Callable[[], None]], *, is_producing: bool) -> None:
        def wait(has_arrived: Callable[[], bool]) -> None:
            for step in range(5_000):
                if has_arrived():
                    return
                self.now_ms += 5
                (self.produce if is_producing and step % 200 == 0 else self.rng.choice(steps))()

        problem = stalled([self.end], lambda: [self.cursor.offset], wait)
        need(not problem, "end", f"{problem}: {self.cursor}")

    # -- the store

    @property
    def cursor(self) -> Cursor:
        entry = self.state.get(KEY)
        return entry.record if entry is not None else Cursor(0)

    def later(self, step: Callable[[], object]) -> None:
        if not self.is_faulty or self.rng.random() > 0.03:
            self.under_way.append(step)

    def deliver(self) -> None:
        if self.under_way:
            self.under_way.pop(self.rng.randrange(len(self.under_way)))()

    def apply(self, txn: Txn | None, then: Callable[[], None] = lambda: None) -> None:
        if txn is None or not isinstance(self.state.apply(txn), Committed):
            return
        then()
        for event in self.state.take_events():
            self.seen["replaced"] += event.type == "jobd:job:cancelled" and KEY in dict(txn.ops)
            self.told(event.type.removeprefix("jobd:stream:"), event.data)
        cursor = self.cursor
        for offset in self.open_records():
            need(is_open(cursor, offset), "passed", f"{offset} by {cursor}")

    def told(self, word: str, data: dict[str, int]) -> None:
        self.seen[word] += 1
        if word in ("dead_lettered", "skipped"):
            offset = data["offset"]
            need(offset in self.failed_alone, "alone", f"{offset}")
            need(word == "skipped" or offset in self.letters.values(), "passed", f"{offset}")
            self.done.add(offset)
            self.passed.add(offset)
        elif word == "records_expired":
            (gone,) = msgspec.convert(data["partitions"], list[dict[str, int]])
            end = min(gone["to"], self.start)
            expired = [each.offset for each in self.records if gone["from"] <= each.offset < end]
            self.done.update(expired)
            self.passed.update(expired)

    def open_records(self) -> list[int]:
        return [record.offset for record in self.records if record.offset not in self.done]

    def define(self) -> None:
        target = Target("job", "c")
        record = TriggerRecord(
            principal="", created_ms=0, updated_ms=0, target=target, stream=self.source
        )
        checks, ops, _ = define_trigger(self.state, "c", record)
        template = put_template(self.state, "c", self.template)
        self.apply(Txn(checks, (*ops, *template.ops)))

    # -- the partition

    def produce(self) -> None:
        gap = self.rng.choice((0, 0, 0, 3, 2**32))  # compaction and a restore leave gaps
        self.end, self.gaps = self.end + gap, self.gaps + gap % 2**32
        for _ in range(self.rng.randint(1, 6)):
            self.records.append(Record(self.end, 0, None, b"1"))
            self.poison.update([self.end] * (self.rng.random() < 0.08))
            self.end += 1

    def fetch(self, offset: int) -> Fetched:
        there = [each for each in self.records if each.offset >= max(offset, self.start)]
        some = there[: self.rng.randint(1, 8)]
        batches = b"".join(batch.placed(batch.encode([each]), each.offset, 1) for each in some)
        return Fetched(batches, some[-1].offset + 1 if some else self.end, self.start, self.end)

    def describe(self, asked: unprocessed.Survey) -> list[Described]:
        records = [each.offset for each in self.records]
        logs = {
            TOPIC.partition_id(0): (self.start, self.end, records),
            LETTERS.partition_id(0): (
                self.letters_start,
                len(self.letters),
                range(len(self.letters)),
            ),
        }
        answers = []
        for question in asked.questions:
            start, end, offsets = logs[question.partition]
            lags = [sum(each >= max(at, start) for each in offsets) for at in question.offsets]
            answers.append(Described(start, end, 0, 0, (), tuple(Lag(n, 0) for n in lags)))
        return answers

    # -- what the user is told

    def measure(self) -> None:
        """Take a measurement whose answers and whose transaction are late."""
        asked = unprocessed.survey(self.state, self.source)
        answers = self.describe(asked)

        def record() -> None:
            txn = unprocessed.record_measured(self.state, asked, answers, self.now_ms)
            self.later(partial(self.apply, txn))

        self.later(record)
        if self.state.get(keys.trigger("c")) is not None:
            self.check_status()

    def check_status(self) -> None:
        if self.state.get(keys.trigger("c")) is None:
            self.define()
        asked = unprocessed.survey(self.state, self.source)
        known = unprocessed.measured(self.state, asked, self.describe(asked), self.now_ms)
        letters = others = 0
        for item in record_problems(self.state, keys.trigger("c"), known):
            number, noun = item.problem.split(" ", 1)
            self.seen[noun.replace("s ", " ").removesuffix("s")] += 1
            letters += int(number) * ("dead letter" in noun)
            others += int(number) * ("record" in noun)
        need(letters == len(self.letters), "counted", f"{letters} of {self.letters}")
        expired = {each.offset for each in self.records if each.offset < self.start}
        expired = {each for each in expired if is_open(self.cursor, each)}
        missed = self.passed | (set() if self.cursor.job else expired)  # a job may have them
        missed -= {*self.processed, *self.letters.values()}
        most = len(self.passed | expired) + self.gaps  # nobody knows which offsets had a record
        need(len(missed) <= others <= most, "counted", f"{others} of {missed}: {known}")

    # -- the nodes that decide

    def decide(self) -> None:
        node = self.rng.random() < 0.2 and self.is_faulty
        consumer = consumer_at(self.state, KEY)
        assert consumer is not None
        plan = advance.advance(
            self.state,
            consumer,
            self.known[node],
            new_id=lambda: make_id(self.now_ms, self.rng.getrandbits(80)),
            now_ms=self.now_ms,
        )
        self.known[node] = Known(plan.window)
        if plan.txn is not None:
            self.later(partial(self.apply, plan.txn))
            return
        if plan.reads:
            self.later(partial(self.read, node, plan.window.next))
        if plan.letter is not None:
            self.later(partial(self.copy, node, plan.letter))

    def read(self, node: int, offset: int) -> None:
        known, read = self.known[node], read_of(offset, self.fetch(offset))
        self.known[node] = known._replace(window=known.window.extended(read, self.now_ms))

    def copy(self, node: int, failure: dead_letters.Failure) -> None:
        found = batch.decode(self.fetch(failure.offset).batches, failure.offset, 1)
        consumer = consumer_at(self.state, KEY)
        assert consumer is not None
        if not found or found[0].offset != failure.offset:
            self.known[node] = Known(missing=failure.offset)
            return
        produce = dead_letters.dead_letter(consumer, failure, found[0], LETTERS)
        self.letters[batch.header(produce.batch).id] = failure.offset
        need(len(set(self.letters.values())) == len(self.letters), "copies", f"{failure}")
        if not self.is_faulty or self.rng.random() > 0.3:  # else the answer is lost
            self.known[node] = self.known[node]._replace(copied=failure.offset)

    # -- jobs

    def jobs(self, *states: str) -> list[str]:
        return [keys.last(key) for key, at in self.state.scan("job/") if at.record.state in states]

    def work(self) -> None:
        if not (open_ := self.jobs("scheduled", "pending", "running")):
            return
        job_id = self.rng.choice(open_)
        if running := [key for key, _ in self.state.scan(keys.attempts_of(job_id))]:
            self.go_on(running[0])
            return
        self.apply(
            job.due(self.state, keys.job(job_id), now_ms=self.now_ms, rand=0, describe_call=str)
        )
        claimant = {"node": "n", "session_revision": 1, "slot": 0, "supervisor": "s"}
        txn = job.claim(self.state, job_id, 0, **claimant, now_ms=self.now_ms, free_port=lambda: 0)  # type: ignore[arg-type]
        if isinstance(txn, Txn):
            self.apply(txn)
            self.begin(next(self.state.scan(keys.attempts_of(job_id)))[0])

    def begin(self, attempt: str) -> None:
        job_id, _, n = keys.attempt_parts(attempt)
        spec = self.state.get(keys.spec(job_id))
        assert spec is not None
        reader = BatchInput(self.state, job_id, n, spec.record.batch)
        while not reader.is_complete and (fetch := reader.request()):
            reader.take(self.fetch(fetch.offset))
        launch = reader.given_to(Launch(argv=("true",)))
        lines = (launch.input_json or b"").splitlines()
        offsets = self.inputs[attempt] = [msgspec.json.decode(line)["offset"] for line in lines]
        if launch.refusal:
            self.finish(attempt, Ending("failed", "spawn"))
            return
        need(self.sure.keys().isdisjoint(offsets), "again", f"{offsets}")
        others = [span for span in self.cursor.spans if span.job not in ("", job_id)]
        need(len(others) < self.source.concurrency, "order", f"{self.cursor}")
        if offsets and self.source.concurrency == 1:
            need(offsets[0] <= min(self.open_records(), default=offsets[0]), "order", f"{offsets}")

    def go_on(self, attempt: str) -> None:
        """Commit a part, fail or succeed."""
        offsets = self.inputs[attempt]
        good = next((i for i, each in enumerate(offsets) if each in self.poison), len(offsets))
        chance = self.rng.random() if self.is_faulty else 1
        if chance < 0.3 and good:
            part = offsets[: self.rng.randint(1, good)]
            job_id, _, n = keys.attempt_parts(attempt)
            with suppress(Conflict):
                txn = commit.commit(self.state, job_id, n, part[-1], self.now_ms)
                self.later(partial(self.apply, txn, partial(self.committed, attempt, part)))
        elif chance < 0.4:
            self.finish(attempt, LOST)
        elif chance < 0.45 and good:
            self.fail_with_mark(attempt, offsets[: self.rng.randint(1, good)])
        elif chance < 0.5 or good < len(offsets):
            self.finish(attempt, Ending("failed", "exit", 1))
        else:
            self.done.update(offsets)
            self.processed.update(offsets)
            self.sure = dict.fromkeys(offsets, keys.attempt_parts(attempt)[0]) | self.sure
            self.finish(attempt, Ending("succeeded", "exit", 0))

    def committed(self, attempt: str, offsets: list[int]) -> None:
        need(self.state.get(attempt) is not None, "fence", attempt)
        self.seen["committed"] += 1
        self.done.update(offsets)
        self.processed.update(offsets)
        self.sure |= dict.fromkeys(offsets, "")

    def fail_with_mark(self, attempt: str, offsets: list[int]) -> None:
        self.committed(attempt, offsets)
        self.seen["marked"] += 1
        mark, failed = b'{"commit": %d}' % offsets[-1], Ending("failed", "exit", 1)
        self.apply(
            commit.finish_batch(self.state, attempt, failed, mark, now_ms=self.now_ms, rand=0)
        )
        self.note_failure(keys.attempt_parts(attempt)[0])

    def finish(self, attempt: str, ending: Ending) -> None:
        self.apply(job.finish(self.state, attempt, ending, now_ms=self.now_ms, rand=0))
        self.note_failure(keys.attempt_parts(attempt)[0])

    def note_failure(self, job_id: str) -> None:
        record, spec = self.state.get(keys.job(job_id)), self.state.get(keys.spec(job_id))
        assert record is not None and spec is not None
        taken = spec.record.batch
        if record.record.state in ("failed", "cancelled") and taken.end == taken.offset + 1:
            self.failed_alone.add(taken.offset)
        need(
            record.record.reason != "node_lost" or record.record.state != "failed", "alone", job_id
        )

    # -- faults

    def fault(self) -> None:
        others = (self.restart, self.retain, self.retain, self.toggle)
        self.rng.choice((self.cancel, self.evict, self.evict, *others))()

    def correct(self) -> None:
        self.template = msgspec.structs.replace(TEMPLATE, argv=(str(self.now_ms),))
        self.define()

    def cancel(self) -> None:
        for job_id in self.jobs("scheduled", "pending")[:1]:
            self.apply(job.cancel(self.state, job_id, "by a user", self.now_ms))
            self.note_failure(job_id)

    def evict(self) -> None:
        for job_id in self.jobs(*TERMINAL):
            self.seen["evicted early"] += any(span.job == job_id for span in self.cursor.spans)
            self.sure = {offset: by for offset, by in self.sure.items() if by != job_id}
            self.apply(Txn((), ((keys.job(job_id), None), (keys.spec(job_id), None))))

    def restart(self) -> None:
        self.known[self.rng.randrange(2)] = Known()

    def retain(self) -> None:
        """Take some records, also where a job has just been made that this node has not seen."""
        ahead = [each.offset for each in self.records if each.offset >= self.cursor.offset]
        if not self.cursor.job and ahead:
            self.start = max(self.start, self.rng.choice(ahead[:4]))
        self.letters_start = self.rng.randint(self.letters_start, len(self.letters))

    def toggle(self) -> None:
        if self.state.get(keys.trigger("c")) is None:
            self.define()
        elif self.rng.random() < 0.3:
            self.apply(Txn(*remove_trigger(self.state, "c")))
        else:
            self.apply(set_paused(self.state, "c", self.now_ms, paused=self.rng.random() < 0.3))

    def repair(self) -> None:
        """Do what an operator does: define the trigger, fix what has paused it, and resume it."""
        self.define()
        if self.cursor.paused:
            self.poison.clear()
        self.apply(set_paused(self.state, "c", self.now_ms, paused=False))
