"""On a terminal, `ps` begins with the unfinished jobs, and folds a definition's successes."""

from __future__ import annotations

import json
from unittest.mock import patch

import click
import pytest

from actors import limits
from actors.core.job.task_set import advance as advance_tasks
from actors.model.ids import short_id
from tests.unit.cli.saved_jobs import beat, failed, jobs, named_job, run_etl, save, succeed, warned
from tests.unit.http.jobs import forget, make_members, submit
from tests.unit.pipelines.over_http import advance

pytestmark = pytest.mark.slow


def on_terminal():
    return patch("jobd.cli.base.stdio._Outlet.isatty", lambda _: True)


@pytest.fixture
def ps(jobctl, monkeypatch):
    """Return the rows below the titles, with single spaces and without their ids."""
    monkeypatch.setattr(limits, "CLOSED_HOURS_KEEP_S", 10**10)  # as if the cluster were new
    monkeypatch.setenv("NO_COLOR", "1")
    monkeypatch.setenv("LANG", "C.UTF-8")
    monkeypatch.setenv("COLUMNS", "120")
    monkeypatch.setenv("LINES", "60")

    def rows(*flags):
        with on_terminal():
            ran = jobctl("ps", *flags, code=0)
        lines = [line.split() for line in ran.both.splitlines()[1:]]
        return [" ".join(words if {"more", "more,"} & set(words) else words[1:]) for words in lines]

    return rows


def begin(rows, *starts):
    assert len(rows) == len(starts) and all(map(str.startswith, rows, starts)), rows


@pytest.fixture
def flooded(served):
    served.do(served.node.start, named_job(served, "train"))
    failed(served, named_job(served, "import"))
    for _ in range(2):
        succeed(served, named_job(served, "by-hand"))
    return beat(served, 6)


def test_a_heartbeat_hides_no_other_job(flooded, ps):
    others = ("by-hand ✓ succeeded n1", "by-hand ✓ succeeded n1", "import ✗ failed")
    begin(ps("--limit", 5), "train ● running", "heartbeat ✓ succeeded ×6", *others)
    begin(ps("--limit", 2), "train ● running", "heartbeat ✓ succeeded ×6", "3 more")


def test_pipes_and_formats_keep_every_job_and_the_cursor(flooded, jobctl):
    newest = flooded[:-3:-1]
    piped = jobctl("ps", "--limit", 2)
    with on_terminal():
        wide, data = (jobctl("ps", "--limit", 2, "-o", form) for form in ("wide", "json"))
    for ran in (piped, wide):
        assert [row.split()[0] for row in ran.text.splitlines()[1:]] == newest
        assert "continue with --cursor" in ran.err
    assert [each["id"] for each in json.loads(data.out)["items"]] == newest


def test_a_name_or_a_state_lists_single_jobs_and_other_filters_fold(flooded, ps):
    single = "heartbeat ✓ succeeded n1"
    for flags in (("--name", "heartbeat"), ("-q", "heart")):
        begin(ps(*flags, "--limit", 2), single, single, "4 more")
    begin(ps("--state", "succeeded", "--limit", 1), single, "7 more")
    begin(ps("--state", "failed"), "import ✗ failed")
    begin(ps("--label", "team=ops"), "heartbeat ✓ succeeded ×6")


@pytest.mark.limits(OVERVIEW_JOBS=3)
def test_more_successes_than_are_read_hide_no_failure(flooded, ps):
    rows = ("train ● running", "heartbeat ✓ succeeded ×3", "import ✗ failed")
    begin(ps(), *rows, "5 more")
    begin(ps("--type", "command"), *rows, "At least 1 more")


def test_a_long_queue_hides_neither_a_running_job_nor_a_failure(served, ps):
    served.do(served.node.start, named_job(served, "train"))
    failed(served, named_job(served, "import"))
    for _ in range(9):
        named_job(served, "queued")
    queued = ["queued ○ pending"] * 3
    begin(ps("--limit", 5), "train", *queued, "import", "6 more, 6 of them unfinished")


def test_a_success_with_a_warning_is_marked(served, ps, jobctl):
    warned(served, submit(served, name="quiet", ignore=["other"]))
    begin(ps(), "quiet ✓ succeeded")
    job_id = warned(served, named_job(served, "train"))
    for flags in ((), ("--state", "succeeded")):
        *rows, last = ps(*flags)
        begin(rows, "train ! succeeded", "quiet ✓ succeeded")
        assert "the disk was slow" in rows[0] and f"get {short_id(job_id)}`" in last
    assert "!" not in jobctl("ps").both and "slow" not in jobctl("ps").both
    forget(served, job_id, kept=True)
    assert ps()[0].startswith("train ! succeeded")


def test_a_fan_out_is_marked_for_the_warning_of_a_task(served, ps):
    make_members(served, job_id := submit(served, name="folds", tasks=2), 2)
    for task in range(2):
        warned(served, job_id, task)
    served.do(lambda: served.node.commit(advance_tasks(served.node.state, job_id, 0)))
    assert ps()[0].startswith("folds ! succeeded")


def test_later_successes_hide_no_warning(served, ps):
    save(served, name="heartbeat")
    for end in (warned, warned, succeed):
        served.api("POST", "/triggers/heartbeat/fire", {})
        end(served, jobs(served)[0]["id"])
    (row, last), newest = ps(), short_id(jobs(served)[1]["id"])
    assert row.startswith("heartbeat ! succeeded ×3")
    assert row.endswith(f"2 with warnings, most recently {newest}") and newest in last


def test_the_list_fits_the_window(served, ps, monkeypatch):
    for _ in range(14):
        named_job(served, "queued")
    monkeypatch.setenv("LINES", "15")
    assert len(ps()) == 13 and len(ps("--limit", 50)) == 14


def test_a_pipeline_has_one_row_for_its_successful_runs(served, ps, jobctl):
    first = run_etl(served)
    begin(ps(), "etl ✓ succeeded")
    assert "×" not in ps()[0]
    newest = run_etl(served)
    failing = run_etl(served, load=failed)
    begin(sorted(ps()), "etl ✓ succeeded ×2", "etl/extract ✓ succeeded", "etl/load ✗ failed")
    with on_terminal():
        assert f"{short_id(newest)}  etl " in jobctl("ps").text
    begin(sorted(ps("--run", first)), "etl/extract ✓ succeeded", "etl/load ✓ succeeded")
    begin(sorted(ps("--run", failing)), "etl/extract ✓ succeeded", "etl/load ✗ failed")


def test_the_steps_before_a_gate_are_no_success_of_their_pipeline(served, ps, jobctl):
    steps = ("etl/extract ✓ succeeded", "etl/load ✓ succeeded")
    run = run_etl(served, ok={"gate": {"timeout": "1h"}, "needs": ["load"]})
    begin(sorted(ps()), *steps)
    jobctl("runs", "approve", f"{run}/ok", "--reject", code=0)
    served.do(advance, served, run)
    assert served.api("GET", f"/runs/{run}").json["state"] == "failed"
    begin(sorted(ps()), *steps)


def test_a_pipeline_counts_its_runs_with_warnings(served, ps):
    run_etl(served, extract=warned, load=warned)
    run_etl(served)
    assert ps()[0].startswith("etl ! succeeded ×2") and "1 with warnings" in ps()[0]


def test_jobs_in_the_history_are_listed_or_missed_aloud(served, ps):
    old = failed(served, named_job(served, "import"))
    beat(served, 3)
    forget(served, old, kept=True)
    begin(ps("--limit", 2), "heartbeat ✓ succeeded ×3", "import ✗ failed")
    begin(ps("--limit", 1), "heartbeat ✓ succeeded ×3", "1 more")
    served.node.past.is_down = True
    assert "[history_unavailable]" in " ".join(ps())


def test_a_watch_shows_the_same_rows(flooded, ps, monkeypatch):
    def draw(screen, lines):
        click.echo("\n".join(lines))

    # The thread that listens for changes would end only with this process.
    monkeypatch.setattr("jobd.cli.base.watch.changes", lambda api, read, **_: [api.call(read)])
    monkeypatch.setattr("jobd.cli.base.watch.Screen.draw", draw)
    begin(ps("-w", "--limit", 2)[:3], "train", "heartbeat ✓ succeeded ×6", "3 more")
