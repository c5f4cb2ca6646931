"""What jobs write is kept as it is, without loss, within its bounds, and can be followed."""

from __future__ import annotations

import hashlib
import sys
import time
from pathlib import Path

import pytest

from actors.backends.logs.job_logs import JobLogs
from actors.core.supervisor.launch import Launch
from actors.core.supervisor.log_record import PARTIAL, SUPERVISOR, TRUNCATED
from actors.core.supervisor.supervisor_protocol import Ack, Output
from tests.integration.supervisor.node import (
    Node,
    attempt,
    records_of,
    run,
    shell,
    spooled,
    text_of,
)

pytestmark = pytest.mark.usefixtures("forked_helpers")

BURST = """
import os, sys
line = b"%07d " + b"x" * 90 + b"\\n"
for i in range(0, 420000, 1000):
    block = b"".join(line % n for n in range(i, i + 1000))
    while block:
        block = block[os.write(1, block):]
"""


def python(source: str) -> Launch:
    return Launch(argv=(sys.executable, "-S", "-c", source))


def test_bytes_survive_as_they_are(tmp_path: Path) -> None:
    odd = bytes(range(256)) + b"\xff\xfe\n\x1b[31mred\x1b[0m\r\n\0\0\n" + b"no newline"
    source = f"import os; os.write(1, {odd!r}); os.write(2, {odd[::-1]!r})"

    async def scenario(node: Node) -> None:
        end = await node.run(python(source))
        assert text_of(tmp_path, stream=1) == odd
        assert text_of(tmp_path, stream=2) == odd[::-1]
        assert end.log_dropped_bytes == 0

    run(scenario, tmp_path)


def test_a_line_of_three_megabytes(tmp_path: Path) -> None:
    source = "import sys; sys.stdout.write('a' + 'b' * (3 << 20) + '\\nnext\\n')"

    async def scenario(node: Node) -> None:
        end = await node.run(python(source))
        assert text_of(tmp_path) == b"a" + b"b" * (3 << 20) + b"\nnext\n"
        records = records_of(tmp_path)
        assert {len(r.data) for r in records[:12]} == {256 * 1024}
        assert [r.flags & PARTIAL for r in records] == [PARTIAL] * 12 + [0, 0]
        assert end.log_seq == len(records)

    run(scenario, tmp_path)


def test_a_burst_loses_nothing(tmp_path: Path) -> None:
    """41 MB as fast as it goes; the goal is 20 MB/s, on two cores that others use too."""

    async def scenario(node: Node) -> None:
        began = time.monotonic()
        end = await node.run(python(BURST))
        took = time.monotonic() - began
        records = records_of(tmp_path)
        assert end.log_seq == len(records)
        # If the job has to wait for a core in the middle of a line, that line arrives in pieces.
        assert sum(not record.flags & PARTIAL for record in records) == 420_000
        digest = hashlib.sha256()
        for i in range(420_000):
            digest.update(b"%07d " % i + b"x" * 90 + b"\n")
        text = b"".join(record.data for record in records)
        assert hashlib.sha256(text).digest() == digest.digest()
        assert len(text) / took > 5e6, f"{len(text) / took / 1e6:.0f} MB/s"

    run(scenario, tmp_path)


@pytest.mark.limits("LOG_ATTEMPT_BYTES")
def test_beyond_the_bound_is_dropped_visibly(tmp_path: Path) -> None:
    """The beginning and the end are kept, and what stands between them says how much is not."""

    async def scenario(node: Node) -> None:
        end = await node.run(shell("seq 100000; echo last >&2", log_bytes=50_000))
        assert end.code == 0
        logs = JobLogs(tmp_path)
        for _ in range(2):  # in the spool, then in the archive
            page = logs.read(attempt("j"), limit=100_000)
            (at,) = [i for i, r in enumerate(page.lines()) if r.stream == SUPERVISOR]
            marker, before, after = page.lines()[at], page.lines()[:at], page.lines()[at + 1 :]
            assert marker.flags == TRUNCATED
            assert marker.data.startswith(b"[jobd] %d bytes are missing" % end.log_dropped_bytes)
            assert [r.data for r in before] == [b"%d\n" % (i + 1) for i in range(len(before))]
            assert [r.data for r in after[-2:]] == [b"100000\n", b"last\n"]
            assert page.gaps == [(marker.seq + 1, after[0].seq)]
            kept = sum(len(r.data) for r in before + after)
            assert kept + end.log_dropped_bytes == 588_895 + 5
            assert 40_000 < kept <= 50_000
            logs.archive(attempt("j"), 0)
        logs.close()

    run(scenario, tmp_path)


def test_a_log_can_be_followed(tmp_path: Path) -> None:
    """A line, and a prompt without its newline, are readable while the job runs."""

    async def scenario(node: Node) -> None:
        logs = JobLogs(tmp_path)
        go_on = tmp_path / "go on"
        waits = f"until [ -e '{go_on}' ]; do sleep 0.05; done"
        await node.start(shell(f"echo one; printf prompt; {waits}; echo"))
        await node.wrote("j")
        page = logs.read(attempt("j"))
        assert [r.data for r in page.lines()] == [b"one\n"]
        assert (page.next_seq, page.end) == (1, False)
        await node.until(
            lambda: any(isinstance(f, Output) and f.next_seq == 2 for f in node.frames)
        )
        page = logs.read(attempt("j"), from_seq=1)
        assert [(r.data, r.flags) for r in page.lines()] == [(b"prompt", PARTIAL)]
        go_on.touch()
        end = await node.ended()
        page = logs.read(attempt("j"), from_seq=2)
        assert [r.data for r in page.lines()] == [b"\n"]
        assert (page.next_seq, page.end) == (end.log_seq, True)
        logs.close()

    run(scenario, tmp_path)


def test_output_is_told_at_most_every_twenty_milliseconds(tmp_path: Path) -> None:
    async def scenario(node: Node) -> None:
        source = "import time\nfor i in range(300): print(i, flush=True); time.sleep(0.001)"
        end = await node.run(python(source))
        told = [f for f in node.frames if isinstance(f, Output)]
        assert 2 <= len(told) <= (end.ended_ms - end.started_ms) / 20 + 1

    run(scenario, tmp_path)


def test_a_log_outlives_its_spool(tmp_path: Path) -> None:
    async def scenario(node: Node) -> None:
        await node.run(shell("echo small"), "small")
        await node.run(shell("head -c 1000000 /dev/zero | tr '\\0' y; echo"), "large")
        logs = JobLogs(tmp_path)
        for name in ("small", "large"):
            before = logs.read(attempt(name))
            last = logs.read(attempt(name), from_seq=-1)
            assert last.lines() == before.lines()[-1:]
            logs.archive(attempt(name), 0)
            node.client.send(Ack(attempt(name)))
            assert attempt(name) not in await node.held()
            assert not (tmp_path / "spool" / spooled(name)).exists()
            assert logs.read(attempt(name)) == before
            assert logs.read(attempt(name), from_seq=-1) == last
            assert logs.read(attempt(name), from_seq=-99) == before
        logs.close()
        assert text_of(tmp_path, "small") == b"small\n"  # a new process finds them too
        assert len(text_of(tmp_path, "large")) == 1_000_001

    run(scenario, tmp_path)
