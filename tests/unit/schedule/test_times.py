"""The times of a recurrence, as they are listed, counted, grouped and explained."""

from __future__ import annotations

from itertools import islice, takewhile

import pytest
from msgspec.structs import replace

from actors.core.recurrence.count import count_times
from actors.core.recurrence.cron import CronError, check_cron, plain_cron
from actors.core.recurrence.times import due_ms, latest, nominal_times
from actors.core.schedule import backfills, preview
from actors.core.schedule.calendar import fires_ahead
from actors.core.schedule.overlap import overlap_reason
from actors.model import keys
from actors.model.recurrence import Dst, Recurrence
from actors.model.schedule import Backfill, Schedule
from actors.model.spec import JobSpec, Placement
from actors.model.target import Target
from tests.unit.jobs.scene import NOW, Scene, job, node, running
from tests.unit.schedule.scheduled import at, shown
from tests.unit.tables import Says, cases, written

MINUTE, HOUR, DAY = 60_000, 3_600_000, 86_400_000
# In Berlin, the clock goes from 02:00 to 03:00 and back, both times at 01:00 UTC.
SPRING, AUTUMN = at("2026-03-29T00:00:00Z"), at("2026-10-25T00:00:00Z")
JUNE = at("2026-06-01T00:00:00Z")  # a Monday


def cron(*texts, **fields):
    return Recurrence(cron=texts, **fields)


def berlin(*texts, **dst):
    return cron(*texts, timezone="Europe/Berlin", dst=Dst(**dst))


def hourly(**fields):
    return Recurrence(**{"every_ms": HOUR, "anchor_ms": JUNE} | fields)


def listed_and_counted(recurrence, after_ms, until_ms):
    times = list(takewhile(until_ms.__ge__, nominal_times(recurrence, "s", after_ms)))
    assert count_times(recurrence, "s", after_ms, until_ms) == len(times)
    return times


@cases(
    {
        "a missing time is shifted": (berlin("30 2 * * *"), SPRING, "01:30"),
        "the first missing time": (berlin("0 2 * * *"), SPRING, "01:00"),
        "or it is skipped": (berlin("30 2 * * *", gap="skip"), SPRING, ""),
        "the first time after the gap": (berlin("0 3 * * *"), SPRING, "01:00"),
        "a shifted time meets another": (berlin("30 2,3 * * *"), SPRING, "01:30"),
        "it overtakes none": (berlin("30 2 * * *", "15 3 * * *"), SPRING, "01:15 01:30"),
        "any hour follows real time": (berlin("30 * * * *"), SPRING, "00:30 01:30 02:30"),
        "the first of a repeated time": (berlin("0,30 2 * * *"), AUTUMN, "00:00 00:30"),
        "the last": (berlin("0,30 2 * * *", overlap="last"), AUTUMN, "01:00 01:30"),
        "both": (berlin("30 2 * * *", overlap="both"), AUTUMN, "00:30 01:30"),
        "any hour is due in both": (berlin("30 * * * *"), AUTUMN, "00:30 01:30 02:30"),
        "after the repeated hour": (berlin("0 3 * * *", overlap="last"), AUTUMN, "02:00"),
        "seconds": (cron("10,20 0 1 * * *"), JUNE, "01:00 01:00"),
        "two expressions share a time": (
            cron("0 1,2 * * *", "0 0,1 * * *"),
            JUNE,
            "00:00 01:00 02:00",
        ),
        "an interval": (hourly(), JUNE, "00:00 01:00 02:00"),
        "from its anchor": (hourly(anchor_ms=JUNE + 2 * HOUR), JUNE, "02:00"),
        "from its beginning": (hourly(not_before_ms=JUNE + HOUR), JUNE, "01:00 02:00"),
        "to its end": (hourly(not_after_ms=JUNE + HOUR), JUNE, "00:00 01:00"),
        "after its end": (hourly(not_after_ms=JUNE), JUNE + DAY, ""),
        "one moment": (Recurrence(at_ms=JUNE + 3 * HOUR - 1), JUNE, "02:59"),
        "that has passed": (Recurrence(at_ms=JUNE - 1), JUNE, ""),
        "that is still ahead": (Recurrence(at_ms=JUNE + 3 * HOUR), JUNE, ""),
    }
)
def test_the_times_within_three_hours(recurrence, start_ms, expected):
    times = listed_and_counted(recurrence, start_ms - 1, start_ms + 3 * HOUR - 1)
    assert [shown(each)[11:16] for each in times] == expected.split()


@cases(
    {
        "a day of the month": ("15 * *", [15]),
        "a day of the week": ("* * sun", [7, 14, 21, 28]),
        "either": ("15 * sun", [7, 14, 15, 21, 28]),
        "this month": ("15 6 *", [15]),
        "another month": ("15 7 *", []),
        "the last day": ("L * *", [30]),
        "the nearest weekday": ("6W * *", [5]),
        "the second Friday": ("* * 5#2", [12]),
        "the last Friday": ("* * friL", [26]),
    }
)
def test_the_days_of_june(days, expected):
    times = listed_and_counted(cron(f"0 12 {days}"), JUNE, JUNE + 30 * DAY)
    assert [int(shown(each)[8:10]) for each in times] == expected


@cases(
    {
        "too long": ("0," * 130 + "0 * * * *", 256, "longer"),
        "a mistyped word": ("@dayly", 0, "@daily"),
        "an unknown word": ("@x", 0, "known are"),
        "too many fields": ("* * * * * * *", 12, "got 7"),
        "a random number": ("0 R * * *", 2, "use H"),
        "a range beyond the field": ("0 H(1-24) * * *", 2, "0 to 23"),
        "a reversed range": ("H(9-8) * * * *", 0, "0 to 59"),
        "a step of 0": ("H/0 * * * *", 0, "step 0"),
        "a step beyond the field": ("H/60 * * * *", 0, "step 60"),
        "a range that ends beyond the field": ("0 24-1 * * *", 2, "hour"),
    }
)
def test_a_wrong_expression(text, offset, words):
    with pytest.raises(CronError) as caught:
        check_cron(text)
    assert (caught.value.offset, str(caught.value)) == (offset, Says(words))


@cases(
    {
        "any hour": ("H", set(map(str, range(24)))),
        "a range": ("H(22-23)", {"22", "23"}),
        "with a tilde": ("~1", {"0", "1"}),
        "one number": ("H(5-5)", {"5"}),
        "a step": ("H/2", {"0-23/2", "1-23/2"}),
        "the longest step": ("H/23", {"0-23/23", *map(str, range(1, 23))}),
        "a step beyond its range": ("H(1-2)/9", {"1", "2"}),
    }
)
def test_the_hours_that_names_choose(field, expected):
    assert {plain_cron(f"0 {field} * * *", str(name)).split()[1] for name in range(200)} == expected


def test_jitter_ends_before_the_next_time():
    recurrence = hourly(jitter_ms=DAY)
    delays = {due_ms(recurrence, str(name), JUNE) - JUNE for name in range(20)}
    assert 0 <= min(delays) < max(delays) < HOUR


@cases({"all of them": (4, True), "more than are wanted": (5, False), "far more": (10**5, False)})
def test_the_latest_four_times(count, are_all):
    end_ms = JUNE + (count - 1) * HOUR
    times, found_all = latest(hourly(), "s", JUNE - 1, end_ms, 4)
    assert (found_all, times[-2:]) == (are_all, [end_ms - HOUR, end_ms])
    assert len(times) <= 4


def schedule(recurrence, **fields):
    times = {"created_ms": 0, "cursor_ms": JUNE - 1, "next_ms": JUNE}
    return Schedule(
        recurrence=recurrence, target=Target("job", "s"), principal="t", **times | fields
    )


EACH_HOUR = cron("0 * * * *")


@cases(
    {
        "an interval, by day": (hourly(), 0, 26, [(0, 23, 24), (24, 25, 2)]),
        "an expression, by day": (EACH_HOUR, 0, 26, [(0, 23, 24), (24, 25, 2)]),
        "rare runs stand alone": (hourly(every_ms=2 * HOUR), 0, 4, [(0, 0, 1), (2, 2, 1)]),
        "without an end, all do": (hourly(), 5, None, [(5, 5, 1), (6, 6, 1), (7, 7, 1)]),
        "until the schedule ends": (hourly(not_after_ms=JUNE + HOUR), 0, 9, [(0, 1, 2)]),
        "until its last run": (hourly(max_fires=3), 0, 9, [(0, 2, 3)]),
        "earlier runs count": (replace(EACH_HOUR, max_fires=3), 1, 9, [(1, 2, 2)]),
        "too many to count": (cron("* * * * *"), 0, 2, [(0, 119 / 60, 0)]),
        "unless their number matters": (
            cron("* * * * *", max_fires=101),
            0,
            2,
            [(0, 99 / 60, 100), (100 / 60, 100 / 60, 1)],
        ),
    }
)
def test_the_rows_of_a_calendar(recurrence, since_h, until_h, expected):
    rows = fires_ahead(
        "s", schedule(recurrence), JUNE + since_h * HOUR, until_h and JUNE + until_h * HOUR
    )
    found = [((first - JUNE) / HOUR, (last - JUNE) / HOUR, n) for first, last, n in islice(rows, 3)]
    assert found == expected


@cases(
    {
        "an interval": (hourly(), JUNE, "00:00:00+00:00", ""),
        "a shifted time": (
            berlin("0 2 * * *", "0 9 * * *"),
            SPRING,
            "03:00:00+02:00",
            Says("skips 02:00"),
        ),
        "a time after the gap": (berlin("0 3 * * *"), SPRING, "03:00:00+02:00", ""),
        "any hour isn't shifted": (berlin("0 * * * *"), SPRING + HOUR, "03:00:00+02:00", ""),
        "the first of two": (berlin("0 2 * * *"), AUTUMN, "02:00:00+02:00", Says("first")),
        "the second": (
            berlin("0 2 * * *", overlap="last"),
            AUTUMN,
            "02:00:00+01:00",
            Says("second"),
        ),
        "after both": (berlin("0 3 * * *"), AUTUMN, "03:00:00+01:00", ""),
    }
)
def test_a_time_as_its_user_sees_it(recurrence, start_ms, local, note):
    [found] = preview.ahead(recurrence, "s", start_ms - 1, 1)
    assert (found.local[11:], found.note) == (local, note)


@cases(
    {
        "its time is ahead": ({}, {"next_ms": NOW + 1}, ["waiting"]),
        "it is due": ({}, {"next_ms": NOW}, []),
        "paused": ({}, {"paused": True, "next_ms": NOW + 1}, ["paused"]),
        "all runs are done": ({"max_fires": 2}, {"fires": 2, "next_ms": 0}, ["max_fires"]),
        "one is left": ({"max_fires": 2}, {"fires": 1}, []),
        "it has ended": ({"not_after_ms": NOW}, {"next_ms": 0}, ["not_after"]),
        "its last run is still due": ({"not_after_ms": NOW}, {}, []),
        "no time before its end": ({"not_after_ms": NOW + 1}, {"next_ms": 0}, ["never"]),
        "no time at all": ({}, {"next_ms": 0}, ["never"]),
        "a run is in the way": ({}, {"running": ("j",)}, ["overlap"]),
        "runs may overlap": ({"overlap": "allow"}, {"running": ("j",)}, []),
        "its job is gone": ({}, {"target": Target("job", "gone")}, ["no_template"]),
        "a pipeline has no template": ({}, {"target": Target("pipeline", "p")}, []),
    }
)
def test_why_a_schedule_starts_nothing(settings, fields, codes):
    state = Scene(running("j"), {keys.template("s"): JobSpec(name="s", type="command")}).state
    record = replace(schedule(hourly(**settings)), **fields)
    assert [each["code"] for each in preview.reasons(state, "s", record, NOW)] == codes


@cases(
    {
        "it runs": ([running("j")], "running"),
        "it is queued": ([job("j")], "waiting"),
        "its node is lost": ([node("b", "lost"), running("j", on="b")], "waiting for node b"),
        "a pool runs it anyway": (
            [node("b", "lost"), running("j", on="b", placement=Placement(pool="p"))],
            "running",
        ),
    }
)
def test_why_a_run_is_in_the_way(parts, expected):
    assert overlap_reason(Scene(*parts).state, ["j"], NOW) == expected


def test_a_dropped_backfill_leaves_the_others():
    one, other = (Backfill(name, JUNE, JUNE + HOUR, JUNE - 1) for name in "ab")
    key, record = keys.schedule("s"), schedule(hourly(), backfills=(one, other))
    state = Scene({key: record}, running("j")).state
    assert backfills.remaining_runs("s", record, one) == 2
    assert backfills.drop_backfill(state, "gone", "a", NOW) is None
    assert written(state, backfills.drop_backfill(state, "s", "a", NOW))[key].backfills == (other,)
    for unrelated in (keys.job("gone"), keys.job("j"), key):
        assert backfills.schedule_behind(state, unrelated, "a") == ""
    cancelled = written(state, backfills.cancel_work(state, keys.job("j"), NOW))[keys.job("j")]
    assert cancelled.cancel_reason == Says("backfill")
