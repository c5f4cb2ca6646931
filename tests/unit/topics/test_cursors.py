"""Who may move a group's cursor, what a group loses to retention, and what a topic takes in."""

import pytest
from msgspec.structs import replace

from actors import limits
from actors.core.topic import batch, cursors, intake, members, seats, start, unprocessed
from actors.core.topic.groups import find_group
from actors.core.topic.json_form import NewRecord, cause_header
from actors.core.topic.page import page_at
from actors.core.topic.recent_ids import RecentIds
from actors.core.topic.requests import (
    Describe,
    Described,
    Fetched,
    Lag,
    Located,
    OffsetAt,
    Produced,
)
from actors.core.topic.seats import Position
from actors.core.topic.unprocessed import Passed
from actors.errors import Conflict, IdempotencyMismatch, InvalidInput, NotFound, TooLarge
from actors.model.cause import Cause
from actors.model.topic import Cursor, Group, Member, Seat, Span, Start, Topic
from actors.model.unprocessed import Lost, Skipped, Unprocessed
from tests.unit.tables import Fails, cases, outcome, written
from tests.unit.topics.given import (
    CURSOR,
    GROUP,
    JOBS,
    LETTER_CURSOR,
    NOW,
    ORDERS,
    SOURCE,
    batch_at,
    with_topics,
)

DAY = 86_400_000
MEMBER = Member("m", "n", 1, 9000, joined=2, generation=3, target=(0,), owns=((0, 3),))
CLIENTS = Group("clients", 0, "orders", generation=4, changed_ms=NOW, members=(MEMBER,))


def found_in(group=CLIENTS, cursor=None, **changes):
    state = with_topics({GROUP: replace(group, **changes), CURSOR: cursor or Cursor(5, 1)})
    return state, find_group(state, "orders", "g")


def moved_to(state, decide, *arguments):
    txn = outcome(decide, state, *arguments, NOW)
    if not hasattr(txn, "ops"):
        return txn
    assert CURSOR not in dict(txn.ops) or (CURSOR, 2) in txn.checks
    return written(state, txn).get(CURSOR, Cursor(-1)).offset


@cases(
    {
        "in the generation of its grant": ("m", 3, 6, 6),
        "in the present generation": ("m", 4, 6, 6),
        "a repeat": ("m", 3, 5, None),
        "records that it read before its grant": ("m", 2, 6, Fails(Conflict)),
        "a generation that never was": ("m", 5, 6, Fails(Conflict)),
        "another member": ("x", 3, 6, Fails(Conflict)),
    }
)
def test_a_member_commits(id_, generation, offset, expected):
    state, found = found_in()
    assert moved_to(state, cursors.commit, found, id_, generation, {0: offset}) == expected


@pytest.mark.parametrize("reason", ["reset", "skip"])
def test_a_reset_fences_earlier_commits_and_only_a_skip_depends_on_the_cursor(reason):
    state, found = found_in(behind=((0, 5), (1, 5)))
    txn = cursors.move(state, found, {0: 2}, reason, NOW)
    changes = written(state, txn)
    assert ((CURSOR, 2) in txn.checks) == (reason == "skip")
    assert (changes[CURSOR].offset, changes[GROUP].behind, changes[GROUP].members[0].owns) == (
        2,
        ((1, 5),),
        ((0, 5),),
    )
    assert txn.events[0].data["partitions"] == [{"partition": 0, "from": 5, "to": 2}]


@cases(
    {
        "at the start": (5, (), False),
        "behind it": (6, (), True),
        "known to be": (6, ((0, 5),), False),
    }
)
def test_a_cursor_that_retention_has_overtaken_is_told_once(first, behind, is_told):
    state, found = found_in(behind=behind)
    assert bool(cursors.tell_expired(state, found, {0: first}, NOW)) is is_told


LEAVING = replace(MEMBER, target=())


@cases(
    {
        "nothing changes": (MEMBER, "m", 3, 1, None),
        "it has moved to another node": (MEMBER, "m", 3, 2, (4, ((0, 3),))),
        "it hasn't heard that it must release": (LEAVING, "m", 2, 1, None),
        "it has heard": (LEAVING, "m", 3, 1, (5, ())),
        "a generation of another process": (MEMBER, "m", 1, 1, Fails(Conflict)),
        "its lease has expired": (MEMBER, "x", 3, 1, Fails(NotFound)),
    }
)
def test_a_heartbeat(member, id_, generation, session, expected):
    state, found = found_in(members=(member,))

    def beat():
        group = written(state, members.heartbeat(found, id_, generation, "n", session, NOW)).get(
            GROUP
        )
        return group and (group.generation, group.members[0].owns)

    assert outcome(beat) == expected


@pytest.mark.limits(GROUP_MEMBERS=2)
def test_who_may_join():
    new = Member("x", "n", 1, 9000)
    group, _ = members.joined(found_in()[1], new, NOW)
    assert [each.generation for each in group.members] == [3, 5]  # the first has nothing to learn
    assert outcome(members.join, found_in(group)[1], replace(new, id="y"), NOW) == Fails(
        Conflict, "GROUP_MEMBERS"
    )
    assert outcome(members.join, found_in(JOBS)[1], new, NOW) == Fails(Conflict, "stream trigger")


SEAT = Seat(7, 1, told=3, holds=((0, 3),), rejoin_ms=100)


def seated(member=MEMBER, **seat):
    return {"members": (replace(member, seat=replace(SEAT, **seat)),)}


@cases(
    {
        "in its round": (seated(), 7, Position(2), 2),
        "the offset 0": (seated(), 7, Position(0), 0),
        "a repeat": (seated(), 7, Position(5), None),
        "the same offset with a note": (seated(), 7, Position(5, "note"), 5),
        "a partition that it was not given": (seated(holds=()), 7, Position(6), 6),
        "in an earlier round": (seated(), 6, Position(6), Fails(Conflict, "join again")),
        "a grant from before a reset": (
            seated(holds=((0, 1),)),
            7,
            Position(6),
            Fails(Conflict, "join again"),
        ),
        "a member that isn't Kafka's": ({}, 0, Position(6), Fails(Conflict, "join again")),
        "without a seat in a used group": (seated(), -1, Position(6), Fails(Conflict, "in use")),
        "in a group of jobs": (
            {"kind": "jobs", "members": ()},
            -1,
            Position(6),
            Fails(Conflict, "in use"),
        ),
        "without a seat in an empty group": ({"members": ()}, -1, Position(6), 6),
        "a repeat within a day": ({"members": (), "changed_ms": NOW - DAY}, -1, Position(5), None),
        "a later repeat keeps the group in use": (
            {"members": (), "changed_ms": NOW - DAY - 1},
            -1,
            Position(5),
            -1,
        ),
        "a member's repeat needn't": (seated() | {"changed_ms": 0}, 7, Position(5), None),
    }
)
def test_a_kafka_client_commits(group, round_, position, expected):
    state, found = found_in(**group)
    assert moved_to(state, seats.commit, found, "m", round_, {0: position}) == expected


@cases(
    {
        "it knows everything": (seated(), True),
        "its assignment has changed": (seated(told=2), False),
        "it holds an old grant": (seated(holds=((0, 1),)), False),
        "it must release a partition": (seated(LEAVING, holds=()), False),
    }
)
def test_whether_a_kafka_client_is_settled(group, expected):
    assert seats.seat_in(found_in(**group)[1], "m").is_settled is expected


@cases(
    {
        "never asked": (seated(), True, False),
        "at the end of its time": (seated(asked_ms=NOW - 100), False, False),
        "after it": (seated(asked_ms=NOW - 101), False, True),
        "without a timeout": (seated(rejoin_ms=0), False, False),
        "it has joined again meanwhile": (seated(round=8), False, False),
    }
)
def test_the_time_that_a_kafka_client_has_to_join_again(group, is_asked, is_overdue):
    _, found = found_in(**group)
    assert bool(seats.ask_to_join(found, "m", 7, NOW)) is is_asked
    assert seats.is_overdue([seats.seat_in(found, "m")], NOW) is is_overdue


@cases(
    {
        "the earliest": (Start("earliest"), Described(3, 9, 6, 0, ()), 3),
        "the latest": (Start(), Described(3, 9, 6, 0, ()), 9),
        "an expired offset": (Start("offsets", offsets=((0, 1),)), Described(3, 9, 6, 0, ()), 3),
        "a future offset": (Start("offsets", offsets=((0, 99),)), Described(3, 9, 6, 0, ()), 9),
        "a time": (Start("time", 5), Located(4), 4),
    }
)
def test_where_a_group_starts(position, answer, offset):
    start.check_start(ORDERS, position)
    question = OffsetAt("t-000", 5) if isinstance(answer, Located) else Describe("t-000")
    assert (start.questions(ORDERS, position), start.offsets_of(position, {0: answer})) == (
        {0: question},
        {0: offset},
    )


@pytest.mark.parametrize("number", [-1, 1])
def test_a_start_in_a_partition_that_the_topic_lacks(number):
    assert outcome(start.check_start, ORDERS, Start(offsets=((number, 0),))) == Fails(InvalidInput)


SKIPPED = Skipped("t-000", 2, 4, 2, NOW)
NOTED = Unprocessed(noted_ms=1, measured_ms=1)


def knowing(known, records=None):
    return with_topics({GROUP: replace(JOBS, unprocessed=known)} | (records or {}))


def losses(known):
    return [(each.kind, each.records) for each in known.lost]


def lost(kind, since_ms):
    return replace(NOTED, lost=(Lost(kind, 1, since_ms, since_ms),))


@cases(
    {
        "expired records": (None, "t-000", [("unread", 5)]),
        "expired dead letters": (None, "d-000", [("dead_letter", 5)]),
        "some were counted before": (Unprocessed(counted={"t-000": 3}), "t-000", [("unread", 2)]),
        "all were counted before": (Unprocessed(counted={"t-000": 9}), "t-000", []),
        "a loss of the same day grows": (lost("unread", NOW - DAY + 1), "t-000", [("unread", 6)]),
        "the next day's is news": (
            lost("unread", NOW - DAY),
            "t-000",
            [("unread", 1), ("unread", 5)],
        ),
        "so is another kind": (lost("skipped", NOW), "t-000", [("skipped", 1), ("unread", 5)]),
    }
)
def test_the_losses_that_a_cursor_passes(known, partition, expected):
    state = knowing(known)
    written(
        state, unprocessed.note_passed(state, SOURCE, partition, [Passed("expired", 0, 5)], NOW)
    )
    assert losses(unprocessed.unprocessed_of(state, SOURCE)) == expected


@cases(
    {
        "a cursor at the start": (Cursor(6), {}, []),
        "a cursor that stands still": (Cursor(2), {}, [("unread", 4)]),
        "some were counted before": (Cursor(2), {"t-000": 5}, [("unread", 1)]),
        "a job may have read its records": (Cursor(2, end=9, spans=(Span(2, 9, 7, "j"),)), {}, []),
        "processed records between spans": (
            Cursor(0, end=5, spans=(Span(0, 2, 1),)),
            {},
            [("unread", 3)],
        ),
        "a span that has partly expired": (
            Cursor(4, end=9, spans=(Span(4, 9, 1),)),
            {},
            [("unread", 2)],
        ),
    }
)
def test_the_losses_ahead_of_a_cursor(cursor, counted, expected):
    state = knowing(Unprocessed(counted=counted), {CURSOR: cursor})
    txn = unprocessed.note_expired(state, SOURCE, {"t-000": 6}, NOW)
    assert (txn and (CURSOR, 2) in txn.checks) == (True if expected else None)
    written(state, txn)
    assert losses(unprocessed.unprocessed_of(state, SOURCE)) == expected


FAILURE = replace(NOTED, failure="exit code 1", job="j")
PAUSED = {CURSOR: Cursor(0, paused="why")}
NEWS = {"noted_ms": NOW, "measured_ms": NOW}
OLD_LOSS = lost("unread", NOW - limits.LOST_RECORDS_S * 1000)


@cases(
    {
        "all is processed": (FAILURE, {}, 0, Unprocessed()),
        "dead letters wait": (FAILURE, {}, 2, replace(FAILURE, letters=2, letters_ms=NOW - DAY)),
        "an age that differs a little": (
            replace(FAILURE, letters_ms=NOW - DAY + 9),
            {},
            2,
            replace(FAILURE, letters=2, letters_ms=NOW - DAY + 9),
        ),
        "a partition is paused": (FAILURE, PAUSED, 0, FAILURE),
        "an older node has left dead letters": (
            None,
            {},
            2,
            Unprocessed(letters=2, letters_ms=NOW - DAY, **NEWS),
        ),
        "an older node has paused": (None, PAUSED, 0, Unprocessed(**NEWS)),
        "a loss outlasts its failure": (
            replace(lost("unread", NOW), failure="x"),
            {},
            0,
            lost("unread", NOW),
        ),
        "an old loss is forgotten": (OLD_LOSS, {}, 0, Unprocessed()),
        "a count stays ahead of the cursor": (
            Unprocessed(counted={"t-000": 1, "gone": 1}),
            {},
            0,
            Unprocessed(counted={"t-000": 1}),
        ),
        "until the cursor reaches it": (
            Unprocessed(counted={"t-000": 1}),
            {CURSOR: Cursor(1)},
            0,
            Unprocessed(),
        ),
    }
)
def test_a_measurement(known, records, letters, expected):
    state = knowing(known, records)
    answers = [Described(0, 9, 9, 0, (), (Lag(count, DAY),) * 2) for count in (9, letters)]
    assert unprocessed.measured(state, unprocessed.survey(state, SOURCE), answers, NOW) == expected


@cases(
    {
        "nothing has happened": (None, {}, False),
        "a record was passed": (NOTED, {}, True),
        "a partition is paused": (None, PAUSED, True),
    }
)
def test_whether_a_group_without_dead_letters_needs_a_measurement(known, records, expected):
    state = knowing(known, records | {f"topic/{SOURCE.dead_letters}": None})
    assert unprocessed.may_have_unprocessed(state, SOURCE) is expected
    assert unprocessed.may_have_unprocessed(knowing(known, records), SOURCE)


def test_a_reset_of_the_dead_letters_takes_their_skipped_records_off_the_list():
    known = Unprocessed(skipped=(SKIPPED, replace(SKIPPED, partition_id="d-000")))
    state = knowing(
        known, {"group/d/g": replace(JOBS, topic=SOURCE.dead_letters), LETTER_CURSOR: Cursor(9)}
    )
    written(
        state,
        cursors.move(state, find_group(state, SOURCE.dead_letters, "g"), {0: 0}, "reset", NOW),
    )
    assert unprocessed.unprocessed_of(state, SOURCE).skipped == (SKIPPED,)


def test_records_go_to_their_own_partition_or_to_that_of_their_key():
    topic, of_key = Topic("t", 8, 0), batch.partition_of(b"k", 8)
    split = intake.split(
        topic,
        [NewRecord(text="a", key="k", partition=of_key ^ 1), NewRecord(text="b", key="k")],
        "",
        None,
        NOW,
    )
    assert split.partitions == [of_key ^ 1, of_key]
    assert [record.value for record in batch.decode(split.batches[of_key])] == [b"b"]
    beyond = [NewRecord(text="a"), NewRecord(text="b", partition=8)]
    assert outcome(intake.split, topic, beyond, "", None, NOW) == Fails(
        InvalidInput, "record 1: the topic has no"
    )


CAUSE, OWN = Cause("job", "j"), ("own", b"1")
FORGED = batch_at(0, headers=(OWN, cause_header(Cause("job", "forged"))))


@pytest.mark.limits(TOPIC_BATCH_HEADERS=2, TOPIC_BATCH_BYTES=200)
@cases(
    {
        "a person's batch": (batch_at(0, headers=(OWN,)), None, (OWN,)),
        "a job's batch gets its cause": (batch_at(0), CAUSE, (cause_header(CAUSE),)),
        "a forged cause is removed": (FORGED, None, (OWN,)),
        "too many headers with the cause": (
            batch_at(0, 2, headers=(OWN,)),
            CAUSE,
            Fails(TooLarge, "HEADERS"),
        ),
        "too many bytes with the cause": (
            batch_at(0, value=bytes(125)),
            CAUSE,
            Fails(TooLarge, "BYTES"),
        ),
        "no batch": (b"hello", None, Fails(InvalidInput, "RecordBatch")),
    }
)
def test_the_headers_of_a_batch_from_outside(sent, cause, expected):
    assert outcome(lambda: batch.decode(intake.admitted(sent, cause))[0].headers) == expected


@pytest.mark.limits(TOPIC_BATCH_BYTES=100)
@cases(
    {
        "all records, and the gap behind them": (batch_at(0, 2), 0, 9, ([0, 1], 7)),
        "up to the limit": (batch_at(0, 3) + batch_at(3), 0, 2, ([0, 1], 2)),
        "none that have expired": (batch_at(0, 2), 1, 9, ([1], 7)),
        "up to a batch's worth of bytes": (
            batch_at(0, value=bytes(100)) + batch_at(1),
            0,
            9,
            ([0], 1),
        ),
        "but at least one record": (batch_at(0, value=bytes(100)) + batch_at(1), 1, 9, ([1], 2)),
    }
)
def test_a_page(batches, first, limit, expected):
    page = page_at(Fetched(batches, 7, first, 7), 0, limit)
    assert ([record.offset for record in page.records], page.next) == expected


def test_a_partition_recognizes_its_latest_batches():
    def header(id_, fingerprint=1):
        return batch.Header(0, 0, 0, 1, 0, 0, id_, fingerprint)

    recent = RecentIds(2, [])
    for base, id_ in enumerate((0, 1, 0, 2, -1)):
        recent.add(header(id_), base, base + 1)
    repeats = [recent.repeated(header(id_)) for id_ in (0, 1, 2)]
    assert repeats == [Produced(2, 3, True), None, Produced(3, 4, True)]
    assert outcome(recent.repeated, header(2, 9)) == Fails(IdempotencyMismatch)
    assert outcome(recent.check_order, header(3), 0, is_strict=False) == Fails(Conflict, "overlaps")
    recent.check_order(header(3), -1, is_strict=True)


@pytest.mark.parametrize("size", [63, 64, 8191, 8192])
def test_a_record_survives_each_length_of_its_numbers(size):
    records = [batch.Record(0, 0, None, None), batch.Record(1, size, bytes(size), bytes(size))]
    sent = batch.encode(records)
    assert (batch.check(sent).count, batch.decode(sent)) == (2, records)


@cases(
    {
        "by records": (2, 999, [2, 2, 1]),
        "by bytes": (9, 3 * 8, [3, 2]),
        "a large record goes alone": (9, 1, [1] * 5),
    }
)
def test_a_batch_is_cut(most_records, most_bytes, counts):
    assert [len(part) for part in batch.cut(batch_at(0, 5), most_records, most_bytes)] == counts
