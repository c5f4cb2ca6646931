"""Reading and searching whole records gives the same results as going line by line."""

from __future__ import annotations

import asyncio
import tempfile
from contextlib import contextmanager
from itertools import batched
from pathlib import Path
from random import Random

import pytest
from hypothesis import strategies as st

from actors import limits
from actors.backends.logs import job_logs
from actors.backends.spool.spool import chunks_behind
from actors.core.disk.ports import LogPage
from actors.core.supervisor.log_record import (
    MARKS_LOSS,
    MISSING,
    PROGRESS,
    STDERR,
    STDOUT,
    LogRecord,
    encode_record,
    lines_of,
    seq_behind,
    sound_records,
)
from actors.runners.job_supervisor.log_writer import LogWriter
from jobd.api.jobs import log_items, log_search, shown_lines
from jobd.api.jobs.log_search import LineFilter, first_lines, last_lines
from tests.support.properties import examples, given

LINES = [b"a\n", b"bb\n", b"bb\nbb\nbb\n", b"c\r\n", b"b" * 40 + b"\n"]
ODDITIES = [
    *(b"\n", b"needle\n", b"NEE", b"dle\n", b"\r1%", b"needle\rx\n", b"\x1b[A", b"\n\r2%\x1b[A"),
    *(b"nee\x1b[1mdle\n", b"\x1b]0;\rneedle\n", b"\xff\xc3", b"\x84\n", b"Stra\xc3\x9fe\n"),
    b"hunter2\n",
]
TEXTS = ["needle", "needle", "a", "%", "ä", "STRASSE", "\x1b[1m", "***", "hunter2", ""]


class Log:
    """The chunks that a job supervisor has written, with some records lost or damaged."""

    def __init__(self, random, folder):
        self.random = random
        with tempfile.TemporaryDirectory(dir=folder) as name:
            self._write(LogWriter(name, line_bytes=32, masked=[b"hunter2"]))
            stored = b"".join(path.read_bytes() for path in chunks_behind(Path(name), 0))
        records = [record for record, _ in sound_records(stored)]
        self.end_seq = seq_behind(records[-1])
        self.has_blank_line = any(line.data == b"\n" for line in lines_of(records))
        losses = random.choice([0, 0.05])
        encoded = [self._encoded(each, losses) for each in records if random.random() >= losses]
        self.chunks = list(map(b"".join, batched(encoded, random.randint(1, 30), strict=False)))

    def _write(self, writer):
        random, now_ms = self.random, 0
        parts = LINES * 2 + random.sample(ODDITIES, random.randint(1, len(ODDITIES)))
        for _ in range(random.randint(1, 40)):
            now_ms += random.random() < 0.3
            data = b"".join(random.choices(parts, k=random.randint(1, 4)))
            stream, flags = random.choice([(STDOUT, 0)] * 6 + [(STDERR, 0), (STDERR, PROGRESS)])
            writer.feed(stream, data, now_ms, flags)
            if random.random() < 0.3:
                writer.flush(now_ms)
            if random.random() < 0.03:
                writer.note("lines are missing", now_ms, MISSING)
        writer.close(now_ms)

    def _encoded(self, record, losses):
        encoded = bytearray(encode_record(record))
        if self.random.random() < losses:
            encoded[self.random.choice([8, -1])] ^= 0x04  # its sequence number, or its text
        return bytes(encoded)

    def page(self, seq, limit, stream=None):
        seq = job_logs._counted(seq, self.end_seq)
        return job_logs._page(self.chunks, seq, limit, stream, self.end_seq)

    def plain_page(self, seq, limit, stream=None):
        lines, gaps, seq = [], [], job_logs._counted(seq, self.end_seq)
        for line in lines_of(record for each in self.chunks for record, _ in sound_records(each)):
            if line.seq < seq:
                continue
            if line.seq > seq:
                gaps.append((seq, line.seq))
            if stream in (None, line.stream):
                size = sum(len(each.data) for each in lines)
                if len(lines) == limit or size >= limits.LOG_PAGE_BYTES:
                    return LogPage(lines, line.seq, False, gaps)
                lines.append(line)
            elif line.flags & MARKS_LOSS:
                gaps.append((line.seq, line.seq + 1))
            seq = line.seq + 1
        gaps += [(seq, self.end_seq)] if seq < self.end_seq else []
        return LogPage(lines, max(seq, self.end_seq), True, gaps)

    async def read(self, seq, limit):
        return self.page(seq, limit)

    async def plain_read(self, seq, limit):
        return self.plain_page(seq, limit)


class PlainFilter(LineFilter):
    def rejects_all(self, record):
        return False


def plain_items(lines):
    items = []
    for line in lines:
        last = items[-1] if items else None
        follows = last and last[1:4] == line[1:4] and seq_behind(last) == line.seq
        if follows and not line.flags and len(last.data + line.data) <= log_items.PACKED_BYTES:
            items[-1] = last._replace(data=last.data + line.data)
        else:
            items.append(line)
    return items


@contextmanager
def small_limits(random):
    with pytest.MonkeyPatch.context() as patch:
        page_bytes, page_lines = random.choice([20, 60, 10_000]), random.choice([3, 10, 50])
        patch.setattr(job_logs, "LOG_PAGE_BYTES", page_bytes)
        patch.setattr(limits, "LOG_PAGE_BYTES", page_bytes)
        patch.setattr(limits, "LOG_SEARCH_LINES", page_lines * random.choice([4, 100]))
        patch.setattr(log_search, "PAGE_LINES", page_lines)
        patch.setattr(log_items, "PACKED_BYTES", random.choice([8, 20, 10_000]))
        yield


@examples(40)
@given(seed=st.integers())
def test_pages_and_their_items(memory_folder, seed):
    log = Log(random := Random(seed), memory_folder)
    with small_limits(random):
        for _ in range(10):
            stream = random.choice([None, STDOUT])
            asked = random.randint(-3, log.end_seq), random.randint(1, 30), stream
            page, plain = log.page(*asked), log.plain_page(*asked)
            assert page._replace(records=page.lines()) == plain
            items = plain_items(plain.records)
            assert list(log_items.packed(page.records)) == items
            assert list(log_items.packed(plain.records)) == items  # from a node of 0.9.0


@pytest.mark.slow
@given(seed=st.integers())
def test_searches(memory_folder, seed):
    log = Log(random := Random(seed), memory_folder)

    async def compare():
        asked = random.choice(TEXTS), random.choice([None, None, STDERR])
        wanted, plain = LineFilter(*asked), PlainFilter(*asked)
        start, count = random.randint(0, log.end_seq), random.choice([1, 3, 100])
        forwards = await first_lines(log.read, wanted, start // 2, count)
        assert forwards == await first_lines(log.plain_read, plain, start // 2, count)
        before = random.choice([None, start])
        page, older = await last_lines(log.read, wanted, before, count)
        plain_page, plain_older = await last_lines(log.plain_read, plain, before, count)
        if older == plain_older:
            assert page == plain_page
            return
        # A drawn blank line waits for earlier text, and so can move the end of a request.
        assert log.has_blank_line
        common = max(older, plain_older)
        assert [line for line in page.records if line.seq >= common] == [
            line for line in plain_page.records if line.seq >= common
        ]

    async def compare_several():
        for _ in range(5):
            await compare()

    with small_limits(random):
        asyncio.run(compare_several())


@pytest.mark.parametrize("is_backwards", [False, True])
def test_a_search_draws_only_a_few_lines_of_each_page(monkeypatch, is_backwards):
    lines = [b"needle\n" if seq == 2_345 else b"\x1b[1mhay\x1b[0m\r\n" for seq in range(6_000)]
    chunk = b"".join(
        encode_record(LogRecord(seq, seq // 100, STDOUT, 0, line)) for seq, line in enumerate(lines)
    )
    drawn, sizes, add = [], [], shown_lines.ShownLines._add
    monkeypatch.setattr(shown_lines.ShownLines, "_add", lambda *it: drawn.append(add(*it)))

    async def read(seq, limit):
        page = job_logs._page([chunk], job_logs._counted(seq, 6_000), limit, None, 6_000)
        sizes.append(len(page.records))
        return page

    if is_backwards:
        page, _ = asyncio.run(last_lines(read, LineFilter("needle"), None, 10))
    else:
        page = asyncio.run(first_lines(read, LineFilter("needle"), 0, 10))
    assert [line.seq for line in page.records] == [2_345]
    assert len(drawn) <= 5
    assert max(sizes) <= 21  # the records of each millisecond are joined
