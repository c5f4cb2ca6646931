"""An imported timer fires when systemd would, and its commands get the same arguments."""

from __future__ import annotations

import re
import shutil
import subprocess
from datetime import datetime
from pathlib import Path

import pytest

from actors.core.recurrence.cron import check_cron, next_local
from jobd.cli.base.failure import Failure
from jobd.cli.importers.systemd import read_timer
from jobd.cli.importers.systemd_time import cron_of

pytestmark = pytest.mark.sampled

# systemd 252 itself drops a time at the end of a day or month for uneven steps, such as `*:7/25`.
EVENTS = (
    "minutely|hourly|daily|weekly|monthly|quarterly|semiannually|yearly|daily UTC|*:0/15|*:7/20|"
    "*-*-* 6,18:00|1/6:00|8..17/3:5|*:*:0/20|Mon..Fri 9:00|Sat,Sun|fri-sun 1:2:3|Wednesday, 17:48|"
    "*-*-1/2|*-2/5-31|02-29|*-*~01 23:00|Sun *-*-1..7 1:00|Tue *-*-15..21|Mon *-05~07/1"
)


@pytest.mark.slow
@pytest.mark.skipif(not shutil.which("systemd-analyze"), reason="needs systemd-analyze")
@pytest.mark.parametrize("event", EVENTS.split("|"))
def test_a_calendar_event_has_the_times_that_systemd_computes(event: str) -> None:
    start = "2027-01-30 22:58:01"
    command = ["env", "TZ=UTC", "systemd-analyze", "calendar", "--iterations=15"]
    printed = subprocess.check_output([*command, f"--base-time={start}", event], text=True)
    texts = [start, *re.findall(r"(?:elapse|#\d+): \w+ (\S+ \S+)", printed)]
    times = list(map(datetime.fromisoformat, texts))
    cron = check_cron(cron_of(event)[0])
    assert len(times) == 16
    assert [next_local(cron, "", time) for time in times[:-1]] == times[1:]


@pytest.mark.parametrize("event", ["Fri *-*-13", "2030-01-01", "*-*~3", "25:00", "often", "*:0/0"])
def test_an_event_that_cron_lacks_makes_a_draft(event: str) -> None:
    made = read_timer(f"[Timer]\nOnCalendar={event}\n[Service]\nExecStart=a".encode())
    assert (made.specs, event in made.drafts[0].problems[0]) == ([], True)


def test_arguments_follow_the_rules_of_systemd() -> None:
    (spec,) = read_timer(rb"""
    [Timer]
    OnUnitActiveSec=1h
    [Service]
    Environment="A=x *"
    ExecStartPre=-false
    ExecStart=printf [%%s] $A ${A} a$A $$A > * --b="c d" 'e\tf' "" \;
    ExecStart=false
    ExecStartPost=echo never
    """).specs
    done = subprocess.run(
        ["sh", "-c", spec["shell"]], env=spec["environment"], capture_output=True, check=False
    )
    assert (done.returncode, done.stdout) == (1, b"[x][*][x *][a$A][$A][>][*][--b=c d][e\tf][][;]")


def test_the_service_and_drop_ins_are_found_beside_the_timer(tmp_path: Path) -> None:
    (tmp_path / "b@.service").write_text("[Service]\nExecStart=old")
    (tmp_path / "b@.service.d").mkdir()
    (tmp_path / "b@.service.d/a.conf").write_text("[Service]\nExecStart=\nExecStart=new %i")
    timer = b"[Timer]\nOnUnitActiveSec=5\nOnCalendar=\nOnCalendar=daily\nUnit=b@c.service"
    (spec,) = read_timer(timer, file=tmp_path / "a.timer", timezone="Asia/Tokyo").specs
    assert (spec["name"], spec["shell"], spec["trigger"]["timezone"]) == (
        "a",
        "new c",
        "Asia/Tokyo",
    )


def test_two_timers_are_never_merged() -> None:
    with pytest.raises(Failure, match="more than one"):
        read_timer(b"[Timer]\nOnCalendar=daily\n[Service]\nExecStart=a\n" * 2)
