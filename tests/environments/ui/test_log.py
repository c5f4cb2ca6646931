"""Searching and downloading a job's log."""

from __future__ import annotations

import os
import re
import sys

from playwright.sync_api import expect

from actors.core.supervisor.log_record import STDERR, STDOUT, LogRecord

JOB = {"name": "import", "type": "command", "cmd": "true"}
PROGRESS_BAR = """
import itertools, time
for step in itertools.count():
    print(f"\\rstep {step}", end="")
    time.sleep(0.02)
"""
COLOURED = (
    b"\x1b[31mERROR\x1b[0m order 7, see \x1b]8;;https://example.com\x1b\\the docs\x1b]8;;\x1b\\\n"
)


def test_a_log_is_searched_as_it_is_shown(memory_tab):
    tab, served = memory_tab, memory_tab.node
    job = served.call("POST", "/jobs", JOB)["id"]
    attempt = served.do(served.node.start, job)
    served.do(served.node.write_log, attempt, b"starting\n" + COLOURED)
    tab.log_in(f"/jobs?q={job[-6:]}")
    tab.link("import").click()
    log = tab.main.get_by_role("log")
    tab.main.get_by_label("Search the log").fill("error order")
    expect(log).to_have_text("2ERROR order 7, see the docs")
    expect(log.locator("mark")).to_have_text(["ERROR", " order"])
    served.do(served.node.write_log, attempt, b"waiting\n" + COLOURED)
    tab.sees("2 matching lines")

    tab.link("2").click()
    expect(log).to_contain_text("starting")
    tab.page.go_back()
    tab.sees("2 matching lines")
    tab.main.get_by_label("Timestamps").click()
    tab.page.get_by_label("Times", exact=True).select_option("UTC times")
    expect(log.locator("time")).to_have_text([re.compile(r"\d\d:\d\d:\d\d UTC")] * 2)


def test_a_download_has_the_whole_log_as_it_was_written(memory_tab):
    tab, served = memory_tab, memory_tab.node
    job = served.call("POST", "/jobs", JOB)["id"]
    attempt = served.do(served.node.start, job)
    out = b"".join(b"line %d\n" % number for number in range(12_000)) + COLOURED
    served.do(served.node.write_log, attempt, out)
    served.do(served.node.write_log, attempt, b"not UTF-8: \xff\n", STDERR)
    served.node.logs.records[attempt].append(LogRecord(20_000, 0, STDOUT, 0, b"the end\n"))
    tab.log_in(f"/job?id={job}&q=error")
    saved = tab.download(tab.button("Download"))
    assert saved.suggested_filename == f"import-{job[-6:]}-attempt1.log"
    gap = b"[JobD: lines 12003 to 20000 are no longer stored]\n"
    assert saved.path().read_bytes() == out + b"not UTF-8: \xff\n" + gap + b"the end\n"


def test_an_expired_log_is_explained(memory_tab):
    tab, served = memory_tab, memory_tab.node
    served.call("POST", "/cluster/retention", {"logs": "1h"})
    job = served.call("POST", "/jobs", JOB)["id"]
    served.do(served.node.run, job, out=b"error\n")
    served.node.clock.time_ms += 2 * 3_600_000
    served.node.logs.delete(job)
    tab.log_in(f"/job?id={job}&q=error")
    expect(tab.main).to_contain_text("older than the retention period")
    expect(tab.button("Download")).to_have_count(0)


def test_a_progress_bar_that_never_pauses_is_shown_while_its_job_runs(tab):
    job = tab.node.submit(cmd=sys.executable, args=["-uc", PROGRESS_BAR])
    tab.log_in(f"/job?id={job}")
    line = tab.main.get_by_role("log").locator(".line > span")
    expect(line).to_have_text([re.compile(r"^step \d+$")])
    for _ in range(15):  # on a busy machine, the job does pause now and then
        expect(line).not_to_have_text(line.inner_text())
    expect(line).to_have_count(1)
    tab.node.call("POST", f"/jobs/{job}/cancel", {})


def test_pieces_and_nested_bars_arrive_as_whole_lines(tab, tmp_path):
    os.mkfifo(pipe := tmp_path / "pipe")
    job = tab.node.submit(shell=f"printf 'loading... '; cat 0<>{pipe}")
    tab.log_in(f"/job?id={job}&q=loading...+failed")
    tab.sees("0 matching lines")
    pipe.write_text("failed\n")
    tab.sees("1 matching line")

    tab.page.goto(f"/job?id={job}")
    tab.settle()
    log = tab.main.get_by_role("log")
    pipe.write_text("\repoch 1")
    for batch in range(3):
        pipe.write_text(f"\n\rbatch {batch}\x1b[A")
        expect(log).to_contain_text(f"batch {batch}")
    expect(log.locator(".line > span")).to_have_text(["loading... failed", "epoch 1", "batch 2"])
    expect(log.locator(".line > a")).to_have_text(["1", "2", "3"])
    tab.main.get_by_label("Search the log").fill("batch")
    expect(log).to_have_text("3batch 2")
    tab.node.call("POST", f"/jobs/{job}/cancel", {})


def test_only_web_addresses_become_links(memory_tab):
    tab, served = memory_tab, memory_tab.node
    job = served.call("POST", "/jobs", JOB)["id"]
    served.do(served.node.run, job, out=b"See http://example.org/a?b=1. Or javascript:alert(1)\n")
    tab.log_in(f"/job?id={job}")
    expect(tab.main.locator(".line > span a")).to_have_attribute("href", "http://example.org/a?b=1")


def test_the_numbers_of_a_long_log_skip_its_redraws(tab, tmp_path):
    os.mkfifo(pipe := tmp_path / "pipe")
    bars = r"for n in $(seq 50); do printf '\n\rbatch\033[A'; done"
    job = tab.node.submit(shell=f"{bars}; seq -f '\rline %g.' 1600; cat 0<>{pipe}")
    tab.log_in(f"/job?id={job}")
    lines = tab.main.get_by_role("log").locator(".line")
    expect(lines.last).to_have_text("1600line 1600.")
    pipe.write_text("live\n")
    expect(lines.last).to_have_text("1601live")
    tab.main.get_by_label("Search the log").fill("line 555.")
    expect(lines).to_have_text(["555line 555."])
    tab.link("555").click()
    expect(lines.last).to_have_text("1054line 1054.")
    tab.node.call("POST", f"/jobs/{job}/cancel", {})
