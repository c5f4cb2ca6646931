"""A command that changes something names it by its short id, but only on a terminal."""

from __future__ import annotations

import re

import pytest

from actors.model.ids import ID_RE
from jobd.cli.base.status_line import ERASE
from tests.integration.node_process import running, until
from tests.integration.screens.pseudo_terminal import on_terminal
from tests.integration.screens.rules import check_screen, rows_of
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.sampled


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running(tmp_path_factory.mktemp("changes") / "data", "--slots=1") as started:
        yield started


def said(node, line):
    """Return the rows of both streams, which must fit and have no full id."""
    text = on_terminal(node, line).both
    rows = [row.rpartition(ERASE)[2] for row in text.split("\n")]  # without the status lines
    rows = rows_of("\n".join(rows))
    check_screen(rows, 80)
    assert not any(map(ID_RE.search, rows)), rows
    return rows


def test_changes_to_a_job(node):
    blocker = said(node, "run -d sleep 600")[0]  # it takes the only slot
    on_terminal(node, f"wait --until running {blocker}")
    job, submitted = said(node, "run -d true")
    assert submitted.endswith(f"`jobctl logs -f {job}`")
    steering = ("hold", "release", "next", "update --priority 3", "cancel")
    for verb in (*steering, "keep", "delete --even-if-kept"):
        assert re.match(rf"✓ \w+ the job {job}\b", said(node, f"job {verb} {job}")[-1])
    assert re.match(rf"✓ .*job {blocker}\b", said(node, f"cancel {blocker}")[0])


def test_a_pipe_gets_full_ids(node):
    jobctl = Jobctl(node.data)
    job = jobctl("run", "-d", "--delay", "1h", "true", code=0).text.strip()
    assert ID_RE.fullmatch(job)
    assert jobctl("cancel", job, code=0).err == f"job/{job} cancelled\n"


def test_an_ambiguous_name_lists_its_jobs(node):
    jobs = {said(node, "job create twin --delay 1h true")[0] for _ in range(2)}
    titles, *rows = rows_of(on_terminal(node, "cancel twin", code=None).err)[:3]
    check_screen([titles, *rows], 80)
    assert {row.split()[0] for row in rows} == jobs


def test_changes_to_a_run(node):
    node.call("PUT", "/pipelines/deploy", {"name": "deploy", "jobs": {"ask": {"gate": {}}}})
    run = said(node, "start deploy")[0]
    until(lambda: node.call("GET", "/runs")["items"][0]["gates"])
    assert said(node, "runs approve deploy --reject") == [f"✓ Rejected ask in the run {run}."]
    on_terminal(node, f"wait {run}", code=None)
    rerun, *_, submitted = said(node, "retry deploy --latest")
    assert submitted.startswith(f"✓ Submitted the run, repeating {run}.")
    assert re.match(rf"✓ .*run {rerun}\b", said(node, "cancel deploy")[0])
    on_terminal(node, f"wait {rerun}", code=None)
    assert said(node, f"runs delete {rerun}") == [f"✓ Deleted the run {rerun}."]


@pytest.mark.parametrize(
    ("command", "results"), [("true", []), ("'echo 0 >$JOBD_OUTPUT'", ["collect: 0"])]
)
def test_a_broadcast_ends_once_and_collects_only_outputs(node, command, results):
    text = on_terminal(node, f"broadcast run --wait {command}").both
    rows = rows_of(text.rpartition("\x1b[?1049l")[2])  # after the alternate screen
    assert len([row for row in rows if "succeeded" in row]) == 1, rows
    assert [row for row in rows if "collect" in row] == results


def test_changes_to_a_broadcast(node):
    broadcast = said(node, "broadcast run -- sleep 60")[0]
    assert said(node, f"cancel {broadcast}") == [f"✓ Cancelled the broadcast {broadcast}."]


@pytest.mark.parametrize("retry", ["retry", "job retry", "schedule retry"])
def test_a_retry_by_name_begins_with_its_start_line(node, retry):
    name = retry.replace(" ", "-")
    on_terminal(node, f"job create {name} --cron '0 0 29 2 *' -- true")
    job = said(node, f"start {name}")[0]
    said(node, f"wait {job}")
    start, _ = said(node, f"{retry} {name} --follow")
    assert start.startswith(f"Running {name} ") and start.endswith(f", repeating {job}")


def test_a_backfill_has_a_screen(node):
    on_terminal(node, "job create daily --cron '0 0 * * *' --gpu 1 -- true")
    started = on_terminal(node, "schedule backfill daily --from 2026-01-01 --to 2026-01-09")
    rows = rows_of(on_terminal(node, f"get {started.text}").text)
    check_screen(rows, 80)
    assert rows[0] == "● daily has a backfill"
