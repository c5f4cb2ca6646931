"""What an overview is made of: summaries of jobs, the load over time, commands in lists."""

from __future__ import annotations

from typing import Any

import pytest

from actors.core.job import Ending
from actors.core.scheduling.load import CardLoad, Load
from actors.history import load_series
from jobd.api.overview.series import series_of
from tests.integration.node_process import until
from tests.unit.http.facade import Facade, facade
from tests.unit.http.jobs import submit


@pytest.mark.slow
def test_jobs_are_counted_by_group_and_by_time(served: Facade) -> None:
    for seconds in range(1, 31):
        attempt = served.do(served.node.start, submit(served, name="a"))
        served.node.clock.time_ms += seconds * 1000
        served.do(served.node.end, attempt, Ending("succeeded", "exit", exit_code=0))
    served.node.clock.time_ms += 3_600_000
    served.do(served.node.run, submit(served, name="a"), code=1)
    submit(served, name="b")
    summary = served.api("GET", "/jobs/summary?since=1d&step=1h").json
    assert (summary["total"], summary["more"], summary["partial"]) == (32, False, False)
    assert summary["steps"] == [
        {"at": "2027-01-15T08:00:00.000Z", "states": {"succeeded": 30}},
        {"at": "2027-01-15T09:00:00.000Z", "states": {"failed": 1, "pending": 1}},
    ]
    b, a = summary["groups"]
    assert (b["key"], b["last"], b["p50_ms"]) == ("b", [], None)
    assert [each["state"] for each in a["last"]] == ["failed"] + ["succeeded"] * 23
    assert (a["total"], a["p50_ms"], a["p95_ms"]) == (31, 19_000, 29_000)
    by_node = served.api("GET", "/jobs/summary?by=node&since=1m").json["groups"]
    assert [(group["key"], group["total"]) for group in by_node] == [("", 1), ("n1", 1)]
    served.node.past.is_down = True
    first = served.api("GET", "/jobs/summary?by=state&limit=1").json
    assert (first["total"], len(first["groups"]), first["more"], first["partial"]) == (
        32,
        1,
        True,
        True,
    )
    for wrong in ("step=1h", "step=0s&since=1h", "step=1s&since=1d", "by=type"):
        assert served.api("GET", f"/jobs/summary?{wrong}").status == 400


def test_a_day_of_samples_keeps_its_peaks() -> None:
    samples = [(i * 10_000, Load(4, 0, 0, ())) for i in range(8_640)]
    samples[1] = (10_000, Load(4, 3, 7, (CardLoad("n", "gpu", 8, 5, 1),)))
    series = series_of(samples)
    assert 600 < len(series.times) <= 720
    assert (series.slots_used[:2], series.queued[:2]) == ([3, 0], [7, 0])
    (gpu,) = series.gpus
    assert (gpu.reserved_bytes[:2], gpu.foreign_bytes[:2]) == ([5, None], [1, None])


@pytest.mark.slow
def test_the_load_is_sampled(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(load_series, "SAMPLE_S", 1)
    with facade() as one:

        def has_three_points() -> bool:
            one.node.clock.time_ms += 10_000
            return len(one.api("GET", "/series").json["times"]) >= 3

        until(has_three_points)
        assert one.api("GET", "/series?since=1s").json["slots_total"] == [2]


@pytest.mark.parametrize(
    ("spec", "command"),
    [
        ({"type": "command", "cmd": "ls", "args": ["a b"]}, "ls 'a b'"),
        ({"type": "command", "shell": "a\n  " * 500}, "a " * 60),
        ({"type": "container", "image": "alpine", "command": ["id"]}, "alpine id"),
        ({"type": "js", "code": "1 + 1"}, "1 + 1"),
    ],
)
def test_a_list_shows_the_start_of_the_command(served: Facade, spec: Any, command: str) -> None:
    served.api("POST", "/jobs", {"name": "j"} | spec)
    assert served.api("GET", "/jobs").json["items"][0]["command"] == command
