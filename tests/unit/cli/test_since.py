"""`--since` takes dates and times in your own time zone."""

from __future__ import annotations

import time

import pytest

from jobd.cli.base.since import SINCE
from tests.support.jobctl import InProcess
from tests.unit.http.facade import Facade


def test_a_date_selects_jobs(served: Facade, jobctl: InProcess) -> None:
    served.api("POST", "/jobs", {"name": "a", "type": "command", "cmd": "x"})
    assert jobctl("ps", "--since", "2001-01-01", "-o", "name", code=0).out
    assert not jobctl("ps", "--since", "2099-01-01", "-o", "name", code=0).out
    jobctl("ps", "--since", "yesterday", code=0)
    assert "2027-13-01" in jobctl("ps", "--since", "2027-13-01", code=64).err


def test_a_day_begins_at_local_midnight() -> None:
    typed = ("2027-01-01", "2027-01-01 09:30", "2027-01-01T00:00:00Z", "10m")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", "JST-9")
        time.tzset()
        sent = [SINCE(text) for text in typed]
    time.tzset()
    assert sent == ["2026-12-31T15:00:00+00:00", "2027-01-01T00:30:00+00:00", *typed[2:]]
