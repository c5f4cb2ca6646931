"""Logs with `tail`, `before` and `q`."""

from __future__ import annotations

import asyncio
import re
from typing import Any

import pytest
from hypothesis import strategies as st

from actors import limits
from actors.core.disk.ports import LogPage
from actors.core.metrics.line_index import LineIndex
from actors.core.metrics.summary import LogSummary
from actors.core.supervisor.log_record import PARTIAL, STDERR, STDOUT, LogRecord
from jobd.api.jobs import log_search
from jobd.api.jobs.line_numbers import line_numbers
from jobd.api.jobs.log_search import LineFilter
from jobd.api.jobs.shown_lines import ShownLines
from tests.support.properties import given
from tests.unit.http.facade import Facade
from tests.unit.http.jobs import submit
from tests.unit.memory.files import MemoryJobLogs
from tests.unit.metrics.captured import CAPTURED


def test_tail_before_and_search(served: Facade) -> None:
    job_id, silent = submit(served), submit(served)
    served.do(served.node.run, job_id, out="a\nÄrger 1\nb\närger 2\n".encode(), err=b"c\n")
    served.do(served.node.run, silent)

    def read(query: str, job: str = job_id) -> tuple[Any, ...]:
        page = served.api("GET", f"/jobs/{job}/logs?{query}").json
        text = "".join(item["text"] for item in page["items"])
        return text, page["next_before"], page["next_from"], page["end"]

    assert read("tail=2") == ("ärger 2\nc\n", 3, 5, True)
    assert read("tail=1&stream=stdout") == ("ärger 2\n", 3, 5, True)
    assert read("before=3") == ("a\nÄrger 1\nb\n", None, 3, False)
    assert read("q=%C3%A4RGER") == ("Ärger 1\närger 2\n", None, 5, True)
    assert read("q=rger&limit=1") == ("Ärger 1\n", None, 3, False)
    assert read("q=rger&tail=1&before=99") == ("ärger 2\n", 2, 5, True)
    assert read("tail=5", silent) == ("", None, 0, True)
    assert served.api("GET", f"/jobs/{job_id}/logs?tail=1&from=2").status == 400


@pytest.mark.parametrize(
    ("line", "text", "is_found"),
    [
        (b"\x1b[1;31mERROR\x1b[0m order 7", "error order", True),
        (b"\x1b[38;5;196mERROR\x1b(B\x1b[m order 7", "error order", True),
        (b"see \x1b]8;;https://example.com\x1b\\the docs\x1b]8;;\x07.", "see the docs.", True),
        (b"\x1b[31mERROR\x1b[0m", "31m", False),
        (b"\x1b[31mERROR\x1b[0m", "\x1b[31m", True),
        (b"cut off \x1b[", "cut off", True),
    ],
)
def test_a_search_ignores_escape_sequences(line, text, is_found):
    assert LineFilter(text).accepts(LogRecord(0, 0, STDOUT, 0, line)) == is_found


LINES = st.tuples(st.sampled_from([0, 0, 0, 1, 10**9]), st.sampled_from([b"a\n", b"b\n", b"a" * 9]))


@pytest.mark.slow
@given(st.lists(LINES, min_size=1, max_size=30), st.integers(1, 8), st.sampled_from(["", "a", "z"]))
def test_pages_give_each_match_and_gap_once(
    lines: list[tuple[int, bytes]], count: int, text: str
) -> None:
    logs = MemoryJobLogs()
    for dropped, data in lines:
        logs.records["x"].append(LogRecord(logs.next_seq("x") + dropped, 0, STDOUT, 0, data))
    logs.archive("x", 0)
    whole, wanted = logs.read("x"), LineFilter(text)

    async def read(seq: int, limit: int) -> LogPage:
        return logs.read("x", seq, limit)

    async def both_ways() -> tuple[list[LogPage], list[LogPage]]:
        forwards = [await log_search.first_lines(read, wanted, 0, count)]
        while not forwards[-1].end:
            forwards.append(
                await log_search.first_lines(read, wanted, forwards[-1].next_seq, count)
            )
        backwards, before = [], None
        while before != 0:
            page, before = await log_search.last_lines(read, wanted, before, count)
            backwards.append(page)
        return forwards, backwards[::-1]

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(log_search, "PAGE_LINES", 4)
        patch.setattr(limits, "LOG_SEARCH_LINES", 12)
        patch.setattr(limits, "LOG_PAGE_BYTES", 12)
        ways = asyncio.run(both_ways())
    for pages in ways:
        found = [line for page in pages for line in page.records]
        assert found == [line for line in whole.records if text.encode() in line.data]
        assert [gap for page in pages for gap in page.gaps] == whole.gaps
        assert all(len(page.records) <= count for page in pages)


def test_a_line_that_was_written_in_pieces_is_found_whole(served):
    job_id = submit(served)
    attempt = served.do(served.node.start, job_id)
    served.do(served.node.write_log, attempt, b"loading model... ", STDOUT, PARTIAL)
    served.do(served.node.write_log, attempt, b"warning\n", STDERR)
    served.do(served.node.write_log, attempt, b"failed\r\n")
    for query in ("tail=1", "q=model...+failed", "q=model...+failed&tail=9", "q=model&from=2"):
        items = served.api("GET", f"/jobs/{job_id}/logs?{query}").json["items"]
        assert [item["text"] for item in items] == ["loading model... failed\r\n"], query


def tail_of(pieces, count, before=None):
    """Return the last lines of these pieces, and the cursor for the earlier lines."""
    logs, summary = MemoryJobLogs(), LogSummary()
    for seq, data in enumerate(pieces):
        logs.records["x"].append(LogRecord(seq, 0, STDOUT, PARTIAL * (data[-1:] != b"\n"), data))
        summary.feed(logs.records["x"][-1])

    async def read(seq, limit):
        return logs.read("x", seq, limit)

    async def recent():
        return summary.recent

    page, older = asyncio.run(log_search.last_lines(read, LineFilter(), before, count, recent))
    return [line.data for line in page.records], older


@pytest.mark.parametrize("cut", [rb"(?<=\n)", rb"(?<=\n)|(?=\r)"])
@pytest.mark.parametrize(
    ("program", "start"), [("tqdm 4.70", b"epochs: 100%"), ("Transformers 5.27", b"100%")]
)
def test_nested_bars_leave_one_line(program, start, cut):
    pieces = filter(None, re.split(cut, CAPTURED[program]["stderr"].encode()))
    (first, bar), _ = tail_of([b"first\n", *pieces], 100)
    assert first == b"first\n"
    assert bar.startswith(start) and bar.count(b"%") == 1


def test_the_summary_bridges_more_redraws_than_a_request_reads(monkeypatch):
    monkeypatch.setattr(log_search, "PAGE_LINES", 10)
    monkeypatch.setattr(limits, "LOG_SEARCH_LINES", 30)
    bar = [b"\r%d" % n for n in range(500)]
    assert tail_of([b"a\n", *bar, b"\n", *bar], 9) == ([b"a\n", b"499\n", b"499"], 0)


@pytest.mark.slow
@given(st.lists(st.sampled_from([b"a", b"b\n", b"\n", b"\rc"]), min_size=1), st.integers(1, 4))
def test_paging_backwards_gives_each_shown_line_once(pieces, count):
    lines, before = [], None
    while before != 0:
        page, before = tail_of(pieces, count, before)
        lines[:0] = page
    assert lines == re.sub(rb".*\r", b"", b"".join(pieces)).splitlines(keepends=True)


@pytest.mark.slow
@pytest.mark.limits(METRIC_POINTS=4)
@pytest.mark.parametrize("keeps_redraws", [True, False])
@pytest.mark.parametrize("redraw", [[], [b"\r1%"], [b"\n", b"\r1%\x1b[A"]])
def test_line_numbers_skip_redraws_anywhere_in_a_log(redraw, keeps_redraws):
    logs, index = MemoryJobLogs(), LineIndex()
    for number in range(1, 701):
        for data in (*redraw * (number % 5), b"\r%d\n" % number):
            record = LogRecord(index.end.seq, 0, STDOUT, PARTIAL * (data[-1:] != b"\n"), data)
            index.add(record)
            if keeps_redraws or data not in redraw:
                logs.records["x"].append(record)
    assert len(index.marks) <= limits.METRIC_POINTS

    async def read(seq, limit):
        return logs.read("x", seq, limit)

    lines = [each for each in logs.records["x"] if each.data not in redraw]
    for some, are_adjacent in ((lines[::7], False), (lines[333:], True)):
        found = line_numbers(read, [*index.marks, index.end], some, are_adjacent=are_adjacent)
        assert asyncio.run(found) == {line.seq: int(line.data) for line in some}


@pytest.mark.limits(LOG_PAGE_BYTES=1000)
@pytest.mark.parametrize(("count", "most_reads"), [(6, 12), (1000, 40)])
def test_a_tail_reads_only_the_end_of_a_log_with_large_pieces(count, most_reads):
    records, reads = [], []
    for seq in range(0, 2000, 2):
        records.append(LogRecord(seq, 0, STDERR, PARTIAL, b"\r1%" * 80))
        records.append(LogRecord(seq + 1, 0, STDOUT, 0, b"%d\n" % seq))

    async def read(seq, limit):
        reads.append(seq)
        page = records[seq:][: min(limit, 10)]
        return LogPage(page, page[-1].seq + 1, False, [])

    page, older = asyncio.run(log_search.last_lines(read, LineFilter(), None, count))
    assert [each for each in page.records if each.stream == STDOUT] == records[older | 1 :: 2]
    assert len(page.records) >= 6 and len(reads) <= most_reads


def test_a_bar_stays_one_line_across_its_dropped_redraws():
    first, last = (LogRecord(seq, 0, STDERR, PARTIAL, b"\r%d%%" % seq) for seq in (0, 9))
    screen = ShownLines(100)
    lines = [*screen.add([first, last], [(1, 9)]), *screen.flush()]
    assert [line.data for line in lines] == [b"9%"]
