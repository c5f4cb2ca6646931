"""`Intl` and the locale methods: time zones, and what happens to options that can't be followed."""

import json
import subprocess

import pytest

from tests.integration.npm.packages import installed, sent
from tests.unit.javascript.scripts import ran

SUMMER = "new Date('2024-07-04T15:05:09Z')"


def result_of(expression, **given):
    result = ran(f"const run = () => {expression}", **given)
    assert result.end.error == ""
    return result.output, result.log


@pytest.mark.parametrize(
    ("time", "zone", "shown"),
    [
        ("2024-03-10T06:59:59Z", "America/New_York", "3/10/2024, 1:59:59 AM EST"),
        ("2024-03-10T07:00:00Z", "america/new_york", "3/10/2024, 3:00:00 AM EDT"),
        ("2024-07-04T23:00:00Z", "Asia/Shanghai", "7/5/2024, 7:00:00 AM GMT+8"),
        ("2024-07-04T23:00:00Z", "-03:30", "7/4/2024, 7:30:00 PM GMT-3:30"),
        ("+020000-07-04T12:00:00Z", "Europe/Berlin", "7/4/20000, 2:00:00 PM GMT+2"),
        ("0001-07-04T12:00:00Z", "Europe/Berlin", "7/4/1, 12:53:28 PM GMT+0:53:28"),
    ],
)
def test_a_time_is_shown_in_its_zone(time, zone, shown):
    options = json.dumps({"timeZone": zone, "timeZoneName": "short"})
    assert result_of(f"new Date('{time}').toLocaleString('en-US', {options})") == (shown, "")


@pytest.mark.parametrize(
    ("call", "value", "warning"),
    [
        (f"{SUMMER}.toLocaleTimeString('de', {{ timeZone: 'CET' }})", "5:05:09 PM", "locale de"),
        (f"{SUMMER}.toLocaleDateString('en', {{ timeZone: 'Mars' }})", "07/04/2024", "zone Mars"),
        ("(1200).toLocaleString('en', { notation: 'compact' })", "1200", "notation: compact"),
        ("'a10'.localeCompare('a9', undefined, { numeric: true }) < 0", True, "code points"),
        ("[1200].toLocaleString('de')", "1200", "ignores its locale"),
    ],
)
def test_a_date_or_a_number_is_not_formatted_in_another_way_than_asked(call, value, warning):
    error = ran(call).end.error
    assert bool(error) == (not call.startswith(("'", "[")))
    assert not error or (warning in error and "`ignore: [ignored_locale]`" in error)
    output, log = result_of(f"[{call}, {call}]", ignore=["ignored_locale"])
    assert output == [value, value]
    assert log.count(warning) == 1


def test_a_method_without_arguments_is_the_engines_own():
    calls = f"[{SUMMER}.toLocaleString(), (1200).toLocaleString(), 'a'.localeCompare('a')]"
    assert result_of(calls) == (["07/04/2024, 03:05:09 PM", "1200", 0], "")


@pytest.mark.parametrize(
    ("call", "error"),
    [
        ("DateTimeFormat('de-DE')", "the locale de-DE is not supported"),
        ("DateTimeFormat('en', { timeZone: 'Mars' })", "there is no time zone Mars"),
        ("DateTimeFormat('en', { calendar: 'hebrew' })", "the option calendar: hebrew"),
        ("DateTimeFormat().format(NaN)", "invalid time value"),
        ("NumberFormat('en', { style: 'unit' })", "the option style: unit"),
    ],
)
def test_a_class_throws_for_an_argument_that_it_cannot_follow(call, error):
    assert ran(f"new Intl.{call}").end.error.startswith(f"RangeError: {error}")


SAMPLES = """
let seed = 1;
const pick = (...values) => values[(seed = (seed * 48271) % 2147483647) % values.length];
const maybe = (...values) => pick(undefined, pick(...values));
const digits = () => pick("numeric", "2-digit");
const style = () => maybe("full", "long", "medium", "short");
const zone = () => pick("UTC", "America/Los_Angeles", "America/New_York");
const fields = () => ({
  ...pick({}, { year: digits(), month: pick("long", "short") }, { weekday: "long" }, {
    weekday: maybe("long", "short"), year: maybe(digits()), day: digits(),
    month: pick(digits(), "long", "short") }),
  ...pick({}, { hour: digits() }, { hour: digits(), minute: digits(), second: maybe(digits()) }),
  timeZone: pick(zone(), "Asia/Kathmandu", "Australia/Lord_Howe"), hourCycle: maybe("h12", "h23"),
});
const run = () => Array.from({ length: 500 }, () => {
  const date = new Date(seed * 900);
  const method = pick("toLocaleString", "toLocaleDateString", "toLocaleTimeString");
  const styles = { dateStyle: style(), timeStyle: style(), timeZone: zone() };
  const number = pick(0, -0.0004, 1.005, -1234567.891, 1e21, 1e-7, 999.9996, NaN, 10n ** 20n + 1n);
  const money = { style: pick("decimal", "percent", "currency"), currency: pick("USD", "JPY"),
    maximumFractionDigits: maybe(0, 2, 5), minimumIntegerDigits: maybe(4),
    useGrouping: maybe(false), signDisplay: maybe("always", "never", "exceptZero") };
  return [date[method]("en-US", fields()), new Intl.DateTimeFormat("en-US", styles).format(date),
    number.toLocaleString("en-US", money)].map((text) => text.replaceAll("\\u202f", " "));
}).flat();
"""


@pytest.mark.slow
def test_formats_match_those_of_node():
    program = f"{SAMPLES} console.log(JSON.stringify(run()))"
    expected = subprocess.check_output(["node", "-"], input=program, cwd=installed(), text=True)
    result = ran(SAMPLES)
    assert (result.end.error, result.log) == ("", "")
    pairs = zip(result.output, json.loads(expected), strict=True)
    assert [(ours, theirs) for ours, theirs in pairs if ours != theirs] == []


@pytest.mark.slow
def test_luxon_computes_across_a_change_of_the_clocks():
    code = """import { DateTime } from "luxon";
    const start = DateTime.fromISO("2024-03-30T12:00", { zone: "Europe/Berlin" });
    const next = start.plus({ days: 1 });
    export const run = () => [next.toISO(), next.diff(start).toFormat("hh:mm"),
      next.setZone("America/New_York").toLocaleString(DateTime.DATETIME_FULL),
      next.toFormat("cccc d LLLL"), next.setZone("Mars").isValid]"""
    assert ran(sent(code)["code"]).output == [
        "2024-03-31T12:00:00.000+02:00",
        "23:00",
        "March 31, 2024 at 6:00 AM EDT",
        "Sunday 31 March",
        False,
    ]
