"""The next step of a stream trigger's group, and the commits and the input of its jobs."""

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core.consumer import commit, dead_letters, definition
from actors.core.consumer.advance import Known, advance
from actors.core.consumer.consumer import consumer_at
from actors.core.consumer.input import BatchInput
from actors.core.consumer.window import Read, Seen, Window, read_of
from actors.core.job import Ending
from actors.core.supervisor.launch import Launch
from actors.core.topic import batch
from actors.core.topic.damage import Damaged
from actors.core.topic.requests import Described, Fetched
from actors.core.topic.unprocessed import unprocessed_of
from actors.errors import Conflict, InvalidInput, NotFound
from actors.model import keys
from actors.model.cause import Cause
from actors.model.ids import make_id
from actors.model.job import Attempt, Job, Output
from actors.model.spec import Checkpoint, JobSpec, Retry
from actors.model.topic import Batch, Cursor, Span
from actors.model.trigger import TriggerRecord
from tests.unit.tables import Fails, Says, cases, outcome, written
from tests.unit.topics.given import (
    CURSOR,
    GROUP,
    JOBS,
    LETTER_CURSOR,
    LETTERS,
    NOW,
    ORDERS,
    SOURCE,
    batch_at,
    with_topics,
)

OLD, NEW = make_id(NOW, 1), make_id(NOW, 2)
ATTEMPT = keys.attempt(OLD, 0, 1)
TEMPLATE = JobSpec(name="c", type="command", retry=Retry(3))
BATCH = Batch("orders", "g", "t-000", 0, 4, 400)
LOOP = Cause("job", "j", 3, ("trigger/c",) * limits.CAUSE_REPEATS)
DAMAGE = Damaged("damaged", 2, 5)


def trigger(paused=False, **source):
    record = TriggerRecord(
        principal="t", created_ms=0, updated_ms=0, stream=replace(SOURCE, **source), paused=paused
    )
    return {"trigger/c": record}


def at(*spans, end=None):
    return {CURSOR: Cursor(spans[0].offset, end=end or spans[-1].end, spans=spans)}


def job(state, size=4, **fields):
    record = Job(state=state, since_ms=0, name="c", type="command", submitted_ms=0, **fields)
    records = {keys.job(OLD): record, keys.spec(OLD): replace(TEMPLATE, batch=BATCH)}
    return records | at(Span(0, size, size, OLD))


def consuming(records, *later):
    return with_topics(
        {"consumer/orders/g": "c", "template/c": TEMPLATE} | trigger() | records, *later
    )


def seeing(*records, end=None, since_ms=0, start=0, behind=0, **known):
    """Return what a node knows that has read these records, or records at these offsets."""
    seen = tuple(each if isinstance(each, Seen) else Seen(each, 100, None) for each in records)
    end = seen[-1].offset + 1 if end is None else end
    return Known(Window(0, end, start, seen, ((end + behind, since_ms),)), **known)


def step(state, known=None):
    """Take a step, and return the plan, the cursor, and the kinds of its events about records."""
    plan = advance(
        state, consumer_at(state, CURSOR), known or Known(), new_id=lambda: NEW, now_ms=NOW
    )
    written(state, plan.txn)
    types = [event.type for event in state.take_events()]
    told = [each.removeprefix("jobd:stream:") for each in types if "stream" in each]
    return plan, state.get(CURSOR).record, told


FAILED = job("failed", 1, reason="exit")
ITS_SPAN, FREED = (Span(0, 1, 1, OLD),), (Span(0, 1, 1),)
NO_TRIGGER = {"consumer/orders/g": None}


@cases(
    {
        "a success": (job("succeeded"), Known(), (), []),
        "a running job": (job("running"), Known(), (Span(0, 4, 4, OLD),), []),
        "a running job that has committed all": (
            job("running") | at(Span(4, 4, 4, OLD)),
            Known(),
            (Span(4, 4, 4, OLD),),
            [],
        ),
        "a failure after committing all": (job("failed") | at(Span(4, 4, 4, OLD)), Known(), (), []),
        "a deleted job has processed nothing": (
            at(Span(0, 4, 4, OLD)),
            Known(),
            (Span(0, 4, 4),),
            [],
        ),
        "a failed batch is halved": (job("failed"), Known(), (Span(0, 4, 2),), []),
        "or its uncommitted part": (
            job("cancelled") | at(Span(2, 4, 4, OLD)),
            Known(),
            (Span(2, 4, 1),),
            [],
        ),
        "a failed record waits for its copy": (FAILED, Known(), ITS_SPAN, []),
        "and is passed once it is copied": (FAILED, Known(copied=0), (), ["dead_lettered"]),
        "or is skipped": (FAILED | trigger(on_failure="skip"), Known(), (), ["skipped"]),
        "or pauses the partition": (
            FAILED | trigger(on_failure="pause"),
            Known(),
            FREED,
            ["paused"],
        ),
        "a failed record that is gone is read again": (
            FAILED | trigger(on_failure="skip"),
            Known(missing=0),
            FREED,
            [],
        ),
        "a failed record waits for the next trigger": (FAILED | NO_TRIGGER, Known(), FREED, []),
        "a queued job outlives its trigger": (
            job("pending", 1) | NO_TRIGGER,
            Known(),
            ITS_SPAN,
            [],
        ),
        "an obstacle": ({}, Known(obstacle="no such secret"), (), ["paused"]),
        "an obstacle without a trigger": (
            NO_TRIGGER,
            Known(obstacle="no such secret"),
            (),
            ["paused"],
        ),
    }
)
def test_what_becomes_of_the_records_of_a_job(records, known, spans, events):
    state = consuming(records)
    plan, cursor, told = step(state, known)
    assert (cursor.spans, told, cursor.fires) == (spans, events, 0)
    assert bool(plan.letter) == (records == FAILED and not told)
    assert bool(unprocessed_of(state, SOURCE).noted_ms) == (bool(told) and records != NO_TRIGGER)


@cases({"a reason": ("", "exit"), "a detail": ("no such order", "no such order")})
def test_a_pause_says_why_the_record_has_failed(detail, words):
    state = consuming(job("failed", 1, reason="exit", detail=detail) | trigger(on_failure="pause"))
    assert step(state)[1].paused == Says(words)
    assert unprocessed_of(state, SOURCE).failure == Says(words)


EDITED = {"template/c": replace(TEMPLATE, priority=60)}
SAVING = {keys.spec(OLD): replace(TEMPLATE, checkpoint=Checkpoint())}


@cases(
    {
        "an unchanged trigger": (job("pending"), {}, False),
        "a changed job": (job("pending"), EDITED, True),
        "a smaller batch size": (job("pending"), trigger(batch_size=3), True),
        "a job that waits for a retry": (job("pending", n=1), EDITED, True),
        "a job that has no checkpoint yet": (job("pending") | SAVING, EDITED, True),
        "a job that may have a checkpoint": (job("pending", n=1) | SAVING, EDITED, False),
        "a running job": (job("running"), EDITED, False),
        "a held job": (job("pending", is_held=True), EDITED, False),
    }
)
def test_a_changed_trigger_replaces_its_waiting_jobs(records, change, is_replaced):
    state = consuming(records, change)
    assert step(state)[1].job == ("" if is_replaced else OLD)
    assert (state.get(keys.job(OLD)).record.state == "cancelled") is is_replaced


def large(offset, size_bytes):
    return Seen(offset, size_bytes, None)


HALF = limits.CONSUMER_BATCH_BYTES // 2
AGAIN = Cause("job", "j", 1, ("trigger/c",))


@cases(
    {
        "a full batch starts at once": ({}, seeing(0, 1, 2, 3, 4, since_ms=NOW), (0, 4), 3),
        "a partial batch waits": ({}, seeing(0, 1, since_ms=NOW - 49), None, None),
        "until its timeout": ({}, seeing(0, 1, since_ms=NOW - 50), (0, 2), 3),
        "unless more can be read": ({}, seeing(0, 1, behind=1), None, None),
        "a batch is bounded in bytes": (
            {},
            seeing(large(0, HALF), large(1, HALF), 2, since_ms=NOW),
            (0, 2),
            3,
        ),
        "but has at least one record": ({}, seeing(large(0, 3 * HALF), 1, since_ms=NOW), (0, 1), 3),
        "a record that has passed the trigger goes apart": (
            {},
            seeing(0, Seen(1, 9, AGAIN), since_ms=NOW),
            (0, 1),
            3,
        ),
        "so does one with too long a chain": (
            {},
            seeing(0, Seen(1, 9, Cause("job", "j", limits.CAUSE_DEPTH))),
            (0, 1),
            3,
        ),
        "the records before damage start at once": (
            {},
            seeing(0, 1, since_ms=NOW, damage=DAMAGE),
            (0, 2),
            3,
        ),
        "half a batch gets one attempt": (at(Span(0, 4, 2)), seeing(0, 1, 2, 3), (0, 2), 1),
        "a single record gets all": (at(Span(0, 2, 1)), seeing(0, 1), (0, 1), 3),
        "a waiting span takes no later records": (
            at(Span(0, 2, 4)),
            seeing(0, 1, 2, since_ms=NOW),
            (0, 2),
            3,
        ),
        "and doesn't wait for any": (at(Span(0, 2, 4)), seeing(0, 1, since_ms=NOW), (0, 2), 3),
        "a running job uses up the concurrency": (job("running"), seeing(*range(8)), None, None),
        "unless it is higher": (
            job("running") | trigger(concurrency=2),
            seeing(*range(8)),
            (4, 8),
            3,
        ),
        "a cursor that was set": ({CURSOR: Cursor(2)}, seeing(0, 1, 2), (2, 3), 3),
        "a paused trigger": (trigger(paused=True), seeing(0), None, None),
        "a paused partition": ({CURSOR: Cursor(0, paused="why")}, seeing(0), None, None),
        "a topic that allows loops": (
            {"topic/orders": replace(ORDERS, allow_loops=True)},
            seeing(Seen(0, 9, LOOP)),
            (0, 1),
            3,
        ),
    }
)
def test_the_next_batch(records, known, offsets, attempts):
    state = consuming(records)
    _, cursor, _ = step(state, known)
    spec = (entry := state.get(keys.spec(NEW))) and entry.record
    assert (spec and (spec.batch.offset, spec.batch.end)) == offsets
    assert (spec and spec.retry.max_attempts, cursor.fires) == (attempts, bool(offsets))


SKIPPING = trigger(on_failure="skip")


@cases(
    {
        "expired records": ({}, seeing(5, start=5), 5, ["records_expired"]),
        "only those of a waiting span": (
            at(Span(0, 2, 1), end=3),
            seeing(5, start=5),
            3,
            ["records_expired"],
        ),
        "a part of a waiting span": (at(Span(0, 4, 1)), seeing(2, start=2), 2, ["records_expired"]),
        "offsets without records": ({}, seeing(end=7), 7, []),
        "a loop": (SKIPPING, seeing(Seen(0, 9, LOOP)), 1, ["skipped"]),
        "too long a chain": (
            SKIPPING,
            seeing(Seen(0, 9, Cause("job", "j", limits.CAUSE_DEPTH))),
            1,
            ["skipped"],
        ),
        "damage at the cursor pauses": (
            {CURSOR: Cursor(2)},
            seeing(end=2, damage=DAMAGE),
            2,
            ["paused"],
        ),
        "not while earlier records are open": (
            job("running", 2),
            seeing(end=2, damage=DAMAGE),
            0,
            [],
        ),
        "but before later records": (
            at(Span(2, 5, 1), Span(5, 6, 1)),
            seeing(end=2, damage=DAMAGE),
            2,
            ["paused"],
        ),
    }
)
def test_what_the_cursor_passes_without_a_job(records, known, offset, events):
    state = consuming(records)
    _, cursor, told = step(state, known)
    assert (cursor.offset, told, cursor.fires) == (offset, events, 0)
    assert bool(unprocessed_of(state, SOURCE).noted_ms) == bool(events)


def test_a_step_conflicts_with_a_change_of_its_trigger():
    state = consuming({})
    plan = advance(state, consumer_at(state, CURSOR), seeing(0), new_id=lambda: NEW, now_ms=NOW)
    assert ("trigger/c", 2) in plan.txn.checks


@cases(
    {
        "a cursor that is gone": ({CURSOR: None},),
        "a partition that is gone": ({"partition/t-000": None},),
        "a group that is gone": ({GROUP: None},),
        "a group of clients": ({GROUP: replace(JOBS, kind="clients")},),
    }
)
def test_what_is_no_consumer(records):
    assert consumer_at(consuming(records), CURSOR) is None


RUNNING = job("running", n=1) | {ATTEMPT: Attempt("n", 0, "s", 0)}


@cases(
    {
        "all records": ({}, None, 4),
        "the first": ({}, 0, 1),
        "the last": ({}, 3, 4),
        "a repeat": (at(Span(2, 4, 4, OLD)), 1, None),
        "behind the batch": ({}, 4, Fails(InvalidInput, "0 to 3")),
        "before the batch": ({}, -1, Fails(InvalidInput, "0 to 3")),
        "no integer": ({}, True, Fails(InvalidInput, "an integer")),
        "an attempt that has ended": ({ATTEMPT: None}, None, Fails(Conflict, "not running")),
        "after a reset": (at(Span(0, 4, 4, NEW)), None, Fails(Conflict, "was reset")),
        "an ordinary job": ({keys.spec(OLD): TEMPLATE}, None, Fails(Conflict, "no records")),
        "an unknown job": ({keys.spec(OLD): None}, None, Fails(NotFound)),
    }
)
def test_a_job_commits(records, offset, expected):
    state = consuming(RUNNING | records)

    def committed():
        cursor = written(state, commit.commit(state, OLD, 1, offset, NOW)).get(CURSOR)
        return cursor and cursor.offset

    assert outcome(committed) == expected


@cases(
    {
        "a mark": ("failed", b'{"commit": 1}', 2, ""),
        "the last line of a text": ("failed", b'"log\\n{\\"commit\\": 2}"', 3, ""),
        "another output": ("failed", b'{"total": 1}', 0, ""),
        "a mark outside the batch": ("failed", b'{"commit": 9}', 0, Says("nothing was committed")),
        "a success needs no mark": ("succeeded", b'{"commit": 1}', 0, ""),
    }
)
def test_an_attempt_that_fails_commits_up_to_its_mark(result, output, offset, detail):
    state, kept = consuming(RUNNING), Output(output, len(output))
    ending = Ending(result, "exit", output=kept if result == "succeeded" else None)
    changes = written(
        state, commit.finish_batch(state, ATTEMPT, ending, output, now_ms=NOW, rand=0)
    )
    assert (state.get(CURSOR).record.offset, changes[keys.job(OLD)].last[-1].detail) == (
        offset,
        detail,
    )


@cases(
    {
        "its own records only": ({}, Fetched(batch_at(0, 6), 6, 0, 6), 4, ""),
        "not what it has committed": (
            at(Span(3, 4, 4, OLD)),
            Fetched(batch_at(0, 4), 4, 0, 4),
            1,
            "",
        ),
        "with a gap before later records": ({}, Fetched(batch_at(0) + batch_at(4), 5, 0, 5), 1, ""),
        "expired records": ({}, Fetched(batch_at(1, 3), 4, 1, 4), 0, Says("retention")),
        "missing records": ({}, Fetched(b"", 0, 0, 0), 0, Says("no record at offset 0")),
        "damaged records": (
            {},
            Fetched(batch_at(0, 4)[:-1] + b"x", 4, 0, 4),
            0,
            Says("can't be read"),
        ),
    }
)
def test_the_input_of_an_attempt(records, fetched, lines, refusal):
    reading = BatchInput(consuming(RUNNING | records), OLD, 1, BATCH)
    assert (reading.request().max_bytes, reading.request(), reading.is_complete) == (
        400,
        None,
        False,
    )
    reading.take(fetched)
    launch = reading.given_to(Launch(argv=("run",)))
    assert reading.is_complete
    assert ((launch.input_json or b"").count(b"\n"), launch.refusal) == (lines, refusal)


@pytest.mark.limits(CONSUMER_INPUT_BYTES=400)
@cases(
    {
        "a text": (b"a" * 100, b'"text"'),
        "control characters fit only in base64": (b"\1" * 100, b'"base64"'),
        "too much in any form": (b"\xff" * 400, None),
    }
)
def test_an_input_is_bounded(value, field):
    reading = BatchInput(consuming(RUNNING), OLD, 1, BATCH)
    reading.take(Fetched(batch_at(3, value=value), 4, 0, 4))
    launch = reading.given_to(Launch(argv=("run",)))
    assert field in launch.input_json if field else launch.refusal == Says("CONSUMER_INPUT_BYTES")


def test_a_window_knows_since_when_each_record_waits():
    window = Window()
    for offset, end, now_ms in ((0, 2, 10), (2, 2, 20), (9, 12, 25), (2, 4, 30)):
        window = window.extended(Read(offset, end, 0, end, ()), now_ms)
    assert window.ends == ((2, 0), (4, 30))
    assert [window.since_ms(offset) for offset in (1, 2)] == [0, 30]
    assert [window.at(offset).ends for offset in (0, 2, 4, 5)] == [
        window.ends,
        ((4, 30),),
        ((4, 30),),
        (),
    ]


def test_the_size_of_a_record_includes_its_key_and_headers():
    parts = [
        (None, None, ()),
        (b"k", b"vv", ()),
        (None, None, (("n", b"vv"),)),
        (None, None, (("n", None),)),
    ]
    sent = batch.encode([batch.Record(0, 0, *each) for each in parts])
    empty, full, header, bare = (
        each.size_bytes for each in read_of(0, Fetched(sent, 4, 0, 4)).records
    )
    assert (full - empty, header - bare) == (3, 2)


REDRIVING = {"group/d/g": replace(JOBS, topic=SOURCE.dead_letters)}


@cases(
    {
        "the first redrive": ({}, 5),
        "new dead letters": (REDRIVING | {LETTER_CURSOR: Cursor(2, until=4)}, 5),
        "a repeat": (REDRIVING | {LETTER_CURSOR: Cursor(2, until=5)}, None),
        "letters that were skipped": (REDRIVING | {LETTER_CURSOR: Cursor(5)}, None),
    }
)
def test_a_redrive_reads_up_to_the_present_end(records, until):
    state = consuming(records)
    source = dead_letters.redriven_source(state, "orders", "g")
    txn = dead_letters.redrive(state, source, LETTERS, {0: Described(0, 5, 5, 0, ())}, NOW)
    assert (written(state, txn) and consumer_at(state, LETTER_CURSOR).until) == (until or {})


@cases(
    {
        "no trigger": (NO_TRIGGER, Fails(NotFound)),
        "another trigger reads the letters": (
            {f"consumer/{SOURCE.dead_letters}/g": "d"},
            Fails(Conflict),
        ),
    }
)
def test_a_redrive_that_is_refused(records, expected):
    assert outcome(dead_letters.redriven_source, consuming(records), "orders", "g") == expected


def test_a_redriven_record_that_fails_again_keeps_its_origin():
    state = consuming(REDRIVING | {LETTER_CURSOR: Cursor(0)})
    record = batch.Record(7, 0, None, b"v", (("own", b"1"),))
    for key, reason in ((CURSOR, "first"), (LETTER_CURSOR, "second")):
        failure = dead_letters.Failure(record.offset, reason, "", OLD, 1, None)
        (record,) = batch.decode(
            dead_letters.dead_letter(consumer_at(state, key), failure, record, LETTERS).batch
        )
    shown = [
        value
        for name, value in record.headers
        if name.endswith(("own", "topic", "offset", "reason"))
    ]
    assert shown == [b"1", b"orders", b"7", b"second"]


@cases(
    {
        "it has its group": ({}, "", False),
        "its topic has just been created": ({GROUP: None}, Says("not been created"), True),
        "its trigger is gone": ({GROUP: None} | NO_TRIGGER, Says("not been created"), False),
        "no topic": ({"topic/orders": None}, Says("no topic orders"), False),
        "clients have the group": (
            {GROUP: replace(JOBS, kind="clients")},
            Says("client group"),
            False,
        ),
    }
)
def test_what_a_trigger_waits_for(records, why, gets_group):
    state = consuming(records)
    assert definition.waits_for(state, SOURCE) == why
    assert bool(definition.late_group(state, "consumer/orders/g", NOW)) is gets_group
