"""jobctl schedule, and schedules by job create, apply and diff."""

from __future__ import annotations

import json
import shlex
from contextlib import redirect_stdout
from datetime import datetime
from pathlib import Path

import pytest

from tests.integration.screens.pseudo_terminal import pseudo_terminal
from tests.support.jobctl import InProcess
from tests.unit.rules.work import on_terminal

FILE = """name: nightly
type: command
cmd: backup
trigger: {cron: "30 2 * * *", timezone: Europe/Berlin}
"""


@pytest.mark.slow
def test_a_schedule_is_made_seen_and_steered(jobctl: InProcess) -> None:
    made = jobctl(
        "job", "create", "nightly", "--cron", "30 2 * * *", "--timezone", "Asia/Tokyo", "--", "true"
    )
    assert (made.code, made.out) == (0, b"schedule/nightly\n")
    listed = jobctl("schedule", "list").text
    local = datetime.fromisoformat("2027-01-15T17:30:00Z").astimezone().isoformat()
    assert f"active  30 2 * * * Asia/Tokyo  {local}" in listed
    assert f"nightly   {local}  in " in jobctl("schedule", "upcoming", "--limit", "1").text
    preview = jobctl("schedule", "preview", "nightly", "--count", "1").text
    assert "2027-01-16T02:30:00+09:00" in preview
    assert (
        "no upcoming clock changes" in jobctl("schedule", "preview", "nightly", "--around-dst").err
    )
    jobctl("schedule", "pause", "nightly", code=0)
    assert "why: the schedule is paused" in jobctl("schedule", "get", "nightly").text
    job_id = jobctl("schedule", "fire", "nightly", "--input", "[1]").text.strip()
    assert f"job/{job_id}" in jobctl("job", "get", job_id, "-o", "name").text
    assert "manual" in jobctl("schedule", "get", "nightly").text
    jobctl("schedule", "resume", "nightly", code=0)
    times = ("--from", "2027-01-01T00:00:00Z", "--to", "2027-01-03T00:00:00Z")
    jobctl("schedule", "backfill", "nightly", *times, code=0)
    jobctl("schedule", "delete", "nightly", code=0)
    jobctl("schedule", "get", "nightly", code=66)


def test_a_schedule_is_no_job_to_wait_for(jobctl: InProcess) -> None:
    jobctl("job", "create", "n", "--every", "5m", "--wait", "--", "true", code=64)
    jobctl("run", "--cron", "* * * * *", "--", "true", code=64)
    wrong = jobctl("job", "create", "n", "--cron", "* * * *", "--", "true")
    assert (wrong.code, "expected 5 fields" in wrong.err) == (78, True)


@pytest.mark.slow
def test_a_file_is_put_whenever_it_is_applied(tmp_path: Path, jobctl: InProcess) -> None:
    file = tmp_path / "nightly.yaml"
    file.write_text(FILE)
    results = []
    for text in (FILE, FILE, FILE.replace("backup", "restore"), FILE):
        file.write_text(text)
        results.append(jobctl("apply", "-f", str(file)).text.splitlines()[1].split()[0])
    assert results == ["created", "unchanged", "updated", "updated"]
    assert jobctl("apply", "-f", str(file), "-o", "name").out == b"schedule/nightly\n"
    jobctl("diff", "-f", str(file), code=0)
    file.write_text(FILE.replace("30 2", "0 3"))
    shown = jobctl("diff", "-f", str(file))
    assert (shown.code, "+    - 0 3 * * *" in shown.text) == (1, True)
    jobctl("apply", "-f", str(file), code=0)
    jobctl("diff", "-f", str(file), code=0)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("kind", "text"),
    [
        ("schedule", FILE),
        ("trigger", "{name: nightly, type: command, cmd: backup, trigger: manual}"),
        ("pipeline", "{name: nightly, jobs: {a: {type: command, cmd: backup}}}"),
    ],
)
def test_the_output_of_get_leads_to_a_spec_that_can_be_applied(
    tmp_path: Path, jobctl: InProcess, kind: str, text: str
) -> None:
    (file := tmp_path / "nightly.yaml").write_text(text)
    jobctl("apply", "-f", file, code=0)
    (copy := tmp_path / "copy.yaml").write_bytes(jobctl(kind, "get", "nightly", "-o", "yaml").out)
    refused = jobctl("apply", "-f", copy, code=78).err
    assert "is the output of `get`" in refused and "unknown key" not in refused
    words = shlex.split(refused.partition("  jobctl ")[2].partition("\n")[0])
    copy.write_text(jobctl(*words, code=0).text)
    jobctl(kind, "delete", "nightly", code=0)
    jobctl("apply", "-f", copy, code=0)
    jobctl("diff", "-f", file, code=0)


def test_why_names_what_started_a_job_or_why_there_is_none(jobctl: InProcess) -> None:
    jobctl("job", "create", "nightly", "--cron", "30 2 * * *", "--", "true")
    why = jobctl("job", "why", "nightly")
    assert (why.code, "`jobctl get nightly` shows why" in why.err) == (66, True)
    job_id = jobctl("schedule", "fire", "nightly").text.strip()
    assert jobctl("why", "job", job_id).out.startswith(b"schedule nightly@2027-01-15T08")


def test_events_start_jobs_by_a_flag(jobctl: InProcess) -> None:
    made = jobctl("job", "create", "ship", "--on-event", "order:*", "--on-event", "x", "--", "true")
    assert (made.code, made.out) == (0, b"trigger/ship\n")
    shown = json.loads(jobctl("trigger", "get", "ship", "-o", "json").out)
    assert shown["event"]["types"] == ["order:*", "x"]
    jobctl("run", "--on-event", "x", "--", "true", code=64)
    both = jobctl("job", "create", "n", "--on-event", "x", "--cron", "@daily", "--", "true")
    assert (both.code, "event can't be combined" in both.err) == (78, True)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("days", "first", "last"),
    [
        (("2026-12-01", "2026-12-07"), "2026-11-30T23:00:00.000Z", "2026-12-07T22:59:59.999Z"),
        (("2026-10-25", "2026-10-25"), "2026-10-24T22:00:00.000Z", "2026-10-25T22:59:59.999Z"),
        (("2027-01-15", "2027-01-15"), "2027-01-14T23:00:00.000Z", "2027-01-15T08:00:00.000Z"),
        (("2026-03-29", "2026-03-29"), "2026-03-28T23:00:00.000Z", "2026-03-29T21:59:59.999Z"),
    ],
    ids=["a week", "a day of 25 hours", "today", "a day of 23 hours"],
)
def test_a_backfill_takes_days_in_the_zone_of_its_schedule(served, jobctl, days, first, last):
    when = ("--cron", "30 0 * * *", "--timezone", "Europe/Berlin")
    jobctl("job", "create", "n", *when, "--", "true")
    jobctl("schedule", "backfill", "n", "--from", days[0], "--to", days[1], code=0)
    (backfill,) = served.api("GET", "/schedules/n").json["backfills"]
    assert (backfill["first"], backfill["last"]) == (first, last)
    for wrong in ("2026-02-30", "2027-01-16", "9999-12-31"):
        jobctl("schedule", "backfill", "n", "--from", days[0], "--to", wrong, code=64)


@pytest.mark.slow
def test_a_replacement_names_the_settings_that_it_drops(jobctl: InProcess) -> None:
    def create(*flags: str) -> str:
        return jobctl("job", "create", "report", *flags, "--", "true", code=0).err

    flags = ("--retry", "2", "--timeout", "10m", "--timezone", "Asia/Tokyo")
    assert not create("--every", "1h") + create("--cron", "0 3 * * *", *flags)
    assert not create("--cron", "0 4 * * *", *flags, "--set", "warn_after=2h")
    said = create("--cron", "0 4 * * *", "--set", "warn_after=1h")
    assert "replaced the schedule report, and removed its retry, timeout, trigger.timezone;" in said


def test_a_frequent_schedule_leaves_room_for_the_others(jobctl: InProcess) -> None:
    for name, cron in (("often", "* * * * *"), ("yearly", "0 0 1 1 *")):
        jobctl("job", "create", name, "--cron", cron, "--", "true", code=0)
    assert jobctl("schedule", "upcoming").text.count("often") == 20, "a pipe gets all runs"
    screen = bytearray()
    with pseudo_terminal(screen, 80, "utf-8") as terminal, redirect_stdout(terminal):
        jobctl("schedule", "upcoming")
    listed = screen.decode()
    assert (listed.count("often"), listed.count("yearly")) == (3, 3)
    assert jobctl("schedule", "upcoming", "--limit", "20").text.count("often") == 20


def test_a_day_of_a_pause_does_not_look_like_a_failure(served, jobctl: InProcess) -> None:
    jobctl("job", "create", "nightly", "--cron", "30 2 * * *", "--", "true", code=0)
    jobctl("pause", "nightly", code=0)
    served.node.clock.time_ms += 86_400_000
    jobctl("resume", "nightly", code=0)
    shown = on_terminal(jobctl, "schedule", "get", "nightly", code=0)
    assert "■ paused" in shown and "✗" not in shown


def test_the_uis_line_saves_a_schedule_only_at_its_revision(served, jobctl, tmp_path):
    (file := tmp_path / "nightly.yaml").write_text(FILE)
    put = ("api", "PUT", "/schedules/nightly", "--data", f"@{file}", "-H")
    revision = json.loads(jobctl(*put, "If-None-Match: *", code=0).out)["revision"]
    file.write_text(FILE.replace("30 2", "0 3"))
    jobctl(*put, f'If-Match: "{revision}"', code=0)
    assert jobctl(*put, f'If-Match: "{revision}"').code
