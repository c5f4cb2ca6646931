"""Every list and detail suits a person at a terminal."""

from __future__ import annotations

import os
import signal
from pathlib import Path

import click
import pytest

from jobd.cli.__main__ import cli
from jobd.cli.base import screen_reads
from jobd.cli.base.session import Session
from jobd.discovery.choice import Given
from tests.integration.node_process import running, until
from tests.integration.screens.busy_node import MARKUP, busy_node
from tests.integration.screens.commands import (
    ACTIONS,
    DEV_STATUS,
    LIVE,
    MOST_USED,
    REPORTS,
    SCREENS,
    VERBATIM,
)
from tests.integration.screens.pseudo_terminal import live_on_terminal, on_terminal
from tests.integration.screens.rules import check_screen, check_width, rows_of
from tests.integration.screens.steady import steady_screens


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with busy_node(tmp_path_factory.mktemp("screens")) as started:
        yield started


@pytest.fixture(autouse=True)
def _patient_with_logs(monkeypatch):
    monkeypatch.setattr(screen_reads, "_LOG_WAIT_S", 60)


def lines_of(node, line, columns=80, **options):
    code = None if "doctor" in line else 0  # its findings depend on the machine
    return rows_of(on_terminal(node, line, columns, code=code, **options).text)


@pytest.mark.parametrize("columns", [80, 120])
@pytest.mark.parametrize("line", [*SCREENS, *REPORTS])
def test_a_screen_fits_and_shows_no_internals(node, line, columns, monkeypatch):
    monkeypatch.chdir(node.data.parent / "project")
    # A query's values, and the examples of a spec's keys, are shown as they are.
    check = check_width if line.startswith(("sql", "explain")) else check_screen
    check(lines_of(node, line, columns), columns)


@pytest.mark.parametrize("columns", [80, 120])
@pytest.mark.parametrize("line", LIVE)
def test_a_live_screen_fits_and_shows_no_internals(node, line, columns):
    check_screen(rows_of(live_on_terminal(node, line, columns, LIVE[line])), columns)


def test_a_query_aligns_wide_characters(node):
    query = """sql "select '訓練訓練' as name, 7 as number" """
    assert lines_of(node, query) == ["NAME      NUMBER", "訓練訓練       7"]


def commands_below(command, path=()):
    if not command.hidden and getattr(command, "invoke_without_command", True):
        yield path
    for name, child in getattr(command, "commands", {}).items():
        yield from commands_below(child, (*path, name))


def test_every_command_that_lists_or_shows_is_tried():
    known = [tuple(line.split()) for line in (*SCREENS, *REPORTS, *LIVE, DEV_STATUS, *VERBATIM)]
    for path in commands_below(cli):
        is_known = any(words[: len(path)] == path for words in known)
        assert is_known or path[-1] in ACTIONS, f"add {path} to commands.py"


def test_the_most_used_screens_match_their_golden_text(node):
    """`JOBD_GOLDEN=rewrite` writes the file again."""
    golden = Path(__file__).with_name("most_used.txt")
    text = click.unstyle("\n".join(steady_screens(node, MOST_USED)))
    if os.environ.get("JOBD_GOLDEN") == "rewrite":
        golden.write_text(text)
    assert text == golden.read_text()


@pytest.mark.parametrize("terminal", [{"LC_ALL": "C"}, {"encoding": "ascii"}])
def test_a_terminal_without_unicode_gets_ascii(node, terminal):
    for line in (*MOST_USED, "why run etl"):
        rows = lines_of(node, line, **terminal)
        check_width(rows, 80)
        for row in rows:
            assert row.isascii() and "\\u" not in row and "?" not in row


def test_no_color_removes_every_escape_sequence(node):
    assert "\x1b[31m✗ failed" in on_terminal(node, "ps").text
    for line in MOST_USED:
        assert "\x1b" not in on_terminal(node, line, NO_COLOR="1").both


def test_a_jobs_text_is_neither_markup_nor_control_codes(node):
    assert rf"  {MARKUP} \u001b]0;title\u0007" in lines_of(node, "get scrape")
    assert "\x1b]0;title\x07\x1b[2J" in on_terminal(node, "logs scrape").text


def test_wide_output_has_all_columns_and_full_ids(node):
    job = node.call("GET", "/jobs?limit=1")["items"][0]
    titles, row, *_ = lines_of(node, "ps -o wide")
    assert row.startswith(job["id"]) and {"NODE", "PRIORITY", "COMMAND"} <= set(titles.split())


@pytest.mark.parametrize("listing", ["ps", "runs list", "broadcast list"])
def test_get_takes_the_short_id_of_each_row(node, listing):
    for row in lines_of(node, listing, 120)[1:]:
        short_id, name, *_ = row.split()
        assert len(short_id) == 6
        assert lines_of(node, f"get {short_id}")[0].split()[1] == name


@pytest.mark.parametrize(
    ("create", "listing", "revoke"),
    [
        ("invite guest", "invite --list", "token revoke"),
        ("cluster token create", "cluster token list", "cluster token revoke"),
    ],
)
def test_a_credential_is_revoked_by_its_short_id(node, create, listing, revoke):
    def listed():
        return {row.split()[0] for row in lines_of(node, listing)}

    before = listed()
    on_terminal(node, create)
    (short_id,) = listed() - before
    on_terminal(node, f"{revoke} {short_id}")
    assert listed() == before


def test_a_detail_does_not_wait_for_the_log_of_a_sleeping_node(node, monkeypatch):
    monkeypatch.setattr(screen_reads, "_LOG_WAIT_S", 0.1)
    (job,) = node.call("GET", "/jobs?name=scrape")["items"]
    client = Session(Given(node.url, node.token)).client
    os.kill(node.pid, signal.SIGSTOP)
    try:
        assert "not responding" in screen_reads.last_lines(client, job)[0]
    finally:
        os.kill(node.pid, signal.SIGCONT)


def test_a_blank_node_says_so_and_its_next_steps_work(tmp_path):
    with running(tmp_path / "data") as blank:
        assert lines_of(blank, "status")[0] == "✓ Nothing needs attention"
        for line in SCREENS:
            if line.endswith("list"):
                rows = click.unstyle(on_terminal(blank, line).both).splitlines()
                assert not rows[-1].isupper(), f"{line} shows only its titles"

        def take_next_step(line):
            on_terminal(blank, lines_of(blank, line)[-1].partition("jobctl ")[2])

        take_next_step("ps")
        steps = {"ask": {"gate": {}}, "ship": {"type": "command", "cmd": "false", "needs": ["ask"]}}
        blank.call("PUT", "/pipelines/deploy", {"name": "deploy", "jobs": steps})
        token = on_terminal(blank, "token create ci --only pipeline/deploy").text.strip()
        run_id = on_terminal(blank, "pipeline trigger deploy", JOBD_TOKEN=token).text.strip()
        until(lambda: blank.call("GET", "/runs")["items"][0]["gates"])
        take_next_step("runs get deploy")
        on_terminal(blank, "runs wait deploy", code=1)
        # A narrow token may neither make all reads of a screen, nor search for a short id.
        for line in (f"get {run_id}/ship", f"runs get {run_id}"):
            assert lines_of(blank, line, JOBD_TOKEN=token)[-1].endswith(f"jobctl retry {run_id}")
        check_screen(lines_of(blank, "pipeline get deploy", JOBD_TOKEN=token), 80)
        take_next_step("status")
        take_next_step("get deploy/ship")
        assert len(blank.call("GET", "/runs")["items"]) == 2
